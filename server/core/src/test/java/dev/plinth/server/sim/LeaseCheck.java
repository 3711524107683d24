package dev.plinth.server.sim;

import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.etcdserverpb.LeaseGrantResponse;
import dev.plinth.server.sim.CommittedLog.Committed;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;

/**
 * Checks that no lease expired early. Its TTL counts from the last grant or renewal that any member
 * has acknowledged, even after the revocation, on the fastest clock.
 */
final class LeaseCheck {
    private final SimulationOptions options;
    private final CommittedLog committed;
    private final List<Operation> operations;

    LeaseCheck(SimulationOptions options, CommittedLog committed, List<Operation> operations) {
        this.options = options;
        this.committed = committed;
        this.operations = operations;
    }

    /** Returns how many leases expired. */
    int check() {
        Set<Long> asked = new HashSet<>();
        operations.forEach(operation -> asked.add(operation.requestId));
        int expired = 0;
        for (Committed entry : committed.all()) {
            InternalRaftRequest request = entry.request();
            if (request != null
                    && request.hasLeaseRevoke()
                    && !asked.contains(request.getHeader().getID())) {
                long lease = request.getLeaseRevoke().getID();
                checkEnd(lease, committed.loggedNanos(entry), grantedAgain(lease, entry));
                expired++;
            }
        }
        return expired;
    }

    /** Until when a client may rely on its lease after a grant or renewal. */
    static long acknowledgedUntil(Operation operation, long ttlSeconds, SimulationOptions options) {
        return operation.begin
                + (long) (ttlSeconds * SimulationOptions.SECOND / (1 + options.drift()));
    }

    /** When a client's retry granted the same id again, which makes it another lease. */
    private long grantedAgain(long lease, Committed revocation) {
        return committed.all().stream()
                .skip(revocation.index())
                .filter(later ->
                        later.request() != null && later.request().getLeaseGrant().getID() == lease)
                .mapToLong(committed::loggedNanos)
                .findFirst()
                .orElse(Operation.NEVER);
    }

    private void checkEnd(long lease, long at, long until) {
        for (Operation operation : operations) {
            if (operation.end < until && operation.refusal == null && operation.lease() == lease) {
                long ttl =
                        ((LeaseGrantResponse) Objects.requireNonNull(operation.response)).getTTL();
                if (at < acknowledgedUntil(operation, ttl, options)) {
                    throw new Violation(
                            "lease",
                            "lease %d is revoked at %.6f, too early for %s"
                                    .formatted(lease, at / 1e9, operation));
                }
            }
        }
    }
}
