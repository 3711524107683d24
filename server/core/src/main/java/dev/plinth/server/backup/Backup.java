package dev.plinth.server.backup;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.Failures;
import dev.plinth.server.member.LocalMember;
import dev.plinth.server.observe.Log;
import dev.plinth.server.observe.Metrics;
import dev.plinth.walio.io.Clock;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;

/**
 * The two threads of a backup. One uploads changes, and the other makes full copies, so that a long
 * copy delays no change. Nothing else in the member ever waits for them, except its shutdown.
 */
public final class Backup implements AutoCloseable {
    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

    /** How long a shutdown waits for the last upload. */
    private static final Duration STOP_WAIT = Duration.ofSeconds(3);

    private final Supplier<Archive> archives;
    private final Uploader uploader;
    private final Copier copier;

    private final Log log;
    private final Thread changes = thread("backup-changes", this::uploadChanges);
    private final Thread copies = thread("backup-copies", this::makeCopies);
    private volatile boolean isStopping;

    /**
     * What a backup takes from its member.
     *
     * @param random must be safe for several threads
     */
    public record Member(
            LocalMember local,
            Supplier<Backend> backend,
            Clock clock,
            RandomGenerator random,
            Metrics metrics,
            Log log) {}

    /**
     * @param archives makes an archive for one thread
     */
    public Backup(Journal journal, Supplier<Archive> archives, Schedule schedule, Member of) {
        Leadership leadership = new MemberLeadership(of.local());
        BackupContext context =
                new BackupContext(
                        leadership,
                        schedule,
                        of.clock(),
                        of.random(),
                        new BackupMetrics(of.metrics(), leadership, of.clock()),
                        of.log());
        this.archives = archives;
        this.uploader = new Uploader(journal, archives.get(), context);
        this.copier = new Copier(of.backend(), journal, archives.get(), context);

        this.log = of.log();
    }

    private static Thread thread(String name, Runnable work) {
        return Thread.ofPlatform().name(name).daemon().unstarted(work);
    }

    /** Starts the threads. They wait for {@link #announced}. */
    public void start() {
        changes.start();
        copies.start();
    }

    /** Call this once the member has applied its own announcement. */
    public void announced() {
        uploader.announced();
        LockSupport.unpark(changes);
    }

    private void uploadChanges() {
        while (!isStopping) {
            if (!uploader.doWork()) {
                LockSupport.parkNanos(POLL_NANOS);
            }
        }
        uploader.finish();
    }

    private void makeCopies() {
        probe();
        while (!isStopping) {
            if (!copier.doWork(uploader.shift())) {
                LockSupport.parkNanos(POLL_NANOS);
            }
        }
    }

    /** Shows a mistake on a follower before it leads, and loads the classes that it needs then. */
    private void probe() {
        try {
            archives.get().histories();
        } catch (IOException | RuntimeException | LinkageError e) {
            log.warn("cannot read the target of the backup", "error", Failures.text(e));
        }
    }

    /**
     * A thread that hangs in a call to the target is left behind. It holds nothing of the member.
     */
    @Override
    public void close() {
        isStopping = true;
        LockSupport.unpark(changes);
        LockSupport.unpark(copies);
        try {
            if (!(changes.join(STOP_WAIT) && copies.join(STOP_WAIT))) {
                log.warn("the target of the backup does not respond; stopping without it");
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }
}
