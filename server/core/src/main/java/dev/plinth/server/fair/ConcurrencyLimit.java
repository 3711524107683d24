package dev.plinth.server.fair;

/**
 * An adaptive limit for the total {@linkplain Costs cost} of the jobs that the {@link Scheduler}
 * lets run at a time on one {@link Resource}. A new call has to wait behind all running jobs. So
 * the limit is the cost that the resource completes within a <i>target</i> time. It is reviewed
 * after each period of at least 20 ms.
 *
 * <p>The target is three times the <i>base</i>, which is the time that a call takes with nothing
 * ahead of it. So a slow disk or distant members make the limit larger, and do not reduce the
 * throughput. The base is measured on <i>light</i> calls, which start on an almost idle resource. A
 * flood leaves no light calls, so if a brief slowdown had raised the base, it would stay too high.
 * The limit therefore drops to its minimum now and again, for one measurement. That is a
 * <i>probe</i>.
 *
 * <p>The base cannot be measured on large writes, because their size alone may explain their
 * duration. So the target is also at least one and a half times the duration of the quickest write.
 *
 * <p>A <i>strict</i> limit has a target of twice the base, however large the calls are. The
 * scheduler makes the limit for writes strict on a busy machine, where a second large write adds
 * much more delay than throughput. It does so in two cases. One is that several keyspaces are in
 * use. The other is that a client with few calls competes with a backlog of large writes, while the
 * log commits quickly ({@link QuickLogDetector}).
 *
 * <p>Not thread-safe.
 */
final class ConcurrencyLimit {
    static final long COST_MIN = 32 << 10;
    static final long TARGET_NANOS_MIN = 5_000_000;

    /**
     * The initial limit. While no job has to wait, a lower limit grows back to this value, so that
     * the next burst does not begin slowly.
     */
    private static final long COST_INITIAL = 512 << 10;

    private static final long COST_MAX = 1L << 32;
    private static final int TARGET_TO_BASE_RATIO = 3;
    private static final int STRICT_TARGET_TO_BASE_RATIO = 2;
    private static final long BASE_NANOS_MIN = TARGET_NANOS_MIN / TARGET_TO_BASE_RATIO;
    private static final long REVIEW_NANOS_MIN = 20_000_000;

    /**
     * A light call's duration is modeled as {@code base + nanosPerCost * runningCost}. This is the
     * lowest plausible value of {@code nanosPerCost}.
     */
    private static final long NANOS_PER_COST_MIN = 8;

    /**
     * The highest plausible value of {@code nanosPerCost}, which a slow machine may need. The base
     * changes only if a measured duration does not fit the model with any plausible value.
     */
    static final long NANOS_PER_COST_MAX = 32;

    /**
     * Other members count as busy if they write faster than one unit of cost per this many
     * nanoseconds. Their calls may then be the reason for a delay, so the base does not rise.
     * Otherwise, members would raise each other's bases without end.
     */
    private static final long BUSY_OTHERS_NANOS = 128;

    /**
     * This member counts as starved if its jobs have to wait while the other members write this
     * many times more than it does. So members with equal loads are never starved.
     */
    private static final int STARVED_RATIO = 8;

    // These two times are multiples of the target: the least time from a measurement of the base to
    // the next probe, and the time after which a probe gives up.
    private static final int TARGETS_BETWEEN_PROBES = 40;
    private static final int PROBE_TARGETS_MAX = 3;

    // A running write counts as lost after the longer of these two: a fixed time, and a multiple of
    // the target.
    private static final long LOST_NANOS_MIN = 500_000_000;
    private static final int LOST_TARGETS = 8;

    /**
     * This many calls may run at a time however large they are, unless the limit is strict. That
     * keeps all threads at work.
     */
    final int callsMin;

    boolean isStrict;

    private long costLimit = COST_INITIAL;
    private long baseNanos = BASE_NANOS_MIN;

    /**
     * The duration of the last write that had the resource to itself, or of a quicker one since.
     */
    private long quickestWriteNanos;

    private long baseMeasuredAtNanos;
    private boolean isProbing;

    /**
     * Whether the base has ever caught up with a measurement. It starts at its minimum, and rises
     * only in steps.
     */
    private boolean isBaseKnown;

    // The current period: when it began, and what was measured in it.
    private long periodStartNanos;
    private long doneCost;

    /** The sum of each finished job's duration times its cost. */
    private double weightedNanos;

    private long baseSamplesSumNanos;
    private int lightCalls;
    private long othersCost;
    private boolean hadWaitingJobs;

    ConcurrencyLimit(int callsMin, long nowNanos) {
        this.callsMin = callsMin;
        this.periodStartNanos = nowNanos;
        this.baseMeasuredAtNanos = nowNanos;
    }

    long allowedCost() {
        return isProbing ? COST_MIN : costLimit;
    }

    /** Whether another job may start, given the number and the total cost of the running jobs. */
    boolean hasRoom(int running, long runningCost) {
        return runningCost < allowedCost() || (!isStrict && running < callsMin);
    }

    /**
     * Whether a single call of this cost exceeds the limit, and so takes longer than the target.
     */
    boolean isTooSmallFor(long callCost) {
        return costLimit < callCost;
    }

    /** After how long a running write counts as lost, for example because its leader has died. */
    long lostAfterNanos() {
        return Math.max(LOST_NANOS_MIN, LOST_TARGETS * targetNanos());
    }

    private long targetNanos() {
        if (isStrict) {
            return STRICT_TARGET_TO_BASE_RATIO * baseNanos;
        }
        return Math.max(
                TARGET_TO_BASE_RATIO * baseNanos, quickestWriteNanos + quickestWriteNanos / 2);
    }

    /** Records that a job had to wait in this period. */
    void recordWaitingJob() {
        hadWaitingJobs = true;
    }

    /** Adds to the cost of what other members have written in this period. */
    void addOthersCost(long written) {
        othersCost += written;
    }

    /**
     * Updates the duration of the quickest write. Call this before {@link #recordFinishedJob} for a
     * write.
     *
     * @param endsAlone whether no other write is running now
     */
    void updateQuickestWrite(Job job, boolean endsAlone, long nowNanos) {
        long nanos = nowNanos - job.sinceNanos;
        // lightStartCost equals the job's own cost if nothing else ran when the job started.
        boolean wasAlone = endsAlone && job.lightStartCost == job.cost;
        if (wasAlone || quickestWriteNanos == 0 || nanos < quickestWriteNanos) {
            quickestWriteNanos = nanos;
        }
    }

    /**
     * Measures a job whose work is done. At the end of a period or a probe, this also adjusts the
     * base and the limit.
     */
    void recordFinishedJob(Job job, boolean hasWaiters, long nowNanos) {
        long nanos = nowNanos - job.sinceNanos;
        doneCost += job.cost;
        weightedNanos += (double) nanos * job.cost;
        if (job.lightStartCost > 0) {
            // This is a light call, and lightStartCost is the cost that was running at its start.
            // Its duration gives a range for the base; take the value nearest to the current base.
            long least = nanos - NANOS_PER_COST_MAX * job.lightStartCost;
            long most = nanos - NANOS_PER_COST_MIN * job.lightStartCost;
            baseSamplesSumNanos += Math.max(0, Math.clamp(baseNanos, least, most));
            lightCalls++;
        }
        long elapsed = nowNanos - periodStartNanos;
        if (isProbing) {
            if (lightCalls > 0 || elapsed > PROBE_TARGETS_MAX * targetNanos()) {
                isProbing = false;
                baseMeasuredAtNanos = nowNanos;
                adjustBase(elapsed, nowNanos);
                beginPeriod(hasWaiters, nowNanos);
            }
        } else if (elapsed >= Math.max(REVIEW_NANOS_MIN, targetNanos())) {
            adjustBase(elapsed, nowNanos);
            adjustLimit(elapsed);
            isProbing =
                    hadWaitingJobs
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
        return hadWaitingJobs && areOthersBusy(elapsed) && doneCost < othersCost / STARVED_RATIO;
    }

    /** Moves the base toward the average time of this period's light calls. */
    private void adjustBase(long elapsed, long nowNanos) {
        if (lightCalls > 0) {
            // While other members are busy, the base does not rise. The exception is a distant
            // member that joins a busy cluster: it must still learn its base.
            boolean mayRise = !areOthersBusy(elapsed) || (!isBaseKnown && isStarved(elapsed));
            // A known base rises slowly, or each stall would raise the limit until the next probe.
            long highest = baseNanos + (!mayRise ? 0 : isBaseKnown ? baseNanos / 4 : baseNanos);
            isBaseKnown |= baseSamplesSumNanos / lightCalls <= highest;
            long lowest = Math.max(BASE_NANOS_MIN, baseNanos - baseNanos / 3);
            baseNanos = Math.clamp(baseSamplesSumNanos / lightCalls, lowest, highest);
            baseMeasuredAtNanos = nowNanos;
        }
    }

    /**
     * Lowers the limit if this period's jobs took longer than the target on average, unless this
     * member is starved. May raise it if they were quicker.
     */
    private void adjustLimit(long elapsed) {
        // The target divided by the average duration: above 1 if the jobs were quicker than needed.
        double speedRatio = targetNanos() / (weightedNanos / doneCost);
        // The cost that finishes within one target time, at this period's throughput.
        double costPerTarget = (double) doneCost / elapsed * targetNanos();
        double next;
        if (speedRatio < 1 && isBaseKnown && isStarved(elapsed)) {
            // The other members' writes cause the delay, so a lower limit would not shorten it.
            // Raise the limit instead.
            next = costLimit * 1.25;
        } else if (speedRatio < 1) {
            // The throughput tells the right size even if the last change has had no effect yet.
            next = Math.clamp(costPerTarget, costLimit / 2.0, (double) costLimit);
        } else if (hadWaitingJobs) {
            // Grow to at most twice the cost that finishes within the target. Otherwise, short
            // bursts would raise the limit until a whole burst fits into it.
            double wider =
                    Math.clamp(
                            2 * costPerTarget,
                            (double) costLimit,
                            costLimit * Math.min(2, speedRatio));
            // While the WriteThrottle pauses a flood, only the few calls that bypass the pause
            // finish. Their speed is no reason to raise a strict limit.
            next = isStrict && doneCost < costLimit / 2 ? costLimit : wider;
        } else {
            // The jobs were quick and none waited: grow back toward the initial limit, or to what
            // the throughput allows.
            next =
                    Math.max(
                            costPerTarget,
                            (double) Math.max(costLimit, Math.min(2 * costLimit, COST_INITIAL)));
        }
        costLimit = Math.clamp((long) next, COST_MIN, COST_MAX);
    }

    /**
     * Doubles the limit if no period has ended for at least a second, which means that the running
     * jobs do not finish. Call this once a second while jobs wait.
     */
    void raiseIfStuck(long nowNanos) {
        if (nowNanos - periodStartNanos
                > Math.max(1_000_000_000, PROBE_TARGETS_MAX * targetNanos())) {
            isProbing = false;
            costLimit = Math.min(COST_MAX, 2 * Math.max(costLimit, COST_INITIAL));
        }
    }

    private void beginPeriod(boolean hasWaiters, long nowNanos) {
        periodStartNanos = nowNanos;
        doneCost = 0;
        weightedNanos = 0;
        baseSamplesSumNanos = 0;
        lightCalls = 0;
        othersCost = 0;
        hadWaitingJobs = hasWaiters;
    }
}
