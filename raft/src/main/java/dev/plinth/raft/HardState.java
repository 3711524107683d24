package dev.plinth.raft;

import dev.plinth.raft.encoding.Wire;

/**
 * What a member must remember after a crash: its term, its vote in that term, and how much of the
 * log was committed.
 *
 * @param term current term
 * @param vote the member that got this member's vote in this term, 0 if none
 * @param commit highest index known to be committed; may be outdated after a crash
 */
public record HardState(long term, long vote, long commit) {
    public static final HardState EMPTY = new HardState(0, 0, 0);

    public boolean isEmpty() {
        return term == 0 && vote == 0 && commit == 0;
    }

    /** Size of the encoded form. All etcd releases write all three fields. */
    public int encodedSize() {
        return Wire.fieldSize(term) + Wire.fieldSize(vote) + Wire.fieldSize(commit);
    }

    /**
     * Writes the encoded form.
     *
     * @return the position after it
     */
    public int writeTo(byte[] dst, int pos) {
        pos = Wire.putField(dst, pos, /* field= */ 1, term);
        pos = Wire.putField(dst, pos, /* field= */ 2, vote);
        return Wire.putField(dst, pos, /* field= */ 3, commit);
    }

    public byte[] toBytes() {
        byte[] encoding = new byte[encodedSize()];
        writeTo(encoding, 0);
        return encoding;
    }

    /**
     * Decodes the result of {@link #toBytes}.
     *
     * @throws RaftDecodeException if the bytes are not a hard state
     */
    public static HardState decode(byte[] array, int offset, int length)
            throws RaftDecodeException {
        WireReader in = new WireReader(array, offset, length, "raftpb.HardState");
        long term = 0;
        long vote = 0;
        long commit = 0;
        while (in.next()) {
            switch (in.field()) {
                case 1 -> term = in.number();
                case 2 -> vote = in.number();
                case 3 -> commit = in.number();
                default -> in.skip();
            }
        }
        return new HardState(term, vote, commit);
    }

    /**
     * Whether a write that changes the state from {@code previous} to this one must be durable
     * before we respond to anything. A new commit index alone does not need that, because the
     * leader will send it again.
     *
     * @param entries number of log entries in the same write
     */
    boolean mustSyncAfter(HardState previous, int entries) {
        return entries != 0 || vote != previous.vote || term != previous.term;
    }
}
