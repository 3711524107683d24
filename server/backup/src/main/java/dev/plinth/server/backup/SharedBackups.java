package dev.plinth.server.backup;

import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.Target;
import dev.plinth.server.boot.extension.MemberExtension;
import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.boot.extension.RunningMember;
import dev.plinth.server.config.BackupConfig;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.state.cluster.HistoryId;
import dev.plinth.walio.io.Clock;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * What the backups of a member's keyspaces share: threads, memory, and the connections to the
 * <em>target</em>, the directory or bucket that stores them. It is created with the first keyspace.
 * Any thread.
 */
public final class SharedBackups implements AutoCloseable {

    /**
     * Runs the steps of the backups. A server uses thread pools, and the simulator uses simulated
     * events.
     */
    public interface Threads extends AutoCloseable {
        Executor uploads();

        Executor maintenance();

        /** Runs a short task later. */
        Future<?> schedule(long nanos, Runnable task);

        /** Waits until the backup's steps have completed {@code result}. */
        void await(Future<?> result, long nanos)
                throws InterruptedException, ExecutionException, TimeoutException;

        @Override
        void close();
    }

    private static final int COPIES_AT_ONCE = 8;

    /** The maximum number of series of {@code plinth_keyspace_backup_in_trouble}. */
    private static final int TROUBLED_KEYSPACES_MAX = 100;

    private static final long MAIN_ID_POLL_NANOS = TimeUnit.SECONDS.toNanos(1);
    private volatile long stopWaitNanos = BackupExtension.STOP_WAIT.toNanos();

    private final Target target;
    private final Function<Target, Archive> archiveFactory;
    private final BackupSchedule schedule;
    private final Clock clock;
    private final Backup.Shared shared;
    private final JournalPool journals;
    private final Threads threads;
    private final RandomGenerator random;
    private final BackupStepRunner monitorRunner;
    private final BackupStepRunner mainIdRunner;

    /**
     * The main store's history ID; empty while it has none. It is kept here, because reading it
     * waits for the main store's apply loop.
     */
    private volatile String mainId = "";

    /**
     * The running backups, with the names of their keyspaces. The map keeps its order, so that a
     * simulation is repeatable.
     */
    private final Map<KeyspaceBackup, String> running =
            Collections.synchronizedMap(new LinkedHashMap<>());

    /**
     * Until this time, a stopping replica does not wait for its backup to finish, because another
     * replica has just timed out waiting for the target.
     */
    private volatile long skipStopWaitUntilNanos;

    /**
     * @param metrics the main store's metrics
     */
    SharedBackups(
            BackupLeadership main,
            BackupConfig settings,
            Target target,
            Function<Target, Archive> archiveFactory,
            BackupSchedule.Pace pace,
            Clock clock,
            Metrics metrics) {
        this(
                main,
                settings,
                target,
                archiveFactory,
                pace,
                clock,
                metrics,
                new Pools(),
                new SecureRandom());
    }

    /**
     * @param main the main store's member
     * @param threads are closed when this object is closed
     * @param random must be safe for these threads
     */
    public SharedBackups(
            BackupLeadership main,
            BackupConfig settings,
            Target target,
            Function<Target, Archive> archiveFactory,
            BackupSchedule.Pace pace,
            Clock clock,
            Metrics metrics,
            Threads threads,
            RandomGenerator random) {
        this.target = target;
        this.archiveFactory = archiveFactory;
        this.schedule = BackupSchedule.of(settings, pace.forKeyspace());
        this.clock = clock;
        this.shared =
                new Backup.Shared(
                        main,
                        () -> mainId,
                        archiveFactory.apply(target),
                        new Semaphore(COPIES_AT_ONCE));
        this.journals = new JournalPool(settings.bufferBytes(), clock);
        this.skipStopWaitUntilNanos = clock.monotonicNanos();
        this.threads = threads;
        this.random = random;
        TargetMonitor monitor = new TargetMonitor(target.within(Archive.KEYSPACES), pace, clock);
        this.monitorRunner =
                new BackupStepRunner(
                        threads.maintenance(),
                        threads::schedule,
                        () -> {
                            monitor.poll(copyOfRunning());
                            return pace.checkIntervalNanos();
                        });
        monitorRunner.wake();
        this.mainIdRunner =
                new BackupStepRunner(
                        threads.maintenance(), threads::schedule, () -> readMainId(main));
        mainIdRunner.wake();
        metrics.gauges(
                "plinth_keyspace_backup_other_histories",
                "The sum of plinth_backup_other_histories over the keyspaces that this member leads.",
                "relation",
                () ->
                        BackupMetrics.byRelation(relation ->
                                progress().mapToLong(each -> each.countOthers(relation)).sum()));
        metrics.counter(
                "plinth_keyspace_backup_losses_total",
                "Times that this member found stored objects of a keyspace missing or unreadable.",
                monitor::losses);
        metrics.gauge(
                "plinth_keyspace_backup_in_charge",
                "Keyspaces whose backup this member makes.",
                () ->
                        (double)
                                copyOfRunning().keySet().stream()
                                        .filter(each ->
                                                each.backup().context().leadership().leads())
                                        .count());
        metrics.gauges(
                "plinth_keyspace_backup_in_trouble",
                "1 for up to 100 keyspaces whose backup keeps failing, is a minute behind, or has nothing to restore.",
                "keyspace",
                this::inTrouble);
        metrics.gauge(
                "plinth_keyspace_backup_lag_seconds",
                "The highest plinth_backup_lag_seconds among the keyspaces that this member leads.",
                () -> progress().mapToDouble(BackupProgress::lagSeconds).max().orElse(0));
        metrics.gauge(
                "plinth_keyspace_backup_failing",
                "Keyspaces whose backup keeps failing on this member. Its log names them.",
                () -> (double) progress().filter(each -> !each.problems.isEmpty()).count());
    }

    /** Passes on a change of the main store's ID. Returns the nanoseconds until the next call. */
    private long readMainId(BackupLeadership main) {
        HistoryId stored;
        try {
            stored = main.historyId();
        } catch (DatabaseException _) {
            // The main store reports its own damage. The ID is readable again after its repair.
            return MAIN_ID_POLL_NANOS;
        }
        String id = stored == null ? "" : stored.id();
        if (!id.equals(mainId)) {
            mainId = id;
            copyOfRunning().keySet().forEach(KeyspaceBackup::leaderChanged);
        }
        return MAIN_ID_POLL_NANOS;
    }

    private Map<KeyspaceBackup, String> copyOfRunning() {
        synchronized (running) {
            return new LinkedHashMap<>(running);
        }
    }

    private Map<String, Double> inTrouble() {
        return copyOfRunning().entrySet().stream()
                .filter(each -> each.getKey().backup().context().progress().isInTrouble())
                .map(Map.Entry::getValue)
                .distinct()
                .sorted()
                .limit(TROUBLED_KEYSPACES_MAX)
                .collect(Collectors.toMap(name -> name, _ -> 1.0));
    }

    private Stream<BackupProgress> progress() {
        return copyOfRunning().keySet().stream().map(each -> each.backup().context().progress());
    }

    /** Returns the extension that backs up this member's replica of a keyspace. */
    public MemberExtension forKeyspace(String name) {
        return new Extension(name);
    }

    private final class Extension implements MemberExtension {
        private final String name;
        private final Target folder;
        private volatile @Nullable KeyspaceBackup keyspaceBackup;

        Extension(String name) {
            this.name = name;
            this.folder = target.within(Archive.KEYSPACES + "/" + name);
        }

        @Override
        public void opened(OpenedMember replica) {
            Journal journal = journals.add(replica.backend(), replica.store());
            replica.parts().onClose("backup's journal", () -> journals.remove(journal));
            Backup backup =
                    new Backup(
                            journal,
                            () -> archiveFactory.apply(folder),
                            schedule,
                            BackupExtension.startRecording(replica, journal, random),
                            shared);
            KeyspaceBackup runner =
                    new KeyspaceBackup(
                            backup, threads.uploads(), threads.maintenance(), threads::schedule);
            // The journals share one budget, which loading this one may have exceeded.
            journals.enforceBudget();
            journal.onEntry(() -> {
                journals.enforceBudget();
                runner.onEntryApplied();
            });
            replica.consensus().onStatus(runner::leaderChanged);
            keyspaceBackup = runner;
        }

        @Override
        public void attach(RunningMember replica) {
            new BackupService(replica.services(), Objects.requireNonNull(keyspaceBackup).backup())
                    .attach(replica);
        }

        @Override
        public void start(RunningMember replica) {
            KeyspaceBackup runner = Objects.requireNonNull(keyspaceBackup);
            running.put(runner, name);
            replica.opened().parts().onClose("backup", () -> stop(runner));
        }

        @Override
        public void announced() {
            Objects.requireNonNull(keyspaceBackup).announced();
        }
    }

    /** Sets how long a stopping replica waits for its last upload. */
    void limitStopWait(Duration wait) {
        stopWaitNanos = wait.toNanos();
    }

    private void stop(KeyspaceBackup backup) throws InterruptedException, ExecutionException {
        running.remove(backup);
        boolean shouldWait = clock.monotonicNanos() - skipStopWaitUntilNanos >= 0;
        try {
            threads.await(backup.stop(), shouldWait ? stopWaitNanos : 0);
        } catch (TimeoutException _) {
            if (shouldWait) {
                skipStopWaitUntilNanos =
                        clock.monotonicNanos() + 2 * BackupExtension.STOP_WAIT.toNanos();
            }
            backup.backup()
                    .context()
                    .log()
                    .warn("the target of the backup does not respond; stopping without it");
        } finally {
            backup.abandon();
        }
    }

    /**
     * Stops the threads and frees the journals. Close the replicas first. A thread that hangs in a
     * call to the target is left behind.
     */
    @Override
    public void close() {
        var _ = monitorRunner.close();
        var _ = mainIdRunner.close();
        threads.close();
        journals.close();
    }

    private static final class Pools implements Threads {
        /** An upload holds a few MiB for a moment, so a small heap allows fewer at a time. */
        private static final long HEAP_BYTES_PER_THREAD = 32 << 20;

        private static final long IDLE_SECONDS = 10;

        private final ThreadPoolExecutor uploads;
        private final ThreadPoolExecutor maintenance;
        private final ScheduledThreadPoolExecutor timers;

        Pools() {
            int size = Math.clamp(Runtime.getRuntime().maxMemory() / HEAP_BYTES_PER_THREAD, 4, 32);
            uploads = pool("changes", size);
            maintenance = pool("copies", Math.max(2, size / 4));
            timers = new ScheduledThreadPoolExecutor(1, named("alarm"));
            timers.setRemoveOnCancelPolicy(true);
        }

        private static ThreadFactory named(String name) {
            return Thread.ofPlatform().daemon().name("shared-backup-" + name + "-", 0).factory();
        }

        private static ThreadPoolExecutor pool(String name, int size) {
            ThreadPoolExecutor pool =
                    new ThreadPoolExecutor(
                            size,
                            size,
                            IDLE_SECONDS,
                            TimeUnit.SECONDS,
                            new LinkedBlockingQueue<>(),
                            named(name));
            pool.allowCoreThreadTimeOut(true);
            return pool;
        }

        @Override
        public Executor uploads() {
            return uploads;
        }

        @Override
        public Executor maintenance() {
            return maintenance;
        }

        @Override
        public Future<?> schedule(long nanos, Runnable task) {
            return timers.schedule(task, nanos, TimeUnit.NANOSECONDS);
        }

        @Override
        public void await(Future<?> result, long nanos)
                throws InterruptedException, ExecutionException, TimeoutException {
            var _ = result.get(nanos, TimeUnit.NANOSECONDS);
        }

        @Override
        public void close() {
            timers.shutdownNow();
            uploads.shutdownNow();
            maintenance.shutdownNow();
        }
    }
}
