package dev.plinth.keyspaces.replica;

import com.google.protobuf.StringValue;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.clients.call.UnaryHandler;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.clients.status.DiskWatchdog;
import dev.plinth.server.replication.member.ClusterCalls;
import io.grpc.MethodDescriptor;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** A keyspace's running replica on this member. Any thread. */
public interface Replica extends AutoCloseable {
    /** Why a replica has stopped working by itself. It must then be closed. */
    record StopReason(Kind kind, String reason) {
        /**
         * Damaged files need a new replica. After another failure, the same replica may start
         * again.
         */
        public enum Kind {
            DAMAGED,
            FAILED,
            REMOVED,
            /** Most other replicas have another log. */
            OTHER_ORIGIN
        }
    }

    long clusterId();

    /** Its raft ID. */
    long id();

    /** Its files, loops, membership, metrics and log. */
    OpenedMember opened();

    /** Its services, whose membership is read-only. */
    ServiceContext services();

    /**
     * The calls that change the group's members and leader. Clients do not get this object, but one
     * that cannot change the members.
     */
    ClusterCalls clusterCalls();

    /** The calls that its extensions serve. */
    Map<MethodDescriptor<StringValue, StringValue>, UnaryHandler.Method<StringValue>>
            extensionCalls();

    DiskWatchdog watchdog();

    /**
     * Whether it has caught up and published its name and URLs in its group, so that it can serve
     * clients.
     */
    boolean isAnnounced();

    /** Whether it knows no leader, although it is in contact with a majority of the voters. */
    boolean isElecting();

    /**
     * Sets whether a client waits for this replica. While one does, the other members are asked to
     * start their replicas first.
     */
    default void setAwaited(boolean isAwaited) {}

    /** Whether the replica refuses the calls of clients because it is a learner. */
    default boolean refusesAsLearner() {
        return opened().consensus().member().isLearner() && !services().state().servesAsLearner();
    }

    /** Whether a read has found a damaged page, even one that stops no write. */
    default boolean hasDamagedPage() {
        return false;
    }

    /** Why it has stopped working; null while it works. */
    @Nullable StopReason stopReason();

    /**
     * Why it should stop although it still works, such as a damaged page or a full disk; null if it
     * should not. It goes on until the controller calls {@link #stopIfStillNeeded}, or until its
     * disk is about to be full.
     */
    default @Nullable StopReason pendingStopReason() {
        return null;
    }

    /**
     * Stops the replica if the reason to stop still holds. Call this only if its group can do
     * without it.
     */
    default void stopIfStillNeeded() {}

    /** Notes why the replica cannot stop yet: why its group cannot do without it. */
    default void noteStopDelayed(String reason) {}

    /**
     * Explains to an operator why the replica keeps running although it should stop; null if no
     * stop is being delayed.
     */
    default @Nullable String describeStopDelay() {
        return null;
    }

    /** Whether a damaged page keeps it from applying entries. */
    default boolean isStalled() {
        return false;
    }

    /** Whether it is connected to the replica with this ID. */
    default boolean isInContact(long replicaId) {
        return false;
    }

    /** Proposes an entry that changes nothing, to find out which replicas can store one. */
    default void probe() {}

    /** Applies new settings, such as the quota and the port in its client URLs. */
    void update(Keyspace keyspace);

    /** Stops it, and closes its files. May block. */
    @Override
    void close();
}
