package dev.plinth.server.fair;

import java.util.Objects;
import java.util.function.DoubleSupplier;
import java.util.function.ObjLongConsumer;

/**
 * Makes a keyspace that floods a member pause after each round of writes, which is as many as the
 * concurrency limit lets run together.
 *
 * <p>That limit counts only the work that a call waits for, so a flood can fill the processors all
 * the same. The flushes and the slowest member then fall behind, their backlog fills the heap, and
 * its collections stop all keyspaces. So while others are in use, floods pause for up to half of
 * the time. The pauses shrink to nothing on a machine that has processors to spare.
 *
 * <p>Guarded by the scheduler's lock, except for {@link #readLoad}.
 */
final class WriteThrottle {
    /** Far below the time for which a write may wait. */
    private static final long NANOS_MAX = 250_000_000;

    /** A flood that nobody holds back must not starve this member. */
    private static final int OTHER_MEMBERS_MAX = 4;

    // Between these loads of the machine, the pauses stay as they are. Both are below a half,
    // because a flood that fills the machine leaves half of it idle once it pauses.
    private static final double LOAD_LOW = 0.25;
    private static final double LOAD_HIGH = 0.4;

    private static final int STEPS = 4;

    private final DoubleSupplier machineLoad;
    private final ObjLongConsumer<FlowState> alarm;

    /** The first flood gets the longest pauses. Later ones begin where the last one has ended. */
    private int step = STEPS;

    /** How many members like this one it would take to write what the others write. */
    private double otherMembers;

    // In this second.
    private long ownCost;
    private volatile boolean hasFlood;

    private boolean hadFlood;

    /**
     * @param alarm must lead to a call of {@link #ends} after so many nanoseconds
     */
    WriteThrottle(DoubleSupplier machineLoad, ObjLongConsumer<FlowState> alarm) {
        this.alarm = alarm;
        this.machineLoad = machineLoad;
    }

    /** Whether the last flood has left too few processors idle. */
    boolean isMachineBusy() {
        return step > 0;
    }

    /** Call this for each write that has run, while its state still counts it. */
    void wrote(
            FlowState keyspace,
            Job done,
            ConcurrencyLimit limit,
            ContentionDetector contention,
            long now) {
        ownCost += done.cost;
        if (contention.hasBacklogVictim()) {
            hasFlood = true;
        }
        boolean isHuge = done.cost >= Costs.LARGE && limit.isTooSmallFor(done.cost);
        boolean isBacklog = keyspace.waiting * done.cost >= Costs.LARGE;
        if (!contention.isShared() || !(isBacklog || isHuge)) {
            return;
        }
        hasFlood = true;
        if (!keyspace.isPausing) {
            keyspace.pauseBeginNanos = now;
            keyspace.pausedCost = keyspace.runningCost;
            long nanos = length(keyspace, now - done.sinceNanos);
            if (nanos > 0) {
                keyspace.isPausing = true;
                keyspace.pauseEndNanos = now + nanos;
                alarm.accept(keyspace, nanos);
            }
        } else if (done.sinceNanos - keyspace.pauseBeginNanos < 0) {
            // The pause counts from the end of the round. Calls that pass it do not extend it.
            long end = now + length(keyspace, now - done.sinceNanos);
            keyspace.pauseEndNanos += Math.max(0, end - keyspace.pauseEndNanos);
        }
    }

    /** All that flood, here and on other members, share the half. */
    private long length(FlowState keyspace, long tookNanos) {
        int flooding =
                Objects.requireNonNull(keyspace.parent).countWaitingBelow()
                        + (keyspace.waiting == 0 ? 1 : 0);
        double writers = flooding * (1 + otherMembers);
        // Any further time was distance, which keeps nothing busy.
        long busyNanos =
                Math.min(tookNanos, ConcurrencyLimit.SLOW_SIZE_NANOS * keyspace.pausedCost);
        return Math.min(NANOS_MAX, (long) (busyNanos * (2 * writers - 1) * step / STEPS));
    }

    /** Ends a pause, or sets the alarm again if it has been extended. */
    boolean ends(FlowState keyspace, long now) {
        keyspace.isPausing = keyspace.pauseEndNanos - now > 0;
        if (keyspace.isPausing) {
            alarm.accept(keyspace, keyspace.pauseEndNanos - now);
        }
        return !keyspace.isPausing;
    }

    /** Gets the argument for {@link #secondPassed}. It reads files, so do not hold the lock. */
    double readLoad() {
        return hasFlood ? machineLoad.getAsDouble() : Double.NaN;
    }

    /**
     * @param othersCost what the other members have written to all logs
     */
    void secondPassed(double load, long othersCost) {
        // The first reading also covers the time before the flood.
        if (hadFlood && load >= 0) {
            int change = load > LOAD_HIGH ? 2 : load < LOAD_LOW ? -1 : 0;
            step = Math.clamp(step + change, 0, STEPS);
        }
        otherMembers =
                ownCost == 0 ? 0 : Math.min(OTHER_MEMBERS_MAX, (double) othersCost / ownCost);
        ownCost = 0;
        hadFlood = hasFlood;
        hasFlood = false;
    }
}
