package dev.plinth.server.replication.consensus;

import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import java.util.List;

/**
 * Recognizes the messages from raft to the log writer that only raise the commit index. Nobody
 * waits for such a message: it needs no sync, and a follower's response to it only repeats the
 * previous response. So the log writer can handle it together with the next message. That saves a
 * thread switch, and on a follower also a packet.
 *
 * <p>Only the raft loop uses this.
 */
final class DeferrableAppends {
    private long term;
    private long vote;
    private long commit;

    /** The index that this member has last acknowledged to the leader of this term. */
    private long confirmedIndex;

    /** Whether the log writer must be woken for a message. Pass all messages, in their order. */
    boolean recordAndCheckUrgent(Message append) {
        // Only a message that raises the commit index, and has nothing else, can wait.
        boolean isUrgent =
                append.commit() <= commit
                        || !append.entries().isEmpty()
                        || append.snapshot() != null;
        if (append.term() != term || append.vote() != vote) {
            isUrgent = true;
            confirmedIndex = 0;
        }
        term = append.term();
        vote = append.vote();
        commit = append.commit();
        List<Message> responses = append.responses();
        for (int i = 0; i < responses.size(); i++) {
            isUrgent |= recordAndCheckNew(responses.get(i));
        }
        return isUrgent;
    }

    /** Notes a commit index that the log writer got without a message. */
    void recordCommit(long index) {
        commit = index;
    }

    /** Whether a response says more than the previous one. Updates {@link #confirmedIndex}. */
    private boolean recordAndCheckNew(Message response) {
        if (response.type() != MessageType.APP_RESP || response.reject()) {
            return true;
        }
        long before = confirmedIndex;
        confirmedIndex = response.index();
        return confirmedIndex != before;
    }
}
