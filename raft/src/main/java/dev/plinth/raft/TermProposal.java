package dev.plinth.raft;

import java.util.List;

/**
 * Marks and recognises forwarded raft proposals that may enter the log only in the term in which
 * they were sent. Once a later term has committed an entry without such a proposal, its sender
 * knows that it is lost, and can safely propose it again.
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

    /**
     * The type with which to encode a message: a heartbeat response for a term proposal, and
     * otherwise its own type.
     */
    static MessageType typeOnWire(Message m) {
        boolean isMarked = m.type() == MessageType.PROP && m.rejectHint() == MARK;
        return isMarked ? MessageType.HEARTBEAT_RESP : m.type();
    }

    /** The real type of a decoded message. This undoes {@link #typeOnWire}. */
    static MessageType typeOf(MessageType onWire, Message.Builder m) {
        boolean isMarked = onWire == MessageType.HEARTBEAT_RESP && m.rejectHint() == MARK;
        return isMarked ? MessageType.PROP : onWire;
    }
}
