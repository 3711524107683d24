package dev.plinth.server.clients.api;

import dev.plinth.mvcc.lease.Lessor;
import dev.plinth.server.replication.member.BarrierCallback;
import dev.plinth.server.replication.member.LocalMember;
import java.util.concurrent.CompletableFuture;

/**
 * Makes a call wait until this member has applied the entries that others may have acknowledged. A
 * follower can learn of a commit before the leader does, so even the leader may have to wait.
 */
final class EarlyCommits {
    private static final long WAIT_NANOS = 500_000_000L;

    private EarlyCommits() {}

    /**
     * Whether a follower may have acknowledged a grant or a revocation that is not applied here.
     * The caller must then call {@link #awaitAcknowledged}, because a grant can follow a
     * revocation.
     */
    static boolean isInDoubt(long lease, LocalMember member, Lessor lessor) {
        // In this order, because a revocation is forgotten once it is applied.
        return member.revocationIndex(lease) != 0 || !lessor.exists(lease);
    }

    /**
     * Waits for what a lease's time to live depends on. Any entry can attach a key, and a new
     * leader does not know which entries of earlier terms are revocations.
     */
    static void awaitTimeToLive(
            long lease,
            boolean withKeys,
            LocalMember member,
            Lessor lessor,
            BarrierCallback barrier) {
        if (withKeys || !lessor.isPrimary() || isInDoubt(lease, member, lessor)) {
            awaitAcknowledged(member, barrier);
        } else {
            member.awaitApplied(member.committedIndex(), LeaseRenewal.APPLIED_WAIT_NANOS, barrier);
        }
    }

    /**
     * Waits until everything is applied that any member may have acknowledged. If followers may be
     * ahead, a read asks them how far. That takes a round trip, whereas the entries that they are
     * allowed to commit may take long to reach them.
     */
    static void awaitAcknowledged(LocalMember member, BarrierCallback barrier) {
        long visible = member.visibleIndex();
        if (visible > member.committedIndex()) {
            member.readBarrier(barrier);
        } else {
            member.awaitApplied(visible, LeaseRenewal.APPLIED_WAIT_NANOS, barrier);
        }
    }

    /**
     * For the status, hashes and snapshots. They promise nothing, but people ask the leader for
     * them because etcd's is never behind. They must also work while nothing can be committed, so
     * the wait is short and never fails. It ends at once, or later on the apply loop or the raft
     * loop.
     */
    static CompletableFuture<Void> caughtUp(LocalMember member) {
        CompletableFuture<Void> done = new CompletableFuture<>();
        long visible = member.visibleIndex();
        if (visible <= member.committedIndex()) {
            done.complete(null);
            return done;
        }
        member.awaitApplied(
                visible,
                WAIT_NANOS,
                BarrierCallback.of(() -> done.complete(null), _ -> done.complete(null)));
        return done;
    }
}
