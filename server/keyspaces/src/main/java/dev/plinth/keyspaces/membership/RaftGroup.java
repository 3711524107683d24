package dev.plinth.keyspaces.membership;

import dev.plinth.server.state.cluster.ClusterView;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/**
 * A keyspace's raft group, as this member's replica sees it. Any thread. Only the methods that
 * return a future can wake an idle group that has stopped its heartbeats, and those futures may
 * never complete.
 */
interface RaftGroup {
    /**
     * Raft's state at one moment.
     *
     * @param matchIndexes the last index that each replica has stored; empty unless this replica
     *     leads, and is not transferring its leadership
     */
    record Progress(long term, long appliedIndex, Map<Long, Long> matchIndexes) {}

    /** The ID of this member's replica. */
    long id();

    /** The ID of the leading replica; 0 if there is none. */
    long leaderId();

    long term();

    long appliedIndex();

    /** The group's replicas. */
    ClusterView view();

    /**
     * On the leader, returns the IDs of the replicas that had all or nearly all of the log when
     * they last responded.
     */
    Set<Long> caughtUpIds();

    CompletableFuture<Progress> readProgress();

    /** Carries out a change. A caller that stops waiting must complete or cancel the future. */
    CompletableFuture<?> apply(GroupChange change);

    default boolean isLeader() {
        return leaderId() == id();
    }
}
