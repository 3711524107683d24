package dev.plinth.raft;

/**
 * The type of a {@link Message}. {@link #toString} returns the name from the protobuf schema.
 *
 * <p><em>Local</em> messages come from the node itself, its workers or the application, and never
 * travel between members. <em>Responses</em> change what the leader knows about the member that
 * they come from. So they are only accepted from known members and local workers. The report that a
 * member is unreachable counts as one: its sender is the unreachable member.
 */
public enum MessageType {
    HUP(0, "MsgHup", true, false),
    BEAT(1, "MsgBeat", true, false),
    PROP(2, "MsgProp", false, false),
    APP(3, "MsgApp", false, false),
    APP_RESP(4, "MsgAppResp", false, true),
    VOTE(5, "MsgVote", false, false),
    VOTE_RESP(6, "MsgVoteResp", false, true),
    SNAP(7, "MsgSnap", false, false),
    HEARTBEAT(8, "MsgHeartbeat", false, false),
    HEARTBEAT_RESP(9, "MsgHeartbeatResp", false, true),
    UNREACHABLE(10, "MsgUnreachable", true, true),
    SNAP_STATUS(11, "MsgSnapStatus", true, false),
    CHECK_QUORUM(12, "MsgCheckQuorum", true, false),
    TRANSFER_LEADER(13, "MsgTransferLeader", false, false),
    TIMEOUT_NOW(14, "MsgTimeoutNow", false, false),
    READ_INDEX(15, "MsgReadIndex", false, false),
    READ_INDEX_RESP(16, "MsgReadIndexResp", false, true),
    PRE_VOTE(17, "MsgPreVote", false, false),
    PRE_VOTE_RESP(18, "MsgPreVoteResp", false, true),
    STORAGE_APPEND(19, "MsgStorageAppend", true, false),
    STORAGE_APPEND_RESP(20, "MsgStorageAppendResp", true, true),
    STORAGE_APPLY(21, "MsgStorageApply", true, false),
    STORAGE_APPLY_RESP(22, "MsgStorageApplyResp", true, true),
    FORGET_LEADER(23, "MsgForgetLeader", false, false);

    private static final MessageType[] VALUES = values();

    private final int number;
    private final String wireName;
    private final boolean local;
    private final boolean response;

    MessageType(int number, String wireName, boolean local, boolean response) {
        this.number = number;
        this.wireName = wireName;
        this.local = local;
        this.response = response;
    }

    /** The number in the wire format. */
    public int number() {
        return number;
    }

    public boolean isLocal() {
        return local;
    }

    public boolean isResponse() {
        return response;
    }

    /**
     * Whether this is a vote request or a response to one. All other messages carry the sender's
     * current term. A pre-vote asks about the next term, which its sender has not entered yet, and
     * the response repeats the term of the request.
     */
    boolean isVoting() {
        return this == VOTE || this == VOTE_RESP || this == PRE_VOTE || this == PRE_VOTE_RESP;
    }

    /**
     * Finds the constant for a number in the wire format.
     *
     * @throws RaftDecodeException if there is none
     */
    public static MessageType ofNumber(long number) throws RaftDecodeException {
        if (number < 0 || number >= VALUES.length) {
            throw new RaftDecodeException("unknown message type " + number);
        }
        return VALUES[(int) number];
    }

    @Override
    public String toString() {
        return wireName;
    }
}
