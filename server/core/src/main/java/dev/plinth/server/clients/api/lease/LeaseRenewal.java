package dev.plinth.server.clients.api.lease;

import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.etcdserverpb.LeaseCheckpoint;
import dev.plinth.api.etcdserverpb.LeaseCheckpointRequest;
import dev.plinth.mvcc.error.MvccException;
import dev.plinth.mvcc.lease.Lessor;
import dev.plinth.mvcc.lease.Lessor.Renewal;
import dev.plinth.server.clients.api.shared.EarlyCommits;
import dev.plinth.server.clients.api.shared.Proposer;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.replication.member.BarrierCallback;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.state.apply.MvccRefusals;
import dev.plinth.server.state.auth.Caller;
import dev.plinth.server.state.result.ApplyResult;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.walio.io.Clock;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;

/**
 * Renews leases on the leader.
 *
 * <p>A renewal first confirms the leadership, because a leader that was deposed without noticing
 * must not promise anything. If the lease is unknown, or an entry in the log revokes it, the
 * renewal then waits for all acknowledged entries: another member may have acknowledged a grant or
 * a revocation that is not applied here yet. If the lease has expired and is being revoked, the
 * renewal waits for the result and tries again.
 *
 * <p>Any thread may call this. An attempt that would wait long for the lessor's lock moves to a
 * background thread.
 */
final class LeaseRenewal {
    /** Receives the result of a renewal, once, on any thread. */
    interface Callback {
        /** The lease was renewed for this many seconds; 0 if it does not exist. */
        void renewed(long ttlSeconds);

        void failed(RefusedException reason);
    }

    private final LocalMember member;
    private final Lessor lessor;
    private final Proposer proposer;
    private final Executor background;
    private final Clock clock;

    LeaseRenewal(
            LocalMember member,
            Lessor lessor,
            Proposer proposer,
            Executor background,
            Clock clock) {
        this.member = member;
        this.lessor = lessor;
        this.proposer = proposer;
        this.background = background;
        this.clock = clock;
    }

    void renew(long id, Callback result) {
        member.ensureLeadership(
                new BarrierCallback() {
                    @Override
                    public void passed() {
                        // "In doubt" means that the lease is unknown here, or that a log entry
                        // revokes it.
                        if (EarlyCommits.isInDoubt(id, member, lessor)) {
                            EarlyCommits.awaitAcknowledged(
                                    member,
                                    BarrierCallback.of(() -> attempt(id, result), result::failed));
                        } else {
                            attempt(id, result);
                        }
                    }

                    @Override
                    public void failed(RefusedException reason) {
                        result.failed(reason);
                    }
                });
    }

    private void attempt(long id, Callback result) {
        attempt(id, result, /* mayBlock= */ false);
    }

    private void attemptInBackground(long id, Callback result) {
        try {
            background.execute(() -> attempt(id, result, /* mayBlock= */ true));
        } catch (RejectedExecutionException _) {
            result.failed(RefusedException.of(EtcdError.STOPPED));
        }
    }

    private void attempt(long id, Callback result, boolean mayBlock) {
        Renewal renewal;
        try {
            Runnable retry = () -> attemptInBackground(id, result);
            long now = clock.monotonicNanos();
            renewal = mayBlock ? lessor.renew(id, now, retry) : lessor.tryRenew(id, now, retry);
        } catch (MvccException refused) {
            reportRefusal(refused, result);
            return;
        }
        switch (renewal) {
            // tryRenew would have had to wait long.
            case null -> attemptInBackground(id, result);
            case Renewal.Renewed(long ttlSeconds) -> result.renewed(ttlSeconds);
            case Renewal.Expired() -> {
                // The lessor runs "retry" once the lease is revoked.
            }
            // A checkpoint in the log has a shorter remaining time, which a new leader would use.
            // Replace it first.
            case Renewal.NeedsCheckpoint(var checkpoint) ->
                    checkpointAndRetry(checkpoint.id(), checkpoint.remainingTtlSeconds(), result);
        }
    }

    private static void reportRefusal(MvccException refused, Callback result) {
        RefusedException reason = MvccRefusals.refusal(refused);
        if (reason.error() == EtcdError.LEASE_NOT_FOUND) {
            result.renewed(/* ttlSeconds= */ 0);
        } else {
            result.failed(reason);
        }
    }

    /** Writes the lease's remaining time to the log, and then tries the renewal again. */
    private void checkpointAndRetry(long id, long remainingTtlSeconds, Callback result) {
        LeaseCheckpointRequest request =
                LeaseCheckpointRequest.newBuilder()
                        .addCheckpoints(
                                LeaseCheckpoint.newBuilder()
                                        .setID(id)
                                        .setRemainingTTL(remainingTtlSeconds))
                        .build();
        try {
            proposer.propose(
                    InternalRaftRequest.LEASE_CHECKPOINT_FIELD_NUMBER,
                    request,
                    Caller.NOBODY,
                    new Proposer.Outcome() {
                        @Override
                        public void applied(ApplyResult applied) {
                            attempt(id, result);
                        }

                        @Override
                        public void failed(RefusedException reason) {
                            result.failed(reason);
                        }
                    });
        } catch (RefusedException e) {
            result.failed(e);
        }
    }
}
