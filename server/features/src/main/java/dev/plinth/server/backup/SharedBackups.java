package dev.plinth.server.backup;

import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.Target;
import dev.plinth.server.boot.extension.MemberExtension;
import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.boot.extension.RunningMember;
import dev.plinth.server.shared.config.BackupConfig;
import dev.plinth.server.shared.observe.Metrics;
import dev.plinth.walio.io.Clock;
import java.security.SecureRandom;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * What the backups of a member's keyspaces share: the target's connections, threads and memory. It
 * exists from the first keyspace on. Any thread.
 */
final class SharedBackups implements AutoCloseable {

    private static final int COPIES_AT_ONCE = 8;
    private static final int NAMED_MAX = 100;

    /** An upload holds a few MiB for a moment, so a small heap allows fewer at a time. */
    private static final long HEAP_BYTES_PER_THREAD = 32 << 20;

    private static final long IDLE_SECONDS = 10;
    private static final long STOP_NANOS = TimeUnit.SECONDS.toNanos(4);

    private final Target target;
    private final Function<Target, Archive> archives;
    private final Schedule schedule;
    private final Clock clock;
    private final Backup.Shared shared;
    private final JournalPool journals;
    private final ThreadPoolExecutor uploads;
    private final ThreadPoolExecutor upkeep;
    private final ScheduledThreadPoolExecutor alarms;
    private final SecureRandom random = new SecureRandom();
    private final BackupLane watching;

    /** With the names of their keyspaces. */
    private final Map<KeyspaceBackup, String> running = new ConcurrentHashMap<>();

    /** Until then, a replica that stops does not wait for the target, since another has in vain. */
    private volatile long patientFromNanos;

    /**
     * @param metrics those of the main store
     */
    SharedBackups(
            BackupConfig settings,
            Target target,
            Function<Target, Archive> archives,
            Schedule.Pace pace,
            Clock clock,
            Metrics metrics) {
        this.target = target;
        this.archives = archives;
        this.schedule = Schedule.of(settings, pace.forKeyspace());
        this.clock = clock;
        this.shared = new Backup.Shared(archives.apply(target), new Semaphore(COPIES_AT_ONCE));
        this.journals = new JournalPool(settings.bufferBytes(), clock);
        this.patientFromNanos = clock.monotonicNanos();
        int threads = Math.clamp(Runtime.getRuntime().maxMemory() / HEAP_BYTES_PER_THREAD, 4, 32);
        this.uploads = pool("changes", threads);
        this.upkeep = pool("copies", Math.max(2, threads / 4));
        this.alarms = new ScheduledThreadPoolExecutor(1, threads("alarm"));
        alarms.setRemoveOnCancelPolicy(true);
        TargetWatch watch = new TargetWatch(target.within(Archive.KEYSPACES), clock);
        this.watching =
                new BackupLane(
                        upkeep,
                        this::after,
                        () -> {
                            watch.turn(Map.copyOf(running));
                            return pace.checkNanos();
                        });
        watching.wake();
        metrics.counter(
                "plinth_keyspace_backup_losses_total",
                "Times that this member found stored objects of a keyspace missing or unreadable.",
                watch::losses);
        metrics.gauge(
                "plinth_keyspace_backup_in_charge",
                "Keyspaces whose backup this member makes.",
                () ->
                        (double)
                                running.keySet().stream()
                                        .filter(each -> each.backup().context().member().leads())
                                        .count());
        metrics.gauges(
                "plinth_keyspace_backup_in_trouble",
                "1 for up to 100 keyspaces whose backup keeps failing, is a minute behind, or has nothing to restore.",
                "keyspace",
                this::inTrouble);
        metrics.gauge(
                "plinth_keyspace_backup_lag_seconds",
                "The highest plinth_backup_lag_seconds among the keyspaces that this member leads.",
                () -> progress().mapToDouble(Progress::lagSeconds).max().orElse(0));
        metrics.gauge(
                "plinth_keyspace_backup_failing",
                "Keyspaces whose backup keeps failing on this member. Its log names them.",
                () -> (double) progress().filter(each -> !each.problems.isEmpty()).count());
    }

    private Future<?> after(long nanos, Runnable task) {
        return alarms.schedule(task, nanos, TimeUnit.NANOSECONDS);
    }

    private Map<String, Double> inTrouble() {
        return running.entrySet().stream()
                .filter(each -> each.getKey().backup().context().progress().isInTrouble())
                .map(Map.Entry::getValue)
                .distinct()
                .sorted()
                .limit(NAMED_MAX)
                .collect(Collectors.toMap(name -> name, _ -> 1.0));
    }

    private Stream<Progress> progress() {
        return running.keySet().stream().map(each -> each.backup().context().progress());
    }

    private static ThreadFactory threads(String name) {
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
                        threads(name));
        pool.allowCoreThreadTimeOut(true);
        return pool;
    }

    /** The backup of one replica. */
    MemberExtension forKeyspace(String name) {
        return new Extension(name);
    }

    private final class Extension implements MemberExtension {
        private final String name;
        private final Target folder;
        private volatile @Nullable KeyspaceBackup own;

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
                            () -> archives.apply(folder),
                            schedule,
                            BackupExtension.record(replica, journal, random),
                            shared);
            KeyspaceBackup made =
                    new KeyspaceBackup(backup, uploads, upkeep, SharedBackups.this::after);
            journals.balance();
            journal.onEntry(() -> {
                journals.balance();
                made.applied();
            });
            replica.consensus().onStatus(made::leaderChanged);
            own = made;
        }

        @Override
        public void attach(RunningMember replica) {
            new BackupService(replica.services(), Objects.requireNonNull(own).backup())
                    .attach(replica);
        }

        @Override
        public void start(RunningMember replica) {
            KeyspaceBackup made = Objects.requireNonNull(own);
            running.put(made, name);
            replica.opened().parts().onClose("backup", () -> stop(made));
        }

        @Override
        public void announced() {
            Objects.requireNonNull(own).announced();
        }
    }

    private void stop(KeyspaceBackup backup) throws InterruptedException, ExecutionException {
        running.remove(backup);
        boolean isPatient = clock.monotonicNanos() - patientFromNanos >= 0;
        try {
            backup.stop().get(isPatient ? STOP_NANOS : 0, TimeUnit.NANOSECONDS);
        } catch (TimeoutException _) {
            if (isPatient) {
                patientFromNanos = clock.monotonicNanos() + 2 * STOP_NANOS;
            }
            backup.backup()
                    .context()
                    .log()
                    .warn("the target of the backup does not respond; stopping without it");
        } finally {
            backup.abandon();
        }
    }

    /** Close the replicas first. A thread that hangs in a call to the target is left behind. */
    @Override
    public void close() {
        var _ = watching.close();
        alarms.shutdownNow();
        uploads.shutdownNow();
        upkeep.shutdownNow();
        journals.close();
    }
}
