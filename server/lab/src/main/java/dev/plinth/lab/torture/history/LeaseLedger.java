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

    private static final class Life {
        long promisedUntil;
        String promisedBy = "";
        long revokedFrom = Long.MAX_VALUE;
        long seenGone = Long.MAX_VALUE;
    }

    private Life life(long lease) {
        return lives.computeIfAbsent(lease, _ -> new Life());
    }

    /** A member acknowledged a grant or a renewal that was sent at {@code sent}. */
    public synchronized void acknowledged(long lease, String member, long sent, Duration ttl) {
        Life life = life(lease);
        if (sent + ttl.toNanos() > life.promisedUntil) {
            life.promisedUntil = sent + ttl.toNanos();
            life.promisedBy = member;
        }
    }

    /** A client is about to revoke the lease, so it may end from now on. */
    public synchronized void revoking(long lease, long time) {
        life(lease).revokedFrom = Math.min(life(lease).revokedFrom, time);
    }

    /** A member said that the lease does not exist. */
    public synchronized void seenGone(long lease, long time) {
        life(lease).seenGone = Math.min(life(lease).seenGone, time);
    }

    /**
     * Reports each lease that was gone too early. Nobody may delete a key of these leases directly.
     */
    public synchronized void check(ChangeLog log, Violations violations) {
        Map<String, Long> leaseOfKey = new HashMap<>();
        for (long revision = ChangeLog.FIRST_REVISION + 1; revision <= log.last(); revision++) {
            for (KeyVersion event : log.at(revision)) {
                Long before = leaseOfKey.put(event.key(), event.lease());
                if (!event.exists() && before != null && lives.containsKey(before)) {
                    seenGone(before, log.reportedAt(revision));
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
