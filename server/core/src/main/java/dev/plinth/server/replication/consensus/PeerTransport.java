package dev.plinth.server.replication.consensus;

import dev.plinth.raft.Message;
import dev.plinth.server.replication.member.PeerPrograms;
import dev.plinth.server.state.cluster.ClusterView;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.BooleanSupplier;

/** Sends messages to other members. It may lose messages; raft repeats them. Any thread. */
public interface PeerTransport {
    /**
     * The most bytes of entries that raft sends to a member without having a response. A transport
     * must have room for more than this. Otherwise it would lose appends to a member that is far
     * behind, and raft would send again what is still in flight.
     *
     * <p>Linux lets a TCP connection have about this much in flight, so more would not be faster.
     * The excess would wait on the heap, where each young collection has to copy it.
     */
    long IN_FLIGHT_BYTES_MAX = 4L << 20;

    /**
     * Sends each message to the member that it is addressed to. Never blocks, and does not keep the
     * list.
     */
    void send(List<Message> messages);

    /**
     * Adapts the connections to the cluster's members: adds or updates those in the view, and
     * closes connections to removed members. Connections to members that the view does not know
     * stay open, because a joining member hears of the others before its log mentions them.
     */
    void setMembers(ClusterView view);

    /**
     * Since when a member has been connected without interruption, as monotonic time; empty if it
     * is not connected.
     */
    OptionalLong connectedSinceNanos(long memberId);

    /**
     * Whether the process of a member, which may be this one, is still warming up. A member that
     * does not say so, such as an etcd, is warm.
     */
    default boolean isCold(long memberId) {
        return false;
    }

    /**
     * The IDs of the removed members. If one of them connects, the transport tells it that it was
     * removed.
     */
    default Set<Long> removedIds() {
        return Set.of();
    }

    /**
     * Exchanges no messages with members that run etcd or Plinth up to 0.4.0 while a condition
     * holds. Such a member cannot announce itself, and so never begins to serve clients.
     *
     * @param condition must be safe to call on any thread
     */
    default void refuseOlderMembersWhile(BooleanSupplier condition) {}

    /** What the other members run. A transport that only Plinth speaks records nothing. */
    default PeerPrograms programs() {
        return new PeerPrograms();
    }

    /** The transport of a single-member cluster: it drops everything. */
    PeerTransport NONE =
            new PeerTransport() {
                @Override
                public void send(List<Message> messages) {}

                @Override
                public void setMembers(ClusterView view) {}

                @Override
                public OptionalLong connectedSinceNanos(long memberId) {
                    return OptionalLong.empty();
                }
            };
}
