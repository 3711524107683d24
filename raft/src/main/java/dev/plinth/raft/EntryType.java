package dev.plinth.raft;

/**
 * The kind of content in an {@link Entry}. {@link #toString} returns the name from the protobuf
 * schema.
 */
public enum EntryType {
    NORMAL(0, "EntryNormal"),
    /** The data is an encoded {@link ConfChange}. */
    CONF_CHANGE(1, "EntryConfChange"),
    /**
     * The data is an encoded {@link ConfChangeV2}. Absent data means the empty change, which ends a
     * joint configuration.
     */
    CONF_CHANGE_V2(2, "EntryConfChangeV2");

    private static final EntryType[] VALUES = values();

    private final int number;
    private final String wireName;

    EntryType(int number, String wireName) {
        this.number = number;
        this.wireName = wireName;
    }

    /** The number in the wire format. */
    public int number() {
        return number;
    }

    /**
     * Finds the constant for a number in the wire format.
     *
     * @throws RaftDecodeException if there is none
     */
    public static EntryType ofNumber(long number) throws RaftDecodeException {
        if (number < 0 || number >= VALUES.length) {
            throw new RaftDecodeException("unknown entry type " + number);
        }
        return VALUES[(int) number];
    }

    @Override
    public String toString() {
        return wireName;
    }
}
