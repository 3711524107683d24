package dev.plinth.walio.io.sim;

import dev.plinth.walio.io.Errno;
import dev.plinth.walio.io.PosixException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntUnaryOperator;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Controls the faults of a {@link SimulatedDisk}. A rule starts counting calls when it is created,
 * and applies once. Any thread.
 */
public final class DiskFaults {
    private static final long NEVER = Long.MAX_VALUE;

    private static final class Rule {
        final CallKind kind;
        final Predicate<Path> paths;
        final @Nullable Errno error;
        final @Nullable Runnable action;
        int callsLeft;

        Rule(
                CallKind kind,
                Predicate<Path> paths,
                int nth,
                @Nullable Errno error,
                @Nullable Runnable action) {
            this.kind = kind;
            this.paths = paths;
            this.error = error;
            this.action = action;
            this.callsLeft = nth;
        }
    }

    private final List<Rule> rules = new ArrayList<>();
    private long callsUntilPowerLoss = NEVER;
    private long changingCalls;
    private boolean powerLost;
    private boolean directRefused;
    private int directAlignment = Content.SECTOR;
    private boolean directAlignmentTold = true;
    private boolean durableWriteRefused;
    private boolean allocateRefused;
    private boolean writesZeroes;
    private long capacityBytes = Long.MAX_VALUE;
    private IntUnaryOperator failedSyncRule = versions -> 0;

    DiskFaults() {}

    /** Makes the nth call of a kind fail (1 = the next one). */
    public void fail(CallKind kind, int nth, Errno error) {
        fail(kind, path -> true, nth, error);
    }

    /** Makes the nth call of a kind on certain paths fail. */
    public synchronized void fail(CallKind kind, Predicate<Path> paths, int nth, Errno error) {
        rules.add(new Rule(kind, paths, nth, error, null));
    }

    /**
     * Runs an action just before the nth call of a kind takes effect, without holding the disk's
     * locks. A test can use this to stall a sync or to advance a simulated clock.
     */
    public void stall(CallKind kind, int nth, Runnable action) {
        stall(kind, path -> true, nth, action);
    }

    /** Runs an action just before the nth call of a kind on certain paths takes effect. */
    public synchronized void stall(CallKind kind, Predicate<Path> paths, int nth, Runnable action) {
        rules.add(new Rule(kind, paths, nth, null, action));
    }

    /**
     * Loses power during the nth modifying call (0 = the next one), which then throws {@link
     * PowerLossException}. The data being written may or may not be on the disk.
     */
    public synchronized void losePowerAtCall(long nth) {
        callsUntilPowerLoss = nth;
    }

    /** Loses power immediately. */
    public synchronized void losePower() {
        powerLost = true;
    }

    /** Cancels all planned faults. */
    public synchronized void forgetPlans() {
        rules.clear();
        callsUntilPowerLoss = NEVER;
    }

    /** Makes opening with O_DIRECT fail with EINVAL, as on file systems that do not support it. */
    public synchronized void refuseDirect() {
        directRefused = true;
    }

    /**
     * Sets the required alignment of direct reads and writes; others fail with EINVAL.
     *
     * @param isTold whether {@code statx} reports it, as on newer kernels
     */
    public synchronized void directAlignment(int bytes, boolean isTold) {
        directAlignment = bytes;
        directAlignmentTold = isTold;
    }

    /** Makes {@code pwriteDsync} fail with EOPNOTSUPP, as on kernels without RWF_DSYNC. */
    public synchronized void refuseDurableWrite() {
        durableWriteRefused = true;
    }

    /** Makes {@code fallocate} fail with EOPNOTSUPP. */
    public synchronized void refuseAllocate() {
        allocateRefused = true;
    }

    /** The device can zero a range itself. */
    public synchronized void offerWriteZeroes() {
        writesZeroes = true;
    }

    /**
     * Decides what reaches the device when a sync fails; by default, nothing. The rest is lost in
     * the next power loss. Until then every process, even a restarted one, still reads it from the
     * page cache, and later syncs succeed because the kernel considers the pages clean.
     *
     * @param rule receives the number of versions of a sector (0 = the durable one) and returns the
     *     one that the device has; {@code random::nextInt} picks any
     */
    public synchronized void afterFailedSync(IntUnaryOperator rule) {
        failedSyncRule = rule;
    }

    /** Limits the total size of all files; writes beyond it fail with ENOSPC. */
    public synchronized void capacity(long bytes) {
        capacityBytes = bytes;
    }

    /** Number of modifying calls so far. Use it as the range for a random power loss. */
    public synchronized long changingCalls() {
        return changingCalls;
    }

    synchronized boolean isDirectRefused() {
        return directRefused;
    }

    synchronized int directAlignment() {
        return directAlignment;
    }

    /** The alignment that {@code statx} reports. */
    synchronized int toldDirectAlignment() {
        if (!directAlignmentTold) {
            return -1;
        }
        return directRefused ? 0 : directAlignment;
    }

    synchronized boolean isDurableWriteRefused() {
        return durableWriteRefused;
    }

    synchronized boolean writesZeroes() {
        return writesZeroes;
    }

    synchronized boolean isAllocateRefused() {
        return allocateRefused;
    }

    synchronized IntUnaryOperator failedSyncRule() {
        return failedSyncRule;
    }

    synchronized long capacityBytes() {
        return capacityBytes;
    }

    synchronized void requirePower() {
        if (powerLost) {
            throw new PowerLossException();
        }
    }

    /** Counts a call and applies the rules. */
    void onCall(CallKind kind, String name, Path path) throws PosixException {
        List<Runnable> actions = new ArrayList<>();
        Errno error = null;
        synchronized (this) {
            requirePower();
            for (int i = 0; i < rules.size(); i++) {
                Rule rule = rules.get(i);
                if (rule.kind == kind && rule.paths.test(path) && --rule.callsLeft == 0) {
                    rules.remove(i--);
                    if (rule.error != null) {
                        error = rule.error;
                    } else if (rule.action != null) {
                        actions.add(rule.action);
                    }
                }
            }
        }
        actions.forEach(Runnable::run);
        requirePower();
        if (error != null) {
            throw new PosixException(name, path, error.number(), "injected");
        }
    }

    /** Called after each change that is not durable yet: power may be lost here. */
    synchronized void onChange() {
        requirePower();
        changingCalls++;
        if (callsUntilPowerLoss != NEVER && callsUntilPowerLoss-- == 0) {
            powerLost = true;
            throw new PowerLossException();
        }
    }
}
