package dev.plinth.server.replication.consensus;

import dev.plinth.raft.Message;
import java.util.List;

/**
 * The raft loop as the transport sees it. It receives the other members' messages, and the
 * transport's reports about connections and lost messages. Any thread.
 */
public interface MessageReceiver {
    /**
     * How long a forwarded proposal may wait at any single place between the member that received
     * it and the leader: in a queue, or in a socket while a process is frozen. After that, it is
     * dropped and never enters the log, because its caller may already have got an error and sent
     * something else. This is less than the request timeout.
     */
    long PROPOSAL_WAIT_NANOS_MAX = 5_000_000_000L;

    /**
     * Accepts messages from other members, in order.
     *
     * @param taken runs once, on any thread, when the messages have left the queue; a transport
     *     uses it to slow down a sender that is far ahead
     * @return false if too many messages are waiting; the given messages are then lost
     */
    boolean receive(List<Message> messages, Runnable taken);

    /** Reports that a message to a member could not be sent. */
    void unreachable(long memberId);

    /** Reports that a member has opened its connections for messages, possibly after a restart. */
    default void connected(long memberId) {}

    /**
     * Reports that a member's process has ended: its connections closed, and its address refuses
     * new ones. Repeated until it is back.
     */
    default void ended(long memberId) {}

    /**
     * Reports that {@link PeerTransport#connectedSinceNanos} has changed for some member. A
     * transport for raft groups that stop ticking while idle must call this after each change, in
     * order with the messages that it passes on, and must count lost data as an interruption.
     */
    default void contactChanged() {}

    /** Reports that a peer says this member was removed. */
    default void removed(long peerId) {}

    /** Reports how sending a snapshot to a member ended. */
    void snapshotSent(long memberId, boolean isDelivered);
}
