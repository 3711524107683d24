package dev.plinth.lab.torture.traffic;

import dev.plinth.client.EtcdException;
import dev.plinth.client.Lease;
import dev.plinth.lab.torture.history.ChangeLog;
import dev.plinth.lab.torture.traffic.EndpointPicker.Endpoint;
import java.time.Duration;
import java.util.Locale;

/**
 * Torture traffic that looks for members which respond from an outdated state. Clients learn
 * something from one member, and at once ask another one about it: a watch event, a new lease, or
 * the end of a lease. The reads are checked later, with the rest of the history.
 */
public final class CrossMemberTraffic implements Traffic {
    private static final String PROMISE = "all members know of a lease at once";
    private static final Duration TTL = Duration.ofSeconds(6);
    private static final long PAUSE_MILLIS = 20;
    private static final long EVENT_WAIT_MILLIS = 200;

    private final TrafficContext context;

    public CrossMemberTraffic(TrafficContext context) {
        this.context = context;
    }

    @Override
    public boolean step(RecordingClient caller) throws InterruptedException {
        Thread.sleep(caller.random().nextLong(PAUSE_MILLIS));
        if (caller.random().nextBoolean()) {
            return readAfterEvent(caller);
        }
        try {
            checkLeaseVisibility(
                    caller, LeaseCall.values()[caller.random().nextInt(LeaseCall.values().length)]);
            return true;
        } catch (EtcdException _) {
            caller.avoidCurrentMember();
            return false;
        }
    }

    /**
     * Waits for the next watch event, and then reads at another member than the one that has
     * reported it.
     */
    private boolean readAfterEvent(RecordingClient caller) throws InterruptedException {
        ChangeLog log = context.changeLog();
        long revision = log.lastRevision() + 1;
        if (!log.awaitAny(revision, EVENT_WAIT_MILLIS)) {
            return true;
        }
        caller.moveTo(caller.endpointOtherThan(log.reporter(revision)));
        // The key does not matter: the response's revision shows whether the read reflects the
        // event.
        return caller.get("handover").isPresent();
    }

    /**
     * Grants and revokes a lease at one member, and after each of these steps checks that another
     * member knows of it.
     */
    void checkLeaseVisibility(RecordingClient caller, LeaseCall leaseCall) {
        Endpoint granter = caller.endpoint();
        Endpoint other = caller.endpointOtherThan(granter.member());
        long firstTerm = term(other);
        long sent = caller.now();
        Lease lease = granter.client().leases().grant(TTL);
        caller.moveTo(other);
        if (!memberKnowsLease(caller, leaseCall, lease)) {
            // A missing lease is a violation only if it cannot have expired. A put goes through the
            // log, so it must find the lease even after a change of leader.
            boolean isWithinTtl = caller.now() < sent + lease.ttl().toNanos();
            if (isWithinTtl
                    && (leaseCall == LeaseCall.PUT || isTermUnchanged(firstTerm, granter, other))) {
                report(lease, granter.member() + " granted", leaseCall, other, "did not find it");
            }
            return;
        }
        caller.moveTo(granter);
        lease.revoke();
        caller.moveTo(other);
        if (memberKnowsLease(caller, LeaseCall.TIME_TO_LIVE, lease)
                && isTermUnchanged(firstTerm, granter, other)) {
            report(lease, granter.member() + " revoked", LeaseCall.TIME_TO_LIVE, other, "found it");
        }
    }

    /** The kind of call with which the other member is asked about the new lease. */
    enum LeaseCall {
        RENEWAL,
        TIME_TO_LIVE,
        PUT
    }

    /**
     * Makes a call with the lease at the client's current member, and returns false if that member
     * does not know the lease.
     */
    private static boolean memberKnowsLease(
            RecordingClient caller, LeaseCall leaseCall, Lease lease) {
        try {
            switch (leaseCall) {
                case RENEWAL -> {
                    var _ = caller.client().leases().renewOnce(lease.id());
                }
                case TIME_TO_LIVE -> {
                    var _ = caller.client().leases().info(lease.id(), /* withKeys= */ false);
                }
                case PUT -> {
                    return caller.put(LeaseTraffic.keyOf(lease), lease.id())
                            || !caller.history().getLast().error().contains("lease not found");
                }
            }
            return true;
        } catch (EtcdException.LeaseNotFound _) {
            return false;
        }
    }

    /**
     * Whether both members are still in {@code firstTerm}, so that one leader has handled all
     * calls. Otherwise an outdated answer is allowed: as in etcd, a deposed leader answers from its
     * own leases until it learns of its successor.
     */
    private static boolean isTermUnchanged(long firstTerm, Endpoint granter, Endpoint other) {
        return term(granter) == firstTerm && term(other) == firstTerm;
    }

    private static long term(Endpoint endpoint) {
        return endpoint.client().maintenance().status().header().raftTerm();
    }

    private void report(
            Lease lease, String precedingAction, LeaseCall leaseCall, Endpoint at, String outcome) {
        String call = leaseCall.name().toLowerCase(Locale.ROOT).replace('_', ' ');
        context.reportViolation(
                PROMISE,
                "%s lease %016x; the following call (%s) at %s %s"
                        .formatted(precedingAction, lease.id(), call, at.member(), outcome));
    }
}
