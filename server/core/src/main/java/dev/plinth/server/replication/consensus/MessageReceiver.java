package dev.plinth.server.replication.consensus;

import dev.plinth.raft.Message;
import java.util.List;

/**
 * The raft loop as the transport sees it. It receives the other members' messages, and the
 * transport's reports about connections and lost messages. Any thread.
 */
public interface MessageReceiver {
    /**
     * How long a forwarded proposal may wait at each stop on its way to the leader: in a queue, or
     * in a socket while a process is frozen. After that, it is dropped and never enters the log,
     * because its caller may already have got an error and sent something else. This is less than
     * the request timeout.
     */
    long PROPOSAL_WAIT_NANOS_MAX = 5_000_000_000L;

    /**
     * Accepts messages from other members, in order.
     *
     * @param onDequeued runs once, on any thread, when the messages have left the queue; a
     *     transport uses it to slow down a sender that is far ahead
     * @return false if too many messages are waiting; the given messages are then lost
     */
    boolean receive(List<Message> messages, Runnable onDequeued);

    /** Reports that a message to a member could not be sent. */
    void unreachable(long memberId);

    /** Reports that a member has opened its connections for messages, possibly after a restart. */
    default void connected(long memberId) {}

    /**
     * Reports that a member's process has ended: its connections closed, and its address refuses
     * new ones. Repeated until it is back.
     */
    default void processEnded(long memberId) {}

    /**
     * Reports that {@link PeerTransport#connectedSinceNanos} has changed for some member. Only raft
     * groups that may quiesce need this. Their transport must call it after each change, in order
     * with the messages that it passes on. It must treat lost data as an interrupted connection.
     */
    default void contactChanged() {}

    /** Reports that a peer says this member was removed. */
    default void removalReportedBy(long peerId) {}

    /** Reports how sending a snapshot to a member ended. */
    void snapshotSent(long memberId, boolean isDelivered);
}
