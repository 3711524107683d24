package dev.plinth.server.sim.backup;

import static dev.plinth.server.sim.SimulationOptions.MILLI;
import static dev.plinth.server.sim.SimulationOptions.SECOND;

import dev.plinth.server.backup.BackupSchedule;
import dev.plinth.server.backup.MemberLeadership;
import dev.plinth.server.backup.SharedBackups;
import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.Target;
import dev.plinth.server.boot.extension.MemberExtension;
import dev.plinth.server.config.BackupConfig;
import dev.plinth.server.observability.ExpositionFormat;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.sim.SimulatedMember;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import java.util.random.RandomGenerator;

/** The backups of the keyspaces in one process. Their steps are events of that process. */
public final class KeyspaceBackups implements SharedBackups.Threads {
    /** Stands for a server's minute. A backup then quiesces for 108 s. */
    private static final long BEAT_NANOS = 300 * MILLI;

    /** A check is fresh for ten beats. Then each keyspace waits for its turn, and may pause. */
    private static final long NOTICE_NANOS = 18 * BEAT_NANOS + SECOND;

    private static final long STEP_NANOS_MAX = 10 * MILLI;
    private static final long BUFFER_BYTES = 8 << 20;

    /** Runs a task in the process, unless that has ended by then. */
    public interface Events {
        void after(long nanos, Runnable task);
    }

    private final SimulatedMember machine;
    private final Events process;
    private final RandomGenerator random;
    private final Metrics metrics = new Metrics();
    private final Queue<Runnable> steps = new ArrayDeque<>();
    private final SharedBackups shared;

    /** How much longer it must work undisturbed before it has surely noticed a loss. */
    private long graceNanos;

    /**
     * @param main that of the main store, whose flags apply here too
     */
    KeyspaceBackups(
            SimulatedMember machine,
            Events process,
            SimulatedTarget target,
            Function<Target, Archive> archives,
            BackupSchedule main,
            RandomGenerator random) {
        this.machine = machine;
        this.process = process;
        this.random = random;
        Target view = target.view(() -> graceNanos = graceNanos > 0 ? NOTICE_NANOS : 0);
        shared =
                new SharedBackups(
                        new MemberLeadership(machine.opened()),
                        new BackupConfig(
                                "simulated",
                                null,
                                BUFFER_BYTES,
                                main.intervalNanos(),
                                main.copyIntervalMillis() * MILLI,
                                main.retentionMillis() * MILLI,
                                main.retainedCopies()),
                        new TargetFolder(view, ""),
                        archives,
                        new BackupSchedule.Pace(
                                BEAT_NANOS,
                                BEAT_NANOS,
                                main.pace().checksEachUpload(),
                                main.pace().deltasPerMerge()),
                        machine.clock(),
                        metrics,
                        this,
                        random);
        machine.opened().parts().onClose("backups of keyspaces", shared);
    }

    /** The backup of one replica. */
    public MemberExtension forKeyspace(String name) {
        return shared.forKeyspace(name);
    }

    /** What these backups add to the member's metrics, which the alerts and the doctor read. */
    public String metricsPage() {
        return ExpositionFormat.PROMETHEUS.write(metrics);
    }

    /** Whether the target has lost objects so recently that a backup need not know yet. */
    public boolean mayHaveMissedLoss() {
        return graceNanos > 0;
    }

    void allowForLoss() {
        if (graceNanos == 0) {
            process.after(BEAT_NANOS, this::countDown);
        }
        graceNanos = NOTICE_NANOS;
    }

    /** This goes by events, so that a pause of the process does not count. */
    private void countDown() {
        graceNanos = Math.max(0, graceNanos - BEAT_NANOS);
        if (graceNanos > 0) {
            process.after(BEAT_NANOS, this::countDown);
        }
    }

    @Override
    public Executor uploads() {
        return this::execute;
    }

    @Override
    public Executor maintenance() {
        return this::execute;
    }

    private void execute(Runnable step) {
        steps.add(step);
        process.after(
                random.nextLong(STEP_NANOS_MAX),
                () -> {
                    if (steps.remove(step)) {
                        step.run();
                    }
                });
    }

    @Override
    public Future<?> schedule(long nanos, Runnable task) {
        CompletableFuture<Void> alarm = new CompletableFuture<>();
        process.after(
                machine.clock().toReal(nanos),
                () -> {
                    if (!alarm.isCancelled()) {
                        task.run();
                    }
                });
        return alarm;
    }

    /** A process that has crashed closes its parts too, but must not upload anything. */
    @Override
    public void await(Future<?> result, long nanos) throws TimeoutException {
        for (int due = steps.size(); due > 0 && machine.isUp() && !result.isDone(); due--) {
            steps.remove().run();
        }
        if (!result.isDone()) {
            throw new TimeoutException();
        }
    }

    @Override
    public void close() {
        steps.clear();
    }
}
