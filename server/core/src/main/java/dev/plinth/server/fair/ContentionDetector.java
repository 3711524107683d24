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
 *   <li>a <i>light</i> connection, which has far less load than another connection of the same
 *       user,
 *   <li>other members that write far less to a log than this member does ({@link LogShareTracker}),
 *       or
 *   <li>any future client, if large writes pile up.
 * </ul>
 *
 * <p>The <i>load</i> of a client is the total cost of its running and waiting jobs. Guarded by the
 * scheduler's lock, except for {@link #isContended}.
 */
final class ContentionDetector {
    /** Connections whose loads differ by less than this factor count as equal. */
    private static final int UNEVEN_LOAD_RATIO = 4;

    /**
     * If the jobs ahead of a call cost less than this, they delay it by hardly more than one sync.
     */
    private static final long HARMFUL_COST = 128 << 10;

    // The shortest and the longest time for which one observation switches the limits on.
    private static final long HOLD_NANOS_MIN = 1_000_000_000;
    private static final long HOLD_NANOS_MAX = 30_000_000_000L;

    /** Whether the limits apply. */
    private final TimedFlag contended = new TimedFlag();

    /**
     * Counts how often the limits were switched on. It identifies the current period of contention.
     */
    private long contentionPeriod;

    // Why the limits are on in this period: the number of connections with far less load than
    // others of their user, and whether there is any other reason.
    private int lightConnections;
    private boolean hasOtherReason;

    /** The keyspaces to which other members have written in the last second. */
    private List<Flow> keyspacesUsedElsewhere = List.of();

    private final TimedFlag severalKeyspacesActive = new TimedFlag();
    private final TimedFlag largeWriteBacklog = new TimedFlag();
    private final TimedFlag backlogVictim = new TimedFlag();

    boolean isContended() {
        return contended.isSet();
    }

    boolean areSeveralKeyspacesActive() {
        return severalKeyspacesActive.isSet();
    }

    /** Whether large writes pile up while a client that asks for little is active. */
    boolean hasBacklogVictim() {
        return largeWriteBacklog.isSet() && backlogVictim.isSet();
    }

    /**
     * Looks at a call that arrives, and switches the limits on if that call shows contention.
     *
     * @param allLoad the cost of all jobs that run or wait in the process
     */
    void observe(Flow connection, long cost, long allLoad, long now) {
        Flow user = connection.ancestorAt(Flow.USER);
        // Compare recent peaks, because a client's current load drops to 0 whenever a batch of its
        // calls ends.
        long peak = connection.peak.recordAndGetPeak(connection.load + cost, now);
        long highestPeakOfUser = user.childPeak.recordAndGetPeak(peak, now);
        long othersLoad = user.load - connection.load;
        // The limits stay on long enough to cover this connection's next call.
        long holdNanos =
                Math.clamp(2 * (now - connection.lastCallNanos), HOLD_NANOS_MIN, HOLD_NANOS_MAX);
        boolean isCountedAsLight = isContended() && connection.lightPeriod == contentionPeriod;
        Flow keyspace = connection.ancestorAt(Flow.KEYSPACE);
        if (allLoad > keyspace.load) {
            severalKeyspacesActive.keepUntil(now + holdNanos);
        } else if (isAnotherUsedElsewhere(keyspace)) {
            severalKeyspacesActive.keepUntil(now + HOLD_NANOS_MIN);
        }
        if (peak < Costs.LARGE) {
            recordVictimIfBacklog(holdNanos, now);
        }
        if (allLoad > user.load) {
            // Jobs of another user or keyspace run or wait.
            keepLimitsOn(holdNanos, now);
            hasOtherReason = true;
        } else if (isAnotherUsedElsewhere(keyspace)) {
            keepLimitsOnForAbsentVictim(now);
        } else if (othersLoad >= HARMFUL_COST
                && Math.min(highestPeakOfUser, othersLoad) > UNEVEN_LOAD_RATIO * peak) {
            // This connection is light.
            keepLimitsOn(holdNanos, now);
            if (!isCountedAsLight) {
                connection.lightPeriod = contentionPeriod;
                connection.lightPeak = peak;
                lightConnections++;
            }
        } else if (isCountedAsLight
                && peak >= 2 * connection.lightPeak
                && UNEVEN_LOAD_RATIO * peak >= highestPeakOfUser) {
            // The connection seemed light only because it began its work a moment later than the
            // others. So it is no longer a reason for the limits.
            connection.lightPeriod = 0;
            lightConnections--;
            if (lightConnections == 0 && !hasOtherReason) {
                contended.clear();
            }
        }
        connection.lastCallNanos = now;
        user.lastCallNanos = now;
    }

    private void recordVictimIfBacklog(long holdNanos, long now) {
        if (largeWriteBacklog.isSet()) {
            backlogVictim.keepUntil(now + holdNanos);
        }
    }

    /** Records the keyspaces to which other members have written lately. */
    void setUsedElsewhere(List<Flow> keyspaces) {
        keyspacesUsedElsewhere = keyspaces;
    }

    private boolean isAnotherUsedElsewhere(Flow keyspace) {
        return keyspacesUsedElsewhere.size() > 1
                || (keyspacesUsedElsewhere.size() == 1
                        && !keyspacesUsedElsewhere.getFirst().equals(keyspace));
    }

    /** Call this when a large write does not fit into the concurrency limit. */
    void onLargeWriteBacklog(long now) {
        largeWriteBacklog.keepUntil(now + HOLD_NANOS_MIN);
        keepLimitsOnForAbsentVictim(now);
    }

    /** Call this when other members write far less than this one. */
    void onOtherMembersCrowdedOut(long now) {
        recordVictimIfBacklog(HOLD_NANOS_MIN, now);
        keepLimitsOnForAbsentVictim(now);
    }

    /**
     * Switches the limits on for a second, for a victim that has made no call here: it is on
     * another member, or has yet to come.
     */
    private void keepLimitsOnForAbsentVictim(long now) {
        keepLimitsOn(HOLD_NANOS_MIN, now);
        hasOtherReason = true;
    }

    private void keepLimitsOn(long holdNanos, long now) {
        if (!isContended()) {
            contentionPeriod++;
            lightConnections = 0;
            hasOtherReason = false;
        }
        contended.keepUntil(now + holdNanos);
    }

    void clearExpiredFlags(long now) {
        severalKeyspacesActive.clearIfExpired(now);
        largeWriteBacklog.clearIfExpired(now);
        backlogVictim.clearIfExpired(now);
        contended.clearIfExpired(now);
    }
}
