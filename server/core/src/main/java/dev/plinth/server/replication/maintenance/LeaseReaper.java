package dev.plinth.server.replication.maintenance;

import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.etcdserverpb.LeaseCheckpointRequest;
import dev.plinth.api.etcdserverpb.LeaseRevokeRequest;
import dev.plinth.mvcc.lease.LeaseCheckpoint;
import dev.plinth.mvcc.lease.LeaseWork;
import dev.plinth.mvcc.lease.Lessor;
import dev.plinth.mvcc.lease.LessorOptions;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.member.BarrierCallback;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.state.auth.Caller;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.walio.io.Clock;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Supplier;

/**
 * On the leader, proposes to revoke expired leases. It also proposes checkpoints, which save the
 * remaining time of the other leases.
 *
 * <p>A leader that was cut off must not end leases that the new leader has renewed, either directly
 * or through proposals that are forwarded after it has become a follower. So this class confirms
 * the leadership before it proposes, and each proposal is only valid in the term in which the lease
 * was found to be due.
 */
public final class LeaseReaper {
    private static final int REVOKES_IN_FLIGHT_MAX = 16;

    private final LocalMember member;
    private final Lessor lessor;
    private final InternalProposer proposer;
    private final Supplier<Caller> rootCaller;
    private final boolean isPriority;
    private final Clock clock;
    private final Log log;
    private final LongAdder expired = new LongAdder();
    private final AtomicInteger revocationsInFlight = new AtomicInteger();

    /**
     * Manages the leases of the given lessor.
     *
     * @param rootCaller the user whose permissions allow revoking any lease
     * @param isPriority whether to revoke leases even if applying is too far behind for other
     *     requests
     */
    public LeaseReaper(
            LocalMember member,
            Lessor lessor,
            Supplier<Caller> rootCaller,
            boolean isPriority,
            Clock clock,
            Log log) {
        this.rootCaller = rootCaller;
        this.isPriority = isPriority;
        this.member = member;
        this.lessor = lessor;
        this.proposer = new InternalProposer(member);
        this.clock = clock;
        this.log = log;
    }

    /** How many expired leases this member has found as leader. Any thread. */
    public long expiredCount() {
        return expired.sum();
    }

    /**
     * Proposes the revocations and checkpoints that are due, unless earlier revocations are still
     * in flight.
     */
    public void processDueLeases() {
        // Only the leader's lessor is primary, which means that it tracks the leases' time.
        if (!lessor.isPrimary() || revocationsInFlight.get() > 0) {
            return;
        }
        LeaseWork work = lessor.round(clock.monotonicNanos());
        if (work.expired().isEmpty() && work.checkpoints().isEmpty()) {
            return;
        }
        member.ensureLeadership(
                new BarrierCallback() {
                    @Override
                    public void passed() {
                        propose(work);
                    }

                    @Override
                    public void failed(RefusedException reason) {
                        log.warn(
                                "not revoking leases, because this member may no longer be the"
                                        + " leader",
                                "error",
                                reason.error().toString());
                    }
                });
    }

    private void propose(LeaseWork work) {
        // All checkpoints are proposed at once, because they have the present remaining times,
        // which a renewal would make wrong.
        List<LeaseCheckpoint> checkpoints = work.checkpoints();
        for (int from = 0; from < checkpoints.size(); from += LessorOptions.CHECKPOINTS_PER_ENTRY) {
            int to = Math.min(checkpoints.size(), from + LessorOptions.CHECKPOINTS_PER_ENTRY);
            proposeCheckpoints(checkpoints.subList(from, to), work.term());
        }
        expired.add(work.expired().size());
        int chains = Math.min(work.expired().size(), REVOKES_IN_FLIGHT_MAX);
        Revocations queue = new Revocations(work.expired(), work.term());
        for (int i = 0; i < chains; i++) {
            queue.revokeNext();
        }
    }

    private void proposeCheckpoints(List<LeaseCheckpoint> checkpoints, long term) {
        LeaseCheckpointRequest.Builder request = LeaseCheckpointRequest.newBuilder();
        for (LeaseCheckpoint checkpoint : checkpoints) {
            request.addCheckpoints(
                    dev.plinth.api.etcdserverpb.LeaseCheckpoint.newBuilder()
                            .setID(checkpoint.id())
                            .setRemainingTTL(checkpoint.remainingTtlSeconds()));
        }
        proposer.propose(
                InternalRaftRequest.LEASE_CHECKPOINT_FIELD_NUMBER,
                request.build(),
                Caller.NOBODY,
                /* isPriority= */ false,
                term,
                _ -> {});
    }

    /**
     * Revokes a list of leases. Each call of {@link #revokeNext} from outside starts a chain, in
     * which every successful revocation begins the next one. The chains run in parallel. A failure
     * ends its chain. Later, the lessor reports the remaining leases again.
     */
    private final class Revocations {
        private final List<Long> leases;
        private final long term;
        private final AtomicInteger nextIndex = new AtomicInteger();

        Revocations(List<Long> leases, long term) {
            this.leases = leases;
            this.term = term;
        }

        void revokeNext() {
            int i = nextIndex.getAndIncrement();
            if (i >= leases.size()) {
                return;
            }
            revocationsInFlight.incrementAndGet();
            proposer.propose(
                    InternalRaftRequest.LEASE_REVOKE_FIELD_NUMBER,
                    LeaseRevokeRequest.newBuilder().setID(leases.get(i)).build(),
                    rootCaller.get(),
                    isPriority,
                    term,
                    refusal -> {
                        revocationsInFlight.decrementAndGet();
                        if (refusal == null) {
                            revokeNext();
                        } else {
                            log.warn(
                                    "failed to revoke lease",
                                    "lease-id",
                                    Long.toHexString(leases.get(i)),
                                    "error",
                                    refusal.error().toString());
                        }
                    });
        }
    }
}
