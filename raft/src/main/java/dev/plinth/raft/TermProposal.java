package dev.plinth.raft;

import java.util.List;

/**
 * Marks and recognises forwarded raft proposals that may enter the log only in the term in which
 * they were sent. If an entry of a later term is committed and the proposal is not in the log
 * before it, the sender knows that the proposal is lost, and can safely make it again.
 *
 * <p>Such a <em>term proposal</em> is a {@link MessageType#PROP} with a term and a mark. On the
 * wire it has the type of a heartbeat response, like a {@link Notice}. The reason is that the
 * receiver may have just been downgraded to Plinth 0.4.0, which must not see a proposal in it. That
 * release ignores the term of a {@code PROP}, and could append the entries in a later term.
 */
final class TermProposal {
    /**
     * The value of {@link Message#rejectHint} that marks a term proposal. These are the bytes of
     * "term".
     */
    private static final long MARK = 0x7465726d;

    private TermProposal() {}

    /** Creates a term proposal. The node fills in its term when it sends the message. */
    static Message of(long from, List<Entry> entries) {
        return Message.of(MessageType.PROP).from(from).rejectHint(MARK).entries(entries).build();
    }

    static boolean isMarked(Message.Builder builder) {
        return builder.type() == MessageType.PROP && builder.rejectHint() == MARK;
    }

    /**
     * The type with which to encode a message: a heartbeat response for a term proposal, and
     * otherwise its own type.
     */
    static MessageType typeOnWire(Message message) {
        boolean isMarked = message.type() == MessageType.PROP && message.rejectHint() == MARK;
        return isMarked ? MessageType.HEARTBEAT_RESP : message.type();
    }

    /** The real type of a decoded message. This undoes {@link #typeOnWire}. */
    static MessageType typeOf(MessageType onWire, Message.Builder builder) {
        boolean isMarked = onWire == MessageType.HEARTBEAT_RESP && builder.rejectHint() == MARK;
        return isMarked ? MessageType.PROP : onWire;
    }
}
