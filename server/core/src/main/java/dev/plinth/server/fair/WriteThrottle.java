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
    private static final long PAUSE_NANOS_MAX = 250_000_000;

    /**
     * Limits {@link #othersToOwnRatio}, so that an unthrottled flood on other members does not
     * starve this one.
     */
    private static final int OTHERS_RATIO_MAX = 4;

    // Between these loads of the machine, the pauses stay as they are. Both are below a half,
    // because a flood that fills the machine leaves half of it idle once it pauses.
    private static final double LOAD_LOW = 0.25;
    private static final double LOAD_HIGH = 0.4;

    private static final int PAUSE_LEVEL_MAX = 4;

    private final DoubleSupplier machineLoad;
    private final ObjLongConsumer<FlowState> timer;

    /**
     * Scales the pauses, from 0 for none to {@link #PAUSE_LEVEL_MAX} for their full length. The
     * first flood gets the longest pauses. A later flood begins at the level at which the previous
     * one ended.
     */
    private int pauseLevel = PAUSE_LEVEL_MAX;

    /**
     * What the other members have written in the last second, divided by what this member has
     * written.
     */
    private double othersToOwnRatio;

    // What this member has written in the current second, and whether there was a flood in it.
    private long ownCost;
    private volatile boolean hasFlood;

    /** Whether there was a flood in the previous second. */
    private boolean hadFlood;

    /**
     * Creates a throttle.
     *
     * @param timer takes a keyspace and a delay in nanoseconds, after which it must cause a call of
     *     {@link #tryEndPause}
     */
    WriteThrottle(DoubleSupplier machineLoad, ObjLongConsumer<FlowState> timer) {
        this.timer = timer;
        this.machineLoad = machineLoad;
    }

    /** Whether the last flood has left too few processors idle. */
    boolean isMachineBusy() {
        return pauseLevel > 0;
    }

    /**
     * Begins or extends a keyspace's pause if it floods. Call this for each finished write, before
     * the write is subtracted from the keyspace's running cost.
     */
    void pauseIfFlooding(
            FlowState keyspace,
            Job finishedWrite,
            ConcurrencyLimit limit,
            ContentionDetector contention,
            long now) {
        ownCost += finishedWrite.cost;
        if (contention.hasBacklogVictim()) {
            // Large writes delay another client. That alone causes no pause, but isMachineBusy()
            // needs the load to be measured.
            hasFlood = true;
        }
        boolean isOversizedWrite =
                finishedWrite.cost >= Costs.LARGE && limit.isTooSmallFor(finishedWrite.cost);
        boolean hasLargeBacklog = keyspace.waiting * finishedWrite.cost >= Costs.LARGE;
        if (!contention.areSeveralKeyspacesActive() || !(hasLargeBacklog || isOversizedWrite)) {
            return;
        }
        hasFlood = true;
        if (!keyspace.isPaused) {
            keyspace.pauseBeginNanos = now;
            keyspace.runningCostAtPause = keyspace.runningCost;
            long nanos = pauseNanos(keyspace, now - finishedWrite.sinceNanos);
            if (nanos > 0) {
                keyspace.isPaused = true;
                keyspace.pauseEndNanos = now + nanos;
                timer.accept(keyspace, nanos);
            }
        } else if (finishedWrite.sinceNanos - keyspace.pauseBeginNanos < 0) {
            // The pause counts from the end of the round. Writes that have started during the pause
            // do not extend it.
            long end = now + pauseNanos(keyspace, now - finishedWrite.sinceNanos);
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
                Objects.requireNonNull(keyspace.parent).countWaitingChildren()
                        + (keyspace.waiting == 0 ? 1 : 0);
        double writers = flooding * (1 + othersToOwnRatio);
        // Count only as much time as writes of this cost can need. The rest was spent waiting for
        // other members, which keeps no processor busy.
        long busyNanos =
                Math.min(
                        tookNanos,
                        ConcurrencyLimit.NANOS_PER_COST_MAX * keyspace.runningCostAtPause);
        // Each of n writers may be busy for 1/(2n) of the time, so it pauses 2n - 1 times as long
        // as it was busy.
        return Math.min(
                PAUSE_NANOS_MAX,
                (long) (busyNanos * (2 * writers - 1) * pauseLevel / PAUSE_LEVEL_MAX));
    }

    /**
     * Ends a pause and returns true, or sets the timer again and returns false if the pause has
     * been extended.
     */
    boolean tryEndPause(FlowState keyspace, long now) {
        keyspace.isPaused = keyspace.pauseEndNanos - now > 0;
        if (keyspace.isPaused) {
            timer.accept(keyspace, keyspace.pauseEndNanos - now);
        }
        return !keyspace.isPaused;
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
            pauseLevel = Math.clamp(pauseLevel + change, 0, PAUSE_LEVEL_MAX);
        }
        othersToOwnRatio =
                ownCost == 0 ? 0 : Math.min(OTHERS_RATIO_MAX, (double) othersCost / ownCost);
        ownCost = 0;
        hadFlood = hasFlood;
        hasFlood = false;
    }
}
