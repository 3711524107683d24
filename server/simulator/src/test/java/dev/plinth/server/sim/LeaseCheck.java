package dev.plinth.server.sim;

import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.etcdserverpb.LeaseGrantResponse;
import dev.plinth.server.sim.CommittedLog.Committed;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;

/**
 * Checks that no lease expired early. Its TTL counts from the last grant or renewal that any member
 * has acknowledged, even after the revocation, on the fastest clock. Also checks that a renewal
 * agrees with the grants and revocations that were acknowledged before it began.
 */
public final class LeaseCheck {
    private final SimulationOptions options;
    private final CommittedLog committed;
    private final List<Operation> operations;

    public LeaseCheck(
            SimulationOptions options, CommittedLog committed, List<Operation> operations) {
        this.options = options;
        this.committed = committed;
        this.operations = operations;
    }

    /** Returns how many leases expired. */
    public int check() {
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
        checkRenewals();
        return expired;
    }

    private void checkRenewals() {
        Map<Long, List<Committed>> grants = new HashMap<>();
        Map<Long, List<Committed>> revocations = new HashMap<>();
        for (Committed entry : committed.all()) {
            InternalRaftRequest request = entry.request();
            if (request != null && request.hasLeaseGrant()) {
                grants.computeIfAbsent(request.getLeaseGrant().getID(), _ -> new ArrayList<>())
                        .add(entry);
            } else if (request != null && request.hasLeaseRevoke()) {
                revocations
                        .computeIfAbsent(request.getLeaseRevoke().getID(), _ -> new ArrayList<>())
                        .add(entry);
            }
        }
        Map<Long, Long> acknowledged = new HashMap<>();
        for (Operation operation : operations) {
            Committed entry = committed.ofRequest(operation.requestId);
            if (entry != null && operation.response != null) {
                acknowledged.put(entry.index(), operation.end);
            }
        }
        for (Operation renewal : operations) {
            if (renewal.kind == Operation.Kind.RENEW && renewal.isAnswered()) {
                List<Committed> granted = grants.getOrDefault(renewal.lease(), List.of());
                List<Committed> revoked = revocations.getOrDefault(renewal.lease(), List.of());
                boolean exists = renewal.refusal == null;
                for (Committed contrary : exists ? revoked : granted) {
                    // As in etcd, a leader may not know yet that it has a successor.
                    if (contrary.entry().term() <= renewal.leaderTerm
                            && acknowledged.getOrDefault(contrary.index(), Operation.NEVER)
                                    < renewal.begin) {
                        requireUndone(contrary, exists ? granted : revoked, renewal);
                    }
                }
            }
        }
    }

    /** An acknowledged entry contradicts a renewal, so a later one must have undone it in time. */
    private void requireUndone(Committed contrary, List<Committed> opposites, Operation renewal) {
        if (opposites.stream()
                .noneMatch(other ->
                        other.index() > contrary.index()
                                && committed.loggedNanos(other) <= renewal.end)) {
            throw new Violation(
                    "lease",
                    "%s ignores entry %d, which was acknowledged before"
                            .formatted(renewal, contrary.index()));
        }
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
