package dev.plinth.server.clients.api.shared;

import dev.plinth.mvcc.lease.Lessor;
import dev.plinth.server.replication.member.BarrierCallback;
import dev.plinth.server.replication.member.LocalMember;
import java.util.concurrent.CompletableFuture;

/**
 * Makes a call wait until this member has applied the entries that other members may already have
 * acknowledged to clients. In Plinth, a follower can learn of a commit before the leader does. So
 * even the leader may have to wait before it answers from its own state, as it does for leases and
 * the status.
 */
public final class EarlyCommits {
    /** How long to wait until committed entries are applied. */
    private static final long APPLIED_WAIT_NANOS = 1_000_000_000L;

    /** The longest wait of {@link #catchUpBestEffort}. */
    private static final long WAIT_NANOS = 500_000_000L;

    private EarlyCommits() {}

    /**
     * Whether a follower may have acknowledged a grant or a revocation of this lease that is not
     * applied here. The caller must then call {@link #awaitAcknowledged}. Waiting only for the
     * revocation would not be enough, because a new grant can follow it.
     */
    public static boolean isInDoubt(long lease, LocalMember member, Lessor lessor) {
        // Check for a pending revocation first. The other order would miss a revocation that is
        // applied between the two checks: the first check would still find the lease, and the
        // second would find no pending revocation.
        return member.revocationIndex(lease) != 0 || !lessor.exists(lease);
    }

    /**
     * Waits until this member can tell a lease's time to live, and then calls the callback. Usually
     * it waits only for the entries that it knows to be committed. In three cases it waits for all
     * acknowledged entries:
     *
     * <ul>
     *   <li>The lease {@linkplain #isInDoubt is in doubt}.
     *   <li>The lease's keys are wanted. Any entry can attach a key.
     *   <li>The lessor is not primary. A new leader does not know which entries of earlier terms
     *       are revocations.
     * </ul>
     */
    public static void awaitTimeToLive(
            long lease,
            boolean withKeys,
            LocalMember member,
            Lessor lessor,
            BarrierCallback callback) {
        if (withKeys || !lessor.isPrimary() || isInDoubt(lease, member, lessor)) {
            awaitAcknowledged(member, callback);
        } else {
            member.awaitApplied(member.committedIndex(), APPLIED_WAIT_NANOS, callback);
        }
    }

    /**
     * Waits until everything is applied that any member may have acknowledged. If followers may be
     * ahead, this uses a read barrier, which asks them how far they are. That takes one round trip.
     * Waiting for all entries that they are allowed to commit could take longer, because those
     * entries may not have reached them yet.
     */
    public static void awaitAcknowledged(LocalMember member, BarrierCallback callback) {
        // The visible index is the last entry that any member may have applied.
        long visible = member.visibleIndex();
        if (visible > member.committedIndex()) {
            member.readBarrier(callback);
        } else {
            member.awaitApplied(visible, APPLIED_WAIT_NANOS, callback);
        }
    }

    /**
     * Returns a future that completes when this member has applied what followers may have
     * acknowledged, or after half a second. It is for the status, hashes and snapshots. These are
     * not linearizable, but people ask the leader for them because etcd's leader is never behind.
     * They must also work while nothing can be committed, so the future never fails. It completes
     * at once, or later on the apply loop or the raft loop.
     */
    public static CompletableFuture<Void> catchUpBestEffort(LocalMember member) {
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
