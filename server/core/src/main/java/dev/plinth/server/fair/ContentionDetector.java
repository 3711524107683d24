package dev.plinth.server.fair;

import java.util.List;

/**
 * Decides whether the concurrency limits apply. They do for a while after somebody was seen who
 * could suffer:
 *
 * <ul>
 *   <li>a keyspace or a user whose call meets those of another one,
 *   <li>another keyspace that has clients on other members, and needs this one for its quorum,
 *   <li>a connection that asks for far less than another one of its user,
 *   <li>other members that write far less to a log than this one ({@link SharedLog}), or
 *   <li>whoever comes next, if large writes pile up.
 * </ul>
 *
 * <p>Guarded by the scheduler's lock, except for {@link #isOn}.
 */
final class ContentionDetector {
    /** Connections whose loads differ by less than this factor count as equal. */
    private static final int UNEVEN = 4;

    /** Less than this ahead of a call delays it by hardly more than a sync. */
    private static final long HARMFUL_COST = 128 << 10;

    private static final long NANOS_MIN = 1_000_000_000;
    private static final long NANOS_MAX = 30_000_000_000L;

    private final TimedFlag on = new TimedFlag();

    /** Counts the periods in which it is on. */
    private long period;

    // The reasons for this period.
    private int lightConnections;
    private boolean hasOtherReason;

    private List<Flow> usedElsewhere = List.of();

    private final TimedFlag shared = new TimedFlag();
    private final TimedFlag backlog = new TimedFlag();
    private final TimedFlag backlogVictim = new TimedFlag();

    boolean isOn() {
        return on.isSet();
    }

    /** Whether several keyspaces are in use. */
    boolean isShared() {
        return shared.isSet();
    }

    /** Whether large writes pile up while a client that asks for little is active. */
    boolean hasBacklogVictim() {
        return backlog.isSet() && backlogVictim.isSet();
    }

    /**
     * Looks at a call that arrives.
     *
     * @param allLoad the cost of all that runs or waits in the process
     */
    void observe(Flow connection, long cost, long allLoad, long now) {
        Flow user = connection.above(Flow.USER);
        // Loads drop to nothing whenever a batch ends. Their peaks tell what clients ask for.
        long peak = connection.peak.with(connection.load + cost, now);
        long heaviest = user.childPeak.with(peak, now);
        long othersLoad = user.load - connection.load;
        // Long enough for its next call.
        long nanos = Math.clamp(2 * (now - connection.lastNanos), NANOS_MIN, NANOS_MAX);
        boolean isCounted = isOn() && connection.lightPeriod == period;
        Flow keyspace = connection.above(Flow.KEYSPACE);
        if (allLoad > keyspace.load) {
            shared.keepUntil(now + nanos);
        } else if (isAnotherUsedElsewhere(keyspace)) {
            shared.keepUntil(now + NANOS_MIN);
        }
        if (peak < Costs.LARGE) {
            protectBacklogVictim(nanos, now);
        }
        if (allLoad > user.load) {
            keepOn(nanos, now);
            hasOtherReason = true;
        } else if (isAnotherUsedElsewhere(keyspace)) {
            raise(now);
        } else if (othersLoad >= HARMFUL_COST && Math.min(heaviest, othersLoad) > UNEVEN * peak) {
            keepOn(nanos, now);
            if (!isCounted) {
                connection.lightPeriod = period;
                connection.lightPeak = peak;
                lightConnections++;
            }
        } else if (isCounted && peak >= 2 * connection.lightPeak && UNEVEN * peak >= heaviest) {
            // It has only begun its work a moment later than its equals.
            connection.lightPeriod = 0;
            lightConnections--;
            if (lightConnections == 0 && !hasOtherReason) {
                on.clear();
            }
        }
        connection.lastNanos = now;
        user.lastNanos = now;
    }

    private void protectBacklogVictim(long nanos, long now) {
        if (backlog.isSet()) {
            backlogVictim.keepUntil(now + nanos);
        }
    }

    /** Tells to which keyspaces other members have written lately. */
    void usedElsewhere(List<Flow> keyspaces) {
        usedElsewhere = keyspaces;
    }

    private boolean isAnotherUsedElsewhere(Flow keyspace) {
        return usedElsewhere.size() > 1
                || (usedElsewhere.size() == 1 && !usedElsewhere.getFirst().equals(keyspace));
    }

    /** Call this when a large write finds no room. */
    void largeWritesPileUp(long now) {
        backlog.keepUntil(now + NANOS_MIN);
        raise(now);
    }

    /** Call this when other members write far less than this one. */
    void crowdsOthers(long now) {
        protectBacklogVictim(NANOS_MIN, now);
        raise(now);
    }

    /** For a victim that has made no call here: it is elsewhere, or yet to come. */
    private void raise(long now) {
        keepOn(NANOS_MIN, now);
        hasOtherReason = true;
    }

    private void keepOn(long nanos, long now) {
        if (!isOn()) {
            period++;
            lightConnections = 0;
            hasOtherReason = false;
        }
        on.keepUntil(now + nanos);
    }

    void review(long now) {
        shared.review(now);
        backlog.review(now);
        backlogVictim.review(now);
        on.review(now);
    }
}
