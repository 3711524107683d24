package dev.plinth.server.fair;

import java.util.Objects;
import java.util.function.DoubleSupplier;
import java.util.function.ObjLongConsumer;

/**
 * Makes a keyspace that floods a member with writes pause after each round. A round is as many
 * writes as the {@link ConcurrencyLimit} lets run together.
 *
 * <p>That limit counts only the work that a call waits for, so a flood can still fill the
 * processors with background work. The flushes of the database and the slowest member then fall
 * behind, their backlog fills the heap, and garbage collections stop all keyspaces. So while other
 * keyspaces are in use, a flood pauses for up to half of the time. The pauses shrink to nothing on
 * a machine that has processors to spare.
 *
 * <p>Guarded by the scheduler's lock, except for {@link #readLoad}.
 */
final class WriteThrottle {
    /** The longest pause. It is far below the time for which a write may wait. */
    private static final long NANOS_MAX = 250_000_000;

    /**
     * Limits {@link #otherMembers}, so that an unthrottled flood on other members does not starve
     * this one.
     */
    private static final int OTHER_MEMBERS_MAX = 4;

    // Between these loads of the machine, the pauses stay as they are. Both are below a half,
    // because a flood that fills the machine leaves half of it idle once it pauses.
    private static final double LOAD_LOW = 0.25;
    private static final double LOAD_HIGH = 0.4;

    private static final int STEPS = 4;

    private final DoubleSupplier machineLoad;
    private final ObjLongConsumer<FlowState> alarm;

    /**
     * Scales the pauses, from 0 for none to {@link #STEPS} for their full length. The first flood
     * gets the longest pauses, and a later flood begins with the last one's value.
     */
    private int step = STEPS;

    /**
     * What the other members have written in the last second, divided by what this member has
     * written.
     */
    private double otherMembers;

    // What this member has written in the current second, and whether there was a flood in it.
    private long ownCost;
    private volatile boolean hasFlood;

    /** Whether there was a flood in the previous second. */
    private boolean hadFlood;

    /**
     * Creates a throttle.
     *
     * @param alarm takes a keyspace and a delay in nanoseconds, after which it must cause a call of
     *     {@link #ends}
     */
    WriteThrottle(DoubleSupplier machineLoad, ObjLongConsumer<FlowState> alarm) {
        this.alarm = alarm;
        this.machineLoad = machineLoad;
    }

    /** Whether the last flood has left too few processors idle. */
    boolean isMachineBusy() {
        return step > 0;
    }

    /**
     * Begins or extends a keyspace's pause if it floods. Call this for each write that has run,
     * while the keyspace's state still counts it.
     */
    void wrote(
            FlowState keyspace,
            Job done,
            ConcurrencyLimit limit,
            ContentionDetector contention,
            long now) {
        ownCost += done.cost;
        if (contention.hasBacklogVictim()) {
            // Large writes delay another client. That alone causes no pause, but isMachineBusy()
            // needs the load to be measured.
            hasFlood = true;
        }
        boolean isHuge = done.cost >= Costs.LARGE && limit.isTooSmallFor(done.cost);
        boolean isBacklog = keyspace.waiting * done.cost >= Costs.LARGE;
        // Pause only while several keyspaces are in use.
        if (!contention.isShared() || !(isBacklog || isHuge)) {
            return;
        }
        hasFlood = true;
        if (!keyspace.isPausing) {
            keyspace.pauseBeginNanos = now;
            keyspace.pausedCost = keyspace.runningCost;
            long nanos = pauseNanos(keyspace, now - done.sinceNanos);
            if (nanos > 0) {
                keyspace.isPausing = true;
                keyspace.pauseEndNanos = now + nanos;
                alarm.accept(keyspace, nanos);
            }
        } else if (done.sinceNanos - keyspace.pauseBeginNanos < 0) {
            // The pause counts from the end of the round. Writes that have started during the pause
            // do not extend it.
            long end = now + pauseNanos(keyspace, now - done.sinceNanos);
            keyspace.pauseEndNanos += Math.max(0, end - keyspace.pauseEndNanos);
        }
    }

    /**
     * The length of a pause after a round that took this long. At its full length, it ensures that
     * all flooding keyspaces, here and on other members, together write for half of the time.
     */
    private long pauseNanos(FlowState keyspace, long tookNanos) {
        // Count the keyspaces that have waiting writes, and this one in any case.
        int flooding =
                Objects.requireNonNull(keyspace.parent).countWaitingBelow()
                        + (keyspace.waiting == 0 ? 1 : 0);
        double writers = flooding * (1 + otherMembers);
        // Time beyond what the size explains was spent waiting for other members, which keeps no
        // processor busy.
        long busyNanos =
                Math.min(tookNanos, ConcurrencyLimit.SLOW_SIZE_NANOS * keyspace.pausedCost);
        return Math.min(NANOS_MAX, (long) (busyNanos * (2 * writers - 1) * step / STEPS));
    }

    /**
     * Ends a pause and returns true, or sets the alarm again and returns false if the pause has
     * been extended.
     */
    boolean ends(FlowState keyspace, long now) {
        keyspace.isPausing = keyspace.pauseEndNanos - now > 0;
        if (keyspace.isPausing) {
            alarm.accept(keyspace, keyspace.pauseEndNanos - now);
        }
        return !keyspace.isPausing;
    }

    /**
     * Reads the machine's load for {@link #secondPassed}; NaN unless there is a flood. It reads
     * files, so do not hold the lock.
     */
    double readLoad() {
        return hasFlood ? machineLoad.getAsDouble() : Double.NaN;
    }

    /**
     * Adapts the length of the pauses to the machine's load. Call this once a second.
     *
     * @param othersCost what the other members have written to all logs
     */
    void secondPassed(double load, long othersCost) {
        // Skip a flood's first reading, which also covers the time before the flood.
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
