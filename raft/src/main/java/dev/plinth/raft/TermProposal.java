package dev.plinth.raft;

import java.util.List;

/**
 * A forwarded proposal that may enter the log only in the term in which it was sent.
 *
 * <p>It is a {@link MessageType#PROP} with a term and a mark. On the wire it has the type of a
 * heartbeat response, like a {@link Notice}, because release 0.4.0 ignores the term of a proposal.
 * A leader that was replaced by that release a moment ago could otherwise append it in a later
 * term.
 */
final class TermProposal {
    /** In {@link Message#rejectHint}. These are the bytes of "term". */
    private static final long MARK = 0x7465726d;

    private TermProposal() {}

    static Message of(long from, List<Entry> entries) {
        return Message.of(MessageType.PROP).from(from).rejectHint(MARK).entries(entries).build();
    }

    static boolean is(Message.Builder m) {
        return m.type() == MessageType.PROP && m.rejectHint() == MARK;
    }

    /** The type to write for any message. */
    static MessageType typeOnWire(Message m) {
        boolean isMarked = m.type() == MessageType.PROP && m.rejectHint() == MARK;
        return isMarked ? MessageType.HEARTBEAT_RESP : m.type();
    }

    /** The type of any message that was read. */
    static MessageType typeOf(MessageType onWire, Message.Builder m) {
        boolean isMarked = onWire == MessageType.HEARTBEAT_RESP && m.rejectHint() == MARK;
        return isMarked ? MessageType.PROP : onWire;
    }
}
