package dev.plinth.server.fair;

/**
 * How much cost may run on a resource at a time. Whatever runs is ahead of a newcomer, so the limit
 * is what the resource completes in a target time.
 *
 * <p>The target is three times the base: the time that a call takes with nothing ahead of it. So a
 * slow disk or distant members make the limit larger, and cost no throughput. The base is measured
 * on calls that start on an almost idle resource. A flood leaves none of those, and a base that a
 * slow moment has raised would stay. So the limit then drops to its minimum now and again, for one
 * measurement.
 *
 * <p>Large writes cannot tell the base, because their size may explain their time. So the target is
 * also at least half more than the quickest write takes.
 *
 * <p>A strict limit has a target of twice the base, however large the calls are. It applies on a
 * busy machine, where a second large write adds much more delay than throughput: between keyspaces,
 * and for a modest client beside a backlog of large writes, unless distance needs them to overlap.
 *
 * <p>Not thread-safe.
 */
final class ConcurrencyLimit {
    static final long COST_MIN = 32 << 10;
    static final long TARGET_NANOS_MIN = 5_000_000;

    /** An unused limit returns to this, so that a burst does not begin slowly. */
    private static final long COST_FIRST = 512 << 10;

    private static final long COST_MAX = 1L << 32;
    private static final int TARGET_BASES = 3;
    private static final int STRICT_TARGET_BASES = 2;
    private static final long BASE_NANOS_MIN = TARGET_NANOS_MIN / TARGET_BASES;
    private static final long REVIEW_NANOS_MIN = 20_000_000;

    /** Up to this time per unit of cost is due to the size of calls, and not part of the base. */
    private static final long SIZE_NANOS = 8;

    /** On a slow machine, it may be this much. Within that doubt, the base stays as it is. */
    static final long SLOW_SIZE_NANOS = 32;

    /**
     * If other members write more than a unit in this time, their calls may be the reason for a
     * delay. Members would raise each other's bases without end.
     */
    private static final long BUSY_OTHERS_NANOS = 128;

    /** Others write this many times more than a starved member. Among equals, none is starved. */
    private static final int STARVED_RATIO = 8;

    private static final int TARGETS_BETWEEN_PROBES = 40;
    private static final int PROBE_TARGETS_MAX = 3;

    private static final long LOST_NANOS_MIN = 500_000_000;
    private static final int LOST_TARGETS = 8;

    /** So many calls may run however large they are, which keeps all threads at work. */
    final int callsMin;

    boolean isStrict;

    private long cost = COST_FIRST;
    private long baseNanos = BASE_NANOS_MIN;

    /** The time of the last write that had the resource to itself, or of a quicker one since. */
    private long quickestNanos;

    private long measuredNanos;
    private boolean isProbing;

    /** Whether the base has ever reached what was measured. */
    private boolean isBaseKnown;

    // Since the last review.
    private long periodNanos;
    private long doneCost;
    private double weightedNanos;
    private long lightNanos;
    private int lightCalls;
    private long othersCost;
    private boolean hasHeldBack;

    ConcurrencyLimit(int callsMin, long nowNanos) {
        this.callsMin = callsMin;
        this.periodNanos = nowNanos;
        this.measuredNanos = nowNanos;
    }

    long cost() {
        return isProbing ? COST_MIN : cost;
    }

    /** Whether another call may start, beside so many that have this cost. */
    boolean hasRoom(int running, long runningCost) {
        return runningCost < cost() || (!isStrict && running < callsMin);
    }

    /** Whether one call of this cost takes longer than the target. */
    boolean isTooSmallFor(long callCost) {
        return cost < callCost;
    }

    /** A write that has run this long counts as lost. */
    long lostNanos() {
        return Math.max(LOST_NANOS_MIN, LOST_TARGETS * targetNanos());
    }

    private long targetNanos() {
        if (isStrict) {
            return STRICT_TARGET_BASES * baseNanos;
        }
        return Math.max(TARGET_BASES * baseNanos, quickestNanos + quickestNanos / 2);
    }

    void heldBack() {
        hasHeldBack = true;
    }

    void othersWrote(long written) {
        othersCost += written;
    }

    /** Call this before {@link #done} for a write. */
    void wrote(Job job, boolean endsAlone, long nowNanos) {
        long nanos = nowNanos - job.sinceNanos;
        boolean wasAlone = endsAlone && job.lightLoad == job.cost;
        if (wasAlone || quickestNanos == 0 || nanos < quickestNanos) {
            quickestNanos = nanos;
        }
    }

    /** Measures a job whose work is done. */
    void done(Job job, boolean hasWaiters, long nowNanos) {
        long nanos = nowNanos - job.sinceNanos;
        doneCost += job.cost;
        weightedNanos += (double) nanos * job.cost;
        if (job.lightLoad > 0) {
            long least = nanos - SLOW_SIZE_NANOS * job.lightLoad;
            long most = nanos - SIZE_NANOS * job.lightLoad;
            lightNanos += Math.max(0, Math.clamp(baseNanos, least, most));
            lightCalls++;
        }
        long elapsed = nowNanos - periodNanos;
        if (isProbing) {
            if (lightCalls > 0 || elapsed > PROBE_TARGETS_MAX * targetNanos()) {
                isProbing = false;
                measuredNanos = nowNanos;
                reviewBase(elapsed, nowNanos);
                beginPeriod(hasWaiters, nowNanos);
            }
        } else if (elapsed >= Math.max(REVIEW_NANOS_MIN, targetNanos())) {
            reviewBase(elapsed, nowNanos);
            reviewCost(elapsed);
            isProbing =
                    hasHeldBack
                            && targetNanos() > TARGET_NANOS_MIN
                            && nowNanos - measuredNanos > TARGETS_BETWEEN_PROBES * targetNanos();
            beginPeriod(hasWaiters, nowNanos);
        }
    }

    private boolean areOthersBusy(long elapsed) {
        return othersCost > elapsed / BUSY_OTHERS_NANOS;
    }

    private boolean isStarved(long elapsed) {
        return hasHeldBack && areOthersBusy(elapsed) && doneCost < othersCost / STARVED_RATIO;
    }

    private void reviewBase(long elapsed, long nowNanos) {
        if (lightCalls > 0) {
            // A distant member that joins a busy cluster must learn its base all the same.
            boolean mayRise = !areOthersBusy(elapsed) || (!isBaseKnown && isStarved(elapsed));
            // A known base rises slowly, or each stall would raise the limit until the next probe.
            long highest = baseNanos + (!mayRise ? 0 : isBaseKnown ? baseNanos / 4 : baseNanos);
            isBaseKnown |= lightNanos / lightCalls <= highest;
            long lowest = Math.max(BASE_NANOS_MIN, baseNanos - baseNanos / 3);
            baseNanos = Math.clamp(lightNanos / lightCalls, lowest, highest);
            measuredNanos = nowNanos;
        }
    }

    private void reviewCost(long elapsed) {
        double spare = targetNanos() / (weightedNanos / doneCost);
        double inTarget = (double) doneCost / elapsed * targetNanos();
        double next;
        if (spare < 1 && isBaseKnown && isStarved(elapsed)) {
            // The delay is not due to these few calls, and fewer of them would not shorten it.
            next = cost * 1.25;
        } else if (spare < 1) {
            // The throughput tells the right size even if the last change has had no effect yet.
            next = Math.clamp(inTarget, cost / 2.0, (double) cost);
        } else if (hasHeldBack) {
            // A limit that only bursts fill must not grow until a whole burst fits into it.
            double wider = Math.clamp(2 * inTarget, (double) cost, cost * Math.min(2, spare));
            // During a pause, only a few calls that have passed it are done.
            next = isStrict && doneCost < cost / 2 ? cost : wider;
        } else {
            next = Math.max(inTarget, (double) Math.max(cost, Math.min(2 * cost, COST_FIRST)));
        }
        cost = Math.clamp((long) next, COST_MIN, COST_MAX);
    }

    /** Call this once a second while jobs wait, if the running ones may never finish. */
    void raiseIfStuck(long nowNanos) {
        if (nowNanos - periodNanos > Math.max(1_000_000_000, PROBE_TARGETS_MAX * targetNanos())) {
            isProbing = false;
            cost = Math.min(COST_MAX, 2 * Math.max(cost, COST_FIRST));
        }
    }

    private void beginPeriod(boolean hasWaiters, long nowNanos) {
        periodNanos = nowNanos;
        doneCost = 0;
        weightedNanos = 0;
        lightNanos = 0;
        lightCalls = 0;
        othersCost = 0;
        hasHeldBack = hasWaiters;
    }
}
