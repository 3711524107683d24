package dev.plinth.server.backup;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.Chunk;
import dev.plinth.server.backup.archive.Copy;
import dev.plinth.server.backup.archive.Ids;
import dev.plinth.server.backup.archive.Moment;
import dev.plinth.walio.io.Clock;
import java.io.IOException;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Makes the full copies of the history that this member writes, one part in each step, and deletes
 * what has expired. After a failure it repeats only that part. One thread.
 */
final class Copier {
    /** How often to check that the copies are still there, and whether the next one is due. */
    private static final long CHECK_MILLIS = TimeUnit.MINUTES.toMillis(1);

    private static final long RETENTION_NANOS = TimeUnit.MINUTES.toNanos(10);

    /** A copy in progress. */
    private static final class Job {
        private final String id;
        private final Moment start;
        private final DatabaseScan scan;
        private int parts;

        /** A part that is read but not stored. */
        private @Nullable Chunk part;

        private @Nullable Moment ready;

        Job(String id, Moment start, DatabaseScan scan) {
            this.id = id;
            this.start = start;
            this.scan = scan;
        }
    }

    private final Supplier<Backend> backend;
    private final Journal journal;
    private final Archive archive;
    private final BackupContext context;
    private final Clock clock;
    private final Retries copying;
    private final Retries deleting;
    private final Retention retention;

    private @Nullable Shift shift;
    private @Nullable Job job;
    private long checkAtNanos;
    private long retainAtNanos;

    Copier(Supplier<Backend> backend, Journal journal, Archive archive, BackupContext context) {
        this.backend = backend;
        this.journal = journal;
        this.archive = archive;
        this.context = context;
        this.clock = context.clock();
        this.copying = context.retries("make a full copy");
        this.deleting = context.retries("delete expired objects");
        this.retention = new Retention(archive, context.schedule(), context.log());
    }

    /**
     * Does one step, if one is due. Returns whether it did.
     *
     * @param current null unless this member writes a history
     */
    boolean doWork(@Nullable Shift current) {
        if (!Objects.equals(current, shift)) {
            shift = current;
            job = null;
            checkAtNanos = clock.monotonicNanos();
            retainAtNanos = checkAtNanos;
        }
        if (current == null) {
            return false;
        }
        // Deleting also goes on while a copy fails, because that may be what makes room for it.
        return copying.attempt(() -> copy(current)) || deleting.attempt(() -> retain(current));
    }

    private boolean copy(Shift current) throws IOException {
        Job running = job;
        if (running == null) {
            return clock.monotonicNanos() - checkAtNanos >= 0 && check(current);
        }
        Moment ready = running.ready;
        return ready == null ? writePart(current, running) : complete(current, running, ready);
    }

    /** Starts a copy if one is due. */
    private boolean check(Shift current) throws IOException {
        List<Copy> copies = archive.copies(current.history);
        current.hasCopy = !copies.isEmpty();
        Backend database = backend.get();
        Journal.Place now = journal.end();
        if (now == null) {
            return false;
        }
        long waitMillis = 0;
        if (!copies.isEmpty()) {
            Moment newest = copies.getLast().ready();
            context.metrics().lastCopy.set(TimeUnit.MILLISECONDS.toSeconds(newest.millis()));
            long interval = context.schedule().copyIntervalMillis();
            boolean isChanged = newest.index() < now.moment().index();
            waitMillis = isChanged ? newest.millis() + interval - clock.wallMillis() : interval;
        }
        if (waitMillis > 0) {
            checkAtNanos =
                    clock.monotonicNanos()
                            + TimeUnit.MILLISECONDS.toNanos(Math.min(waitMillis, CHECK_MILLIS));
        } else {
            Moment start = now.moment();
            job =
                    new Job(
                            Ids.make(clock.wallMillis(), context.random()),
                            start,
                            new DatabaseScan(
                                    database, start.revision(), context.schedule().objectBytes()));
        }
        return true;
    }

    private boolean writePart(Shift current, Job running) throws IOException {
        Chunk part = running.part;
        if (part == null) {
            // A scan that has failed halfway cannot go on.
            job = null;
            part = running.scan.nextPart();
            running.part = part;
            job = running;
        }
        write(Copy.partName(current.history, running.id, running.parts), part);
        running.part = null;
        running.parts++;
        if (running.scan.isDone()) {
            Journal.Place now = journal.end();
            if (now == null) {
                job = null;
            } else {
                running.ready = now.moment();
            }
        }
        return true;
    }

    private boolean complete(Shift current, Job running, Moment ready) throws IOException {
        if (current.uploaded.moment().index() < ready.index()) {
            current.isAwaited = true;
            return false;
        }
        List<Archive.Part> stored = archive.parts(current.history);
        if (stored.stream().filter(part -> part.copy().equals(running.id)).count()
                < running.parts) {
            job = null;
            throw new IOException("parts of the copy " + running.id + " have disappeared");
        }
        Copy copy = new Copy(current.history, running.start, ready, running.id, running.parts);
        write(copy.name(), new Chunk(new byte[0], 0));
        current.hasCopy = true;
        job = null;
        retainAtNanos = clock.monotonicNanos();
        context.log()
                .info(
                        "finished a full copy for the backup",
                        "history",
                        current.history,
                        "revision",
                        ready.revision(),
                        "parts",
                        running.parts);
        return true;
    }

    private void write(String name, Chunk content) throws IOException {
        int stored = archive.write(name, content);
        context.metrics().writtenBytes.add(stored);
    }

    private boolean retain(Shift current) throws IOException {
        if (clock.monotonicNanos() - retainAtNanos < 0) {
            return false;
        }
        retention.run(current.history, job == null ? "" : job.id, clock.wallMillis());
        retainAtNanos = clock.monotonicNanos() + RETENTION_NANOS;
        return true;
    }
}
