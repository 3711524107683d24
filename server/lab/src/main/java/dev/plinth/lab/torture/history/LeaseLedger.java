package dev.plinth.lab.torture.history;

import java.time.Duration;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;

/**
 * Checks that no lease of a torture round expires early. It compares the end of each lease with its
 * last acknowledged grant or renewal, whichever member acknowledged that. The time to live counts
 * from when the client sent the request. Times are nanoseconds since the start of the round.
 * Thread-safe.
 */
public final class LeaseLedger {
    private static final String NO_EARLY_EXPIRY_PROMISE = "a lease never expires early";

    private final Map<Long, LeaseState> states = new HashMap<>();

    /** What is known about one lease. */
    private static final class LeaseState {
        /** The time until which an acknowledged grant or renewal guarantees the lease. */
        long promisedUntil;

        /** The member that gave that guarantee. */
        String promisedBy = "";

        /** When a client first began to revoke the lease. */
        long revokedFrom = Long.MAX_VALUE;

        /** The earliest time at which the lease was known to be gone. */
        long seenGoneAt = Long.MAX_VALUE;
    }

    private LeaseState stateOf(long lease) {
        return states.computeIfAbsent(lease, _ -> new LeaseState());
    }

    /** Records that a member acknowledged a grant or a renewal that was sent at {@code sent}. */
    public synchronized void recordGrantOrRenewal(
            long lease, String member, long sent, Duration ttl) {
        LeaseState state = stateOf(lease);
        if (sent + ttl.toNanos() > state.promisedUntil) {
            state.promisedUntil = sent + ttl.toNanos();
            state.promisedBy = member;
        }
    }

    /** Records that a client is about to revoke the lease, so it may end from now on. */
    public synchronized void recordRevokeStart(long lease, long time) {
        stateOf(lease).revokedFrom = Math.min(stateOf(lease).revokedFrom, time);
    }

    /** Records that a member said that the lease does not exist. */
    public synchronized void recordGone(long lease, long time) {
        stateOf(lease).seenGoneAt = Math.min(stateOf(lease).seenGoneAt, time);
    }

    /**
     * Reports each lease that was gone too early. The deletion of a key counts as the end of its
     * lease, so no client may delete such a key directly.
     */
    public synchronized void check(ChangeLog log, Violations violations) {
        Map<String, Long> leaseOfKey = new HashMap<>();
        for (long revision = ChangeLog.FIRST_REVISION + 1;
                revision <= log.lastRevision();
                revision++) {
            for (KeyVersion event : log.changesAt(revision)) {
                Long previousLease = leaseOfKey.put(event.key(), event.lease());
                if (!event.exists() && previousLease != null && states.containsKey(previousLease)) {
                    recordGone(previousLease, log.reportedAt(revision));
                }
            }
        }
        states.forEach((lease, state) -> {
            if (state.seenGoneAt < Math.min(state.promisedUntil, state.revokedFrom)) {
                violations.addAt(
                        state.seenGoneAt,
                        NO_EARLY_EXPIRY_PROMISE,
                        String.format(
                                Locale.ROOT,
                                "lease %016x was gone at %.3f s or before; %s had promised it until %.3f s",
                                lease,
                                state.seenGoneAt / 1e9,
                                state.promisedBy,
                                state.promisedUntil / 1e9));
            }
        });
    }
}
