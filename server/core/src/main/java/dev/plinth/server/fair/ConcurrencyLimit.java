package dev.plinth.server.fair;

/**
 * An adaptive limit for the total {@linkplain Costs cost} of the jobs that the {@link Scheduler}
 * lets run at a time on one {@link Resource}. A new call has to wait behind all running jobs. So
 * the limit is the cost that the resource completes within a <i>target</i> time. It is reviewed
 * after each period of at least 20 ms.
 *
 * <p>The target is three times the <i>base</i>, which is the time that a call takes with nothing
 * ahead of it. So a slow disk or distant members make the limit larger, and cost no throughput. The
 * base is measured on <i>light</i> calls, which start on an almost idle resource. During a flood
 * there are no light calls, so a base that a slow moment has raised would stay too high. The limit
 * therefore drops to its minimum now and again, for one measurement. That is a <i>probe</i>.
 *
 * <p>Large writes do not reveal the base, because their size may explain their time. So the target
 * is also at least one and a half times the duration of the quickest write.
 *
 * <p>A <i>strict</i> limit has a target of twice the base, however large the calls are. The
 * scheduler makes the limit for writes strict on a busy machine, where a second large write adds
 * much more delay than throughput. It does so while several keyspaces are in use, or while a client
 * with few calls competes with a backlog of large writes and the log commits quickly ({@link
 * QuickWrites}).
 *
 * <p>Not thread-safe.
 */
final class ConcurrencyLimit {
    static final long COST_MIN = 32 << 10;
    static final long TARGET_NANOS_MIN = 5_000_000;

    /**
     * The initial limit. A lower limit that holds no job back grows to this again, so that a burst
     * does not begin slowly.
     */
    private static final long COST_FIRST = 512 << 10;

    private static final long COST_MAX = 1L << 32;
    private static final int TARGET_BASES = 3;
    private static final int STRICT_TARGET_BASES = 2;
    private static final long BASE_NANOS_MIN = TARGET_NANOS_MIN / TARGET_BASES;
    private static final long REVIEW_NANOS_MIN = 20_000_000;

    /**
     * The time per unit of cost that is always attributed to the size of calls. It is subtracted
     * from a light call's duration, and is not part of the base.
     */
    private static final long SIZE_NANOS = 8;

    /**
     * The time per unit of cost that the size may explain on a slow machine. If a duration fits the
     * current base with some value between {@link #SIZE_NANOS} and this one, the base stays as it
     * is.
     */
    static final long SLOW_SIZE_NANOS = 32;

    /**
     * Other members count as busy if they write more than one unit of cost in this time. Their
     * calls may then be the reason for a delay, so the base does not rise. Otherwise, members would
     * raise each other's bases without end.
     */
    private static final long BUSY_OTHERS_NANOS = 128;

    /**
     * This member counts as starved if it holds jobs back while the others write this many times
     * more than it does. So members with equal loads are never starved.
     */
    private static final int STARVED_RATIO = 8;

    // These two times are multiples of the target: the least time from a measurement of the base to
    // the next probe, and the time after which a probe gives up.
    private static final int TARGETS_BETWEEN_PROBES = 40;
    private static final int PROBE_TARGETS_MAX = 3;

    private static final long LOST_NANOS_MIN = 500_000_000;
    private static final int LOST_TARGETS = 8;

    /**
     * This many calls may run at a time however large they are, unless the limit is strict. That
     * keeps all threads at work.
     */
    final int callsMin;

    boolean isStrict;

    private long cost = COST_FIRST;
    private long baseNanos = BASE_NANOS_MIN;

    /**
     * The duration of the last write that had the resource to itself, or of a quicker one since.
     */
    private long quickestNanos;

    private long baseMeasuredAtNanos;
    private boolean isProbing;

    /**
     * Whether the base, which starts at its minimum and rises in steps, has ever caught up with a
     * measurement.
     */
    private boolean isBaseKnown;

    // The current period: when it began, and what was measured in it.
    private long periodStartNanos;
    private long doneCost;

    /** The sum of each finished job's duration times its cost. */
    private double weightedNanos;

    private long lightNanos;
    private int lightCalls;
    private long othersCost;
    private boolean hasHeldBack;

    ConcurrencyLimit(int callsMin, long nowNanos) {
        this.callsMin = callsMin;
        this.periodStartNanos = nowNanos;
        this.baseMeasuredAtNanos = nowNanos;
    }

    long cost() {
        return isProbing ? COST_MIN : cost;
    }

    /** Whether another job may start, given the number and the total cost of the running jobs. */
    boolean hasRoom(int running, long runningCost) {
        return runningCost < cost() || (!isStrict && running < callsMin);
    }

    /**
     * Whether a single call of this cost exceeds the limit, and so takes longer than the target.
     */
    boolean isTooSmallFor(long callCost) {
        return cost < callCost;
    }

    /** After how long a running write counts as lost, for example because its leader has died. */
    long lostNanos() {
        return Math.max(LOST_NANOS_MIN, LOST_TARGETS * targetNanos());
    }

    private long targetNanos() {
        if (isStrict) {
            return STRICT_TARGET_BASES * baseNanos;
        }
        return Math.max(TARGET_BASES * baseNanos, quickestNanos + quickestNanos / 2);
    }

    /** Records that a job had to wait in this period. */
    void heldBack() {
        hasHeldBack = true;
    }

    /** Adds to the cost of what other members have written in this period. */
    void othersWrote(long written) {
        othersCost += written;
    }

    /**
     * Updates the duration of the quickest write. Call this before {@link #done} for a write.
     *
     * @param endsAlone whether no other write is running now
     */
    void wrote(Job job, boolean endsAlone, long nowNanos) {
        long nanos = nowNanos - job.sinceNanos;
        // The light load equals the job's own cost if nothing else ran when the job started.
        boolean wasAlone = endsAlone && job.lightLoad == job.cost;
        if (wasAlone || quickestNanos == 0 || nanos < quickestNanos) {
            quickestNanos = nanos;
        }
    }

    /**
     * Measures a job whose work is done. At the end of a period or a probe, this also adjusts the
     * base and the limit.
     */
    void done(Job job, boolean hasWaiters, long nowNanos) {
        long nanos = nowNanos - job.sinceNanos;
        doneCost += job.cost;
        weightedNanos += (double) nanos * job.cost;
        if (job.lightLoad > 0) {
            // This is a light call, and lightLoad is the cost that was running at its start. Its
            // duration gives a range for the base; take the value nearest to the current base.
            long least = nanos - SLOW_SIZE_NANOS * job.lightLoad;
            long most = nanos - SIZE_NANOS * job.lightLoad;
            lightNanos += Math.max(0, Math.clamp(baseNanos, least, most));
            lightCalls++;
        }
        long elapsed = nowNanos - periodStartNanos;
        if (isProbing) {
            if (lightCalls > 0 || elapsed > PROBE_TARGETS_MAX * targetNanos()) {
                isProbing = false;
                baseMeasuredAtNanos = nowNanos;
                reviewBase(elapsed, nowNanos);
                beginPeriod(hasWaiters, nowNanos);
            }
        } else if (elapsed >= Math.max(REVIEW_NANOS_MIN, targetNanos())) {
            reviewBase(elapsed, nowNanos);
            reviewCost(elapsed);
            isProbing =
                    hasHeldBack
                            && targetNanos() > TARGET_NANOS_MIN
                            && nowNanos - baseMeasuredAtNanos
                                    > TARGETS_BETWEEN_PROBES * targetNanos();
            beginPeriod(hasWaiters, nowNanos);
        }
    }

    private boolean areOthersBusy(long elapsed) {
        return othersCost > elapsed / BUSY_OTHERS_NANOS;
    }

    private boolean isStarved(long elapsed) {
        return hasHeldBack && areOthersBusy(elapsed) && doneCost < othersCost / STARVED_RATIO;
    }

    /** Moves the base toward the average time of this period's light calls. */
    private void reviewBase(long elapsed, long nowNanos) {
        if (lightCalls > 0) {
            // A distant member that joins a busy cluster must learn its base all the same.
            boolean mayRise = !areOthersBusy(elapsed) || (!isBaseKnown && isStarved(elapsed));
            // A known base rises slowly, or each stall would raise the limit until the next probe.
            long highest = baseNanos + (!mayRise ? 0 : isBaseKnown ? baseNanos / 4 : baseNanos);
            isBaseKnown |= lightNanos / lightCalls <= highest;
            long lowest = Math.max(BASE_NANOS_MIN, baseNanos - baseNanos / 3);
            baseNanos = Math.clamp(lightNanos / lightCalls, lowest, highest);
            baseMeasuredAtNanos = nowNanos;
        }
    }

    /**
     * Lowers the limit if this period's jobs took longer than the target on average, unless this
     * member is starved. May raise it if they were quicker.
     */
    private void reviewCost(long elapsed) {
        // The target divided by the average duration: above 1 if the jobs were quicker than needed.
        double speedRatio = targetNanos() / (weightedNanos / doneCost);
        // The cost that finishes within one target time, at this period's throughput.
        double costPerTarget = (double) doneCost / elapsed * targetNanos();
        double next;
        if (speedRatio < 1 && isBaseKnown && isStarved(elapsed)) {
            // The delay is not due to these few calls, and fewer of them would not shorten it.
            next = cost * 1.25;
        } else if (speedRatio < 1) {
            // The throughput tells the right size even if the last change has had no effect yet.
            next = Math.clamp(costPerTarget, cost / 2.0, (double) cost);
        } else if (hasHeldBack) {
            // A limit that only bursts fill must not grow until a whole burst fits into it.
            double wider =
                    Math.clamp(2 * costPerTarget, (double) cost, cost * Math.min(2, speedRatio));
            // While the WriteThrottle pauses a flood, only the few calls that bypass the pause
            // finish. Their speed is no reason to raise a strict limit.
            next = isStrict && doneCost < cost / 2 ? cost : wider;
        } else {
            next = Math.max(costPerTarget, (double) Math.max(cost, Math.min(2 * cost, COST_FIRST)));
        }
        cost = Math.clamp((long) next, COST_MIN, COST_MAX);
    }

    /**
     * Doubles the limit if no period has ended for at least a second, which means that the running
     * jobs do not finish. Call this once a second while jobs wait.
     */
    void raiseIfStuck(long nowNanos) {
        if (nowNanos - periodStartNanos
                > Math.max(1_000_000_000, PROBE_TARGETS_MAX * targetNanos())) {
            isProbing = false;
            cost = Math.min(COST_MAX, 2 * Math.max(cost, COST_FIRST));
        }
    }

    private void beginPeriod(boolean hasWaiters, long nowNanos) {
        periodStartNanos = nowNanos;
        doneCost = 0;
        weightedNanos = 0;
        lightNanos = 0;
        lightCalls = 0;
        othersCost = 0;
        hasHeldBack = hasWaiters;
    }
}
