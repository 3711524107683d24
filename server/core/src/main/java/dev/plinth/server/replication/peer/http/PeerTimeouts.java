package dev.plinth.server.replication.peer.http;

import dev.plinth.server.replication.consensus.MessageReceiver;

/**
 * When to close an idle connection between members.
 *
 * @param readNanos after this time without receiving anything
 * @param writeNanos after this time in which the other side accepted no data
 */
public record PeerTimeouts(long readNanos, long writeNanos) {
    /**
     * The minimum, which is also the default: 5 seconds. Members write something every 1.7 seconds,
     * so a much shorter timeout would close healthy connections. It equals the longest time that a
     * forwarded proposal may wait in a socket.
     */
    public static final long NANOS_MIN = MessageReceiver.PROPOSAL_WAIT_NANOS_MAX;

    /** etcd's defaults. */
    public static final PeerTimeouts DEFAULT = new PeerTimeouts(NANOS_MIN, NANOS_MIN);

    public PeerTimeouts {
        readNanos = Math.max(readNanos, NANOS_MIN);
        writeNanos = Math.max(writeNanos, NANOS_MIN);
    }
}
