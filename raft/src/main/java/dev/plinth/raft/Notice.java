package dev.plinth.raft;

/**
 * A tag that gives a raft message an additional meaning. Members use notices for the
 * <em>shortcuts</em> of {@link RaftConfig#oneRoundTrip}, with which followers commit entries and
 * confirm reads by themselves. Each constant says how it uses the message's fields {@link
 * Message#index} ("the index") and {@link Message#logTerm} ("the log term").
 *
 * <p>The shortcuts add no message type. They store the notice's number in {@link
 * Message#rejectHint}, which etcd's protocol uses only in rejected appends. A notice that does not
 * belong to an ordinary message travels as a heartbeat response, which every follower and candidate
 * of etcd ignores. So a notice is harmless even if its receiver was replaced by an etcd a moment
 * ago.
 */
enum Notice {
    /** An ordinary message. */
    NONE(0),

    /**
     * On a heartbeat: this leader allows the shortcuts. The index has one bit for each voter that
     * takes part, in the order of their ids. It is 0 while the configuration changes. The log term
     * has the bits {@link #VOTER_IS_BEHIND} and {@link #TAKES_TERM_PROPOSALS}.
     */
    OFFER(1),

    /** On the response to an offer: the sender takes part, and has stored the log to the index. */
    ACCEPTANCE(2),

    /**
     * From the leader: it has stored its log up to the index, and followers may commit that far.
     * The log term is reused for a second index: followers must first apply the log up to there, so
     * that they have the leader's configuration. As a response to {@link #READ}, the message also
     * has the read's context and the leader's commit index.
     */
    LEADER_STORED(3),

    /**
     * From a follower: it has stored the leader's log up to the index. As a response to {@link
     * #QUESTION}, it has the read's context.
     */
    STORED(4),

    /**
     * From a follower that confirms a read: it asks the voters other than the leader what they have
     * stored.
     */
    QUESTION(5),

    /**
     * On a request for a read index: the sender confirms the term itself. The log term is its term,
     * and the index is its applied index.
     */
    READ(6),

    /**
     * Like {@link #READ}, but the sender might not complete the read soon, so the leader also
     * confirms it in the ordinary way.
     */
    READ_BOTH_WAYS(7);

    /**
     * A flag of {@link #OFFER}: the leader sends no {@link #LEADER_STORED} for new entries, because
     * a voter does not keep up.
     */
    static final long VOTER_IS_BEHIND = 1;

    /** A flag of {@link #OFFER}: the leader understands a {@link TermProposal}. */
    static final long TAKES_TERM_PROPOSALS = 2;

    private static final Notice[] VALUES = values();

    private final int number;

    Notice(int number) {
        this.number = number;
    }

    /** The notice that a message carries; {@link #NONE} for an ordinary message. */
    static Notice of(Message message) {
        long number = message.rejectHint();
        Notice notice = number > 0 && number < VALUES.length ? VALUES[(int) number] : NONE;
        return notice.messageType() == message.type() ? notice : NONE;
    }

    /** The type of the messages that carry this notice. */
    private MessageType messageType() {
        return switch (this) {
            case OFFER -> MessageType.HEARTBEAT;
            case READ, READ_BOTH_WAYS -> MessageType.READ_INDEX;
            default -> MessageType.HEARTBEAT_RESP;
        };
    }

    /** Whether the message has no meaning in etcd's protocol. */
    boolean isShortcutOnly() {
        return this == LEADER_STORED || this == STORED || this == QUESTION;
    }

    /** Begins a message with this notice to a member. */
    Message.Builder to(long member) {
        return to(member, Message.of(messageType()));
    }

    /** Begins a message with this notice to a member, reusing an empty builder. */
    Message.Builder to(long member, Message.Builder builder) {
        return builder.type(messageType()).rejectHint(number).to(member);
    }
}
