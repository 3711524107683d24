package dev.plinth.raft;

/**
 * The type of a {@link Message}. {@link #toString} returns the name from the protobuf schema.
 *
 * <p><em>Local</em> messages come from the node itself, its workers or the application, and never
 * travel between members. <em>Responses</em> change what the leader knows about the member that
 * they come from. So they are only accepted from known members and local workers. The report that a
 * member is unreachable counts as a response: its sender is the unreachable member.
 */
public enum MessageType {
    /** Tells the node to start an election. */
    HUP(0, "MsgHup", /* local= */ true, /* response= */ false),
    /** Tells a leader to send heartbeats. */
    BEAT(1, "MsgBeat", /* local= */ true, /* response= */ false),
    /** A proposal of entries. */
    PROP(2, "MsgProp", /* local= */ false, /* response= */ false),
    /** A leader's request to append entries. */
    APP(3, "MsgApp", /* local= */ false, /* response= */ false),
    APP_RESP(4, "MsgAppResp", /* local= */ false, /* response= */ true),
    VOTE(5, "MsgVote", /* local= */ false, /* response= */ false),
    VOTE_RESP(6, "MsgVoteResp", /* local= */ false, /* response= */ true),
    SNAP(7, "MsgSnap", /* local= */ false, /* response= */ false),
    HEARTBEAT(8, "MsgHeartbeat", /* local= */ false, /* response= */ false),
    HEARTBEAT_RESP(9, "MsgHeartbeatResp", /* local= */ false, /* response= */ true),
    UNREACHABLE(10, "MsgUnreachable", /* local= */ true, /* response= */ true),
    SNAP_STATUS(11, "MsgSnapStatus", /* local= */ true, /* response= */ false),
    CHECK_QUORUM(12, "MsgCheckQuorum", /* local= */ true, /* response= */ false),
    TRANSFER_LEADER(13, "MsgTransferLeader", /* local= */ false, /* response= */ false),
    TIMEOUT_NOW(14, "MsgTimeoutNow", /* local= */ false, /* response= */ false),
    READ_INDEX(15, "MsgReadIndex", /* local= */ false, /* response= */ false),
    READ_INDEX_RESP(16, "MsgReadIndexResp", /* local= */ false, /* response= */ true),
    PRE_VOTE(17, "MsgPreVote", /* local= */ false, /* response= */ false),
    PRE_VOTE_RESP(18, "MsgPreVoteResp", /* local= */ false, /* response= */ true),
    STORAGE_APPEND(19, "MsgStorageAppend", /* local= */ true, /* response= */ false),
    STORAGE_APPEND_RESP(20, "MsgStorageAppendResp", /* local= */ true, /* response= */ true),
    STORAGE_APPLY(21, "MsgStorageApply", /* local= */ true, /* response= */ false),
    STORAGE_APPLY_RESP(22, "MsgStorageApplyResp", /* local= */ true, /* response= */ true),
    FORGET_LEADER(23, "MsgForgetLeader", /* local= */ false, /* response= */ false);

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
     * Whether this is a vote request or a response to one. These messages do not simply get the
     * sender's current term. A pre-vote asks about the next term, which its sender has not entered
     * yet, and a granted vote repeats the term of the request.
     */
    boolean isVoteMessage() {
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
