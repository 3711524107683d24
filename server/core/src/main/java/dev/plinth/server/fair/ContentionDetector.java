package dev.plinth.server.fair;

import java.util.List;

/**
 * Decides whether the {@link Scheduler} enforces its concurrency limits. Queuing costs throughput,
 * so the limits are on only for a while after this class has seen a client that could be delayed by
 * the load of others. Such a <i>victim</i> is one of these:
 *
 * <ul>
 *   <li>a keyspace or a user whose call arrives while calls of another one run or wait,
 *   <li>another keyspace that has clients on other members, and needs this member for its quorum,
 *   <li>a connection that asks for far less than another one of its user,
 *   <li>other members that write far less to a log than this member does ({@link SharedLog}), or
 *   <li>any future client, if large writes pile up.
 * </ul>
 *
 * <p>Guarded by the scheduler's lock, except for {@link #isOn}.
 */
final class ContentionDetector {
    /** Connections whose loads differ by less than this factor count as equal. */
    private static final int UNEVEN = 4;

    /**
     * If the jobs ahead of a call cost less than this, they delay it by hardly more than one sync.
     */
    private static final long HARMFUL_COST = 128 << 10;

    // The shortest and the longest time for which one observation switches the limits on.
    private static final long NANOS_MIN = 1_000_000_000;
    private static final long NANOS_MAX = 30_000_000_000L;

    /** Whether the limits apply. */
    private final TimedFlag on = new TimedFlag();

    /**
     * Counts how often the limits were switched on. It identifies the current period of contention.
     */
    private long period;

    // Why the limits are on in this period: the number of connections with far less load than
    // others of their user, and whether there is any other reason.
    private int lightConnections;
    private boolean hasOtherReason;

    /** The keyspaces to which other members have written in the last second. */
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
     * Looks at a call that arrives, and switches the limits on if that call shows contention.
     *
     * @param allLoad the cost of all jobs that run or wait in the process
     */
    void observe(Flow connection, long cost, long allLoad, long now) {
        Flow user = connection.above(Flow.USER);
        // Loads drop to nothing whenever a batch ends. Their peaks tell what clients ask for.
        // with() adds a value to a recent peak, and returns that peak.
        long peak = connection.peak.with(connection.load + cost, now);
        long heaviest = user.childPeak.with(peak, now);
        long othersLoad = user.load - connection.load;
        // The limits stay on long enough to cover this connection's next call.
        long holdNanos = Math.clamp(2 * (now - connection.lastNanos), NANOS_MIN, NANOS_MAX);
        boolean isCountedAsLight = isOn() && connection.lightPeriod == period;
        Flow keyspace = connection.above(Flow.KEYSPACE);
        if (allLoad > keyspace.load) {
            shared.keepUntil(now + holdNanos);
        } else if (isAnotherUsedElsewhere(keyspace)) {
            shared.keepUntil(now + NANOS_MIN);
        }
        if (peak < Costs.LARGE) {
            protectBacklogVictim(holdNanos, now);
        }
        if (allLoad > user.load) {
            // Jobs of another user or keyspace run or wait.
            keepOn(holdNanos, now);
            hasOtherReason = true;
        } else if (isAnotherUsedElsewhere(keyspace)) {
            keepOnForAbsentVictim(now);
        } else if (othersLoad >= HARMFUL_COST && Math.min(heaviest, othersLoad) > UNEVEN * peak) {
            // This connection is light: it asks for far less than another one of its user.
            keepOn(holdNanos, now);
            if (!isCountedAsLight) {
                connection.lightPeriod = period;
                connection.lightPeak = peak;
                lightConnections++;
            }
        } else if (isCountedAsLight
                && peak >= 2 * connection.lightPeak
                && UNEVEN * peak >= heaviest) {
            // The connection seemed light only because it began its work a moment later than the
            // others. So it is no longer a reason for the limits.
            connection.lightPeriod = 0;
            lightConnections--;
            if (lightConnections == 0 && !hasOtherReason) {
                on.clear();
            }
        }
        connection.lastNanos = now;
        user.lastNanos = now;
    }

    private void protectBacklogVictim(long holdNanos, long now) {
        if (backlog.isSet()) {
            backlogVictim.keepUntil(now + holdNanos);
        }
    }

    /** Records the keyspaces to which other members have written lately. */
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
        keepOnForAbsentVictim(now);
    }

    /** Call this when other members write far less than this one. */
    void crowdsOthers(long now) {
        protectBacklogVictim(NANOS_MIN, now);
        keepOnForAbsentVictim(now);
    }

    /**
     * Switches the limits on for a second, for a victim that has made no call here: it is on
     * another member, or has yet to come.
     */
    private void keepOnForAbsentVictim(long now) {
        keepOn(NANOS_MIN, now);
        hasOtherReason = true;
    }

    private void keepOn(long holdNanos, long now) {
        if (!isOn()) {
            period++;
            lightConnections = 0;
            hasOtherReason = false;
        }
        on.keepUntil(now + holdNanos);
    }

    /** Clears the flags whose time is over. */
    void review(long now) {
        shared.review(now);
        backlog.review(now);
        backlogVictim.review(now);
        on.review(now);
    }
}
