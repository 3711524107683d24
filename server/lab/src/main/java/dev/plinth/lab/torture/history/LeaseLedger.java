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
    private static final String NOT_EARLY = "a lease never expires early";

    private final Map<Long, Life> lives = new HashMap<>();

    /** What is known about one lease. */
    private static final class Life {
        /** The time until which an acknowledged grant or renewal guarantees the lease. */
        long promisedUntil;

        /** The member that gave that guarantee. */
        String promisedBy = "";

        /** When a client first began to revoke the lease. */
        long revokedFrom = Long.MAX_VALUE;

        /** The earliest time at which the lease was known to be gone. */
        long seenGone = Long.MAX_VALUE;
    }

    private Life life(long lease) {
        return lives.computeIfAbsent(lease, _ -> new Life());
    }

    /** Records that a member acknowledged a grant or a renewal that was sent at {@code sent}. */
    public synchronized void acknowledged(long lease, String member, long sent, Duration ttl) {
        Life life = life(lease);
        if (sent + ttl.toNanos() > life.promisedUntil) {
            life.promisedUntil = sent + ttl.toNanos();
            life.promisedBy = member;
        }
    }

    /** Records that a client is about to revoke the lease, so it may end from now on. */
    public synchronized void revoking(long lease, long time) {
        life(lease).revokedFrom = Math.min(life(lease).revokedFrom, time);
    }

    /** Records that a member said that the lease does not exist. */
    public synchronized void seenGone(long lease, long time) {
        life(lease).seenGone = Math.min(life(lease).seenGone, time);
    }

    /**
     * Reports each lease that was gone too early. The deletion of a key counts as the end of its
     * lease, so no client may delete such a key directly.
     */
    public synchronized void check(ChangeLog log, Violations violations) {
        Map<String, Long> leaseOfKey = new HashMap<>();
        for (long revision = ChangeLog.FIRST_REVISION + 1; revision <= log.last(); revision++) {
            for (KeyVersion event : log.at(revision)) {
                Long previousLease = leaseOfKey.put(event.key(), event.lease());
                if (!event.exists() && previousLease != null && lives.containsKey(previousLease)) {
                    seenGone(previousLease, log.reportedAt(revision));
                }
            }
        }
        lives.forEach((lease, life) -> {
            if (life.seenGone < Math.min(life.promisedUntil, life.revokedFrom)) {
                violations.addAt(
                        life.seenGone,
                        NOT_EARLY,
                        String.format(
                                Locale.ROOT,
                                "lease %016x was gone at %.3f s or before; %s had promised it until %.3f s",
                                lease,
                                life.seenGone / 1e9,
                                life.promisedBy,
                                life.promisedUntil / 1e9));
            }
        });
    }
}
