package dev.plinth.server.backup;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.BackupHistory;
import dev.plinth.server.backup.archive.BadObjectException;
import dev.plinth.server.backup.archive.Chunk;
import dev.plinth.server.backup.archive.Copy;
import dev.plinth.server.backup.archive.CopyDraft;
import dev.plinth.server.backup.archive.Ids;
import dev.plinth.server.backup.archive.Moment;
import dev.plinth.server.backup.archive.SegmentListing;
import dev.plinth.server.backup.archive.ShareExceededException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Makes full copies of the database in the target, one part in each step. After a failure, it
 * repeats only that part. It also resumes a copy that an earlier leader has left unfinished. It
 * copies nothing while this member may have wrong keys. One thread uses it, for one {@link
 * WriterSession}.
 */
final class Copier {
    /**
     * A copy in progress. Its draft is the stored description from which another leader can resume
     * it.
     */
    private static final class Job {
        private final CopyDraft draft;
        private final DatabaseScan scan;

        /** Completes when the scan may begin. A resumed copy must first wait for compactions. */
        private final CompletableFuture<Void> prepared;

        private int parts;
        private boolean isDraftStored;

        /** A part that is read but not stored. */
        private @Nullable Chunk part;

        /** The moment after the last part was read; null until then. */
        private @Nullable Moment ready;

        Job(CopyDraft draft, DatabaseScan scan, CompletableFuture<Void> prepared) {
            this.draft = draft;
            this.scan = scan;
            this.prepared = prepared;
        }

        Copy.Run run() {
            return new Copy.Run(draft.segment(), draft.id(), parts);
        }

        /** Frees the job's memory. A part that is not stored will be read again. */
        void dropPart() {
            if (part != null) {
                part = null;
                scan.rewind();
            }
            scan.dropBuffer();
        }
    }

    private final WriterSession session;
    private final Supplier<Backend> backend;
    private final Archive archive;
    private final BackupContext context;
    private final Runnable onCopy;

    private @Nullable Job job;
    private boolean mayResume = true;

    /**
     * Whether a copy was refused because this member may have wrong keys. A copy then stays due,
     * because the reported failure only ends when a step succeeds.
     */
    private boolean isRefused;

    /**
     * Whether this copier holds a permit of {@link Backup.Shared#copies}. Only a keyspace needs
     * one.
     */
    private boolean hasPermit;

    private boolean isWaiting;

    /**
     * The result of the last check before the latest copy was finished. It does not know that copy,
     * so it must not cause another one.
     */
    private WriterSession.@Nullable Proof checkBeforeLastCopy;

    /**
     * @param onCopy runs after each complete copy
     */
    Copier(
            WriterSession session,
            Supplier<Backend> backend,
            Archive archive,
            BackupContext context,
            Runnable onCopy) {
        this.session = session;
        this.backend = backend;
        this.archive = archive;
        this.context = context;
        this.onCopy = onCopy;
    }

    /** The copy in progress; null if there is none. */
    @Nullable CopyDraft running() {
        return job == null ? null : job.draft;
    }

    /** How many parts the copy in progress has stored; -1 if there is no such copy. */
    int parts() {
        return job == null
                ? -1
                : job.parts + job.draft.earlier().stream().mapToInt(Copy.Run::parts).sum();
    }

    /** Does one step, if one is due. Returns whether it did. */
    boolean doWork() throws IOException {
        try {
            return step();
        } catch (ShareExceededException e) {
            // This may last for days, in which the other keyspaces need the permit.
            if (job != null) {
                job.dropPart();
            }
            releasePermit();
            throw e;
        } finally {
            if (job == null) {
                releasePermit();
            }
        }
    }

    /** Whether a copy is due, but the member has too many under way. */
    boolean isWaiting() {
        return isWaiting;
    }

    private boolean tryTakePermit() {
        Backup.Shared shared = context.shared();
        hasPermit = hasPermit || (shared != null && shared.copies().tryAcquire());
        return hasPermit || shared == null;
    }

    /**
     * Lets another keyspace make a copy in place of this one. Also call this after the last step.
     */
    void releasePermit() {
        Backup.Shared shared = context.shared();
        if (hasPermit && shared != null) {
            hasPermit = false;
            shared.copies().release();
        }
    }

    private boolean step() throws IOException {
        isWaiting = false;
        if (context.member().hasCorruptAlarm()) {
            // A draft does not say who has written its parts, and that member may have had wrong
            // keys.
            mayResume = false;
        }
        Job running = job;
        if (running == null && !isRefused && !isDue()) {
            return false;
        }
        if (context.member().isSuspect()) {
            isRefused = true;
            job = null;
            throw new IOException(
                    "the alarm CORRUPT says that the leader may have wrong keys; copies go on"
                            + " once it is disarmed, or a member leads that it does not suspect");
        }
        if (running == null) {
            isWaiting = !tryTakePermit();
            return !isWaiting && start();
        }
        Moment ready = running.ready;
        return ready == null
                ? running.prepared.isDone() && tryTakePermit() && writePart(running)
                : complete(running, ready);
    }

    private boolean isDue() {
        WriterSession.Proof proof = session.proof;
        if (proof == null || proof.equals(checkBeforeLastCopy)) {
            return false;
        }
        Copy newest = proof.copy();
        if (newest == null || proof.wantsCopy()) {
            return true;
        }

        return newest.start().index() < context.progress().wantedCopy.get()
                || (isOld(newest) && newest.ready().index() < session.uploaded.moment().index());
    }

    private boolean isOld(Copy copy) {
        long nowMillis = context.clock().wallMillis();
        long interval = context.schedule().copyIntervalMillis();
        if (!context.pace().quiesces()) {
            // A copy from far in the future counts as old too, because either its time or this
            // member's clock is wrong.
            return Math.abs(nowMillis - copy.ready().millis()) >= interval;
        }
        // Each keyspace has its own offset in the interval, so that keyspaces which were created
        // together do not always copy together.
        long offset =
                Long.remainderUnsigned(
                        Long.parseUnsignedLong(context.member().cluster(), 16), interval);
        return (nowMillis + offset) / interval > (copy.ready().millis() + offset) / interval
                || copy.ready().millis() - nowMillis >= interval;
    }

    private boolean start() throws IOException {
        Backend database = backend.get();
        Journal.Place now = context.journal().end();
        if (now == null) {
            return false;
        }
        job = mayResume ? resume(database) : null;
        mayResume = false;
        isRefused = false;
        if (job == null) {
            Moment start = now.moment();
            job =
                    new Job(
                            draft(start, List.of()),
                            scan(database, start),
                            CompletableFuture.completedFuture(null));
        }
        return true;
    }

    private CopyDraft draft(Moment start, List<Copy.Run> earlier) {
        return new CopyDraft(
                session.segment,
                Ids.make(context.clock().wallMillis(), context.random()),
                start,
                earlier);
    }

    private DatabaseScan scan(Backend database, Moment start) {
        return new DatabaseScan(database, start.revision(), context.schedule().objectBytes());
    }

    /** Returns a job that continues an earlier leader's unfinished copy; null if there is none. */
    private @Nullable Job resume(Backend database) throws IOException {
        SegmentListing listing = new SegmentListing(archive);
        BackupHistory history = listing.history(listing.segment(session.segment));
        CopyDraft unfinished = newestDraft(history);
        // The changes since the start of that copy must all have this member's key, and must lead
        // up to this session without a gap.
        if (unfinished == null
                || !session.hasOwnKeySince(history, unfinished.start())
                || history.follow(unfinished.start(), _ -> true).index()
                        < session.first.moment().index()) {
            return null;
        }
        List<Copy.Run> runs = new ArrayList<>(unfinished.earlier());
        runs.add(archive.stored(unfinished.segment(), unfinished.id()));
        runs.removeIf(run -> run.parts() == 0);
        DatabaseScan scan = scan(database, unfinished.start());
        if (runs.isEmpty() || !resumeAfter(scan, runs.getLast())) {
            return null;
        }
        context.log()
                .info(
                        "resuming a full copy for the backup",
                        "history",
                        session.label.history(),
                        "parts",
                        runs.stream().mapToInt(Copy.Run::parts).sum());
        // The stored parts may lack a deletion that their writer had compacted away. The key would
        // come back unless the older values are gone here too.
        BackupLeadership member = context.member();
        return new Job(
                draft(unfinished.start(), runs),
                scan,
                member.catchUp().thenCompose(_ -> member.finishCompactions()));
    }

    private boolean resumeAfter(DatabaseScan scan, Copy.Run run) throws IOException {
        String name = run.partName(run.parts() - 1);
        try {
            return scan.resumeAfter(name, archive.read(name));
        } catch (BadObjectException _) {
            return false;
        }
    }

    /** The draft that has come furthest among those that began after the newest copy. */
    private @Nullable CopyDraft newestDraft(BackupHistory history) throws IOException {
        List<Copy> copies = history.latestCopies();
        long afterIndex = copies.isEmpty() ? 0 : copies.getLast().start().index();
        CopyDraft newest = null;
        for (BackupHistory.Stretch stretch : history.since(afterIndex)) {
            String segment = stretch.segment().name();
            // A segment that has grown beyond this history may have parts from another cluster.
            boolean isOwn =
                    stretch.limit() == null || stretch.reaches(stretch.segment().endIndex());
            for (String id : isOwn ? archive.drafts(segment) : List.<String>of()) {
                CopyDraft draft = archive.draft(segment, id);
                if (draft != null
                        && draft.start().index() > afterIndex
                        && (newest == null || isFurther(draft, newest))) {
                    newest = draft;
                }
            }
        }
        return newest;
    }

    private static boolean isFurther(CopyDraft one, CopyDraft other) {
        return one.start().index() == other.start().index()
                ? one.earlier().size() > other.earlier().size()
                : one.start().index() > other.start().index();
    }

    private boolean writePart(Job running) throws IOException {
        Chunk part = running.part;
        if (part == null) {
            // Drop the job until the part is read, so that an exception ends it: a scan that has
            // failed halfway cannot go on.
            job = null;
            BackupLeadership.require(running.prepared);
            part = running.scan.nextPart();
            running.part = part;
            job = running;
        }
        // A copy that ends with this part needs no draft, because there is nothing left to resume.
        if (!running.isDraftStored && !running.scan.isDone()) {
            countWritten(archive.write(running.draft));
            running.isDraftStored = true;
        }
        countWritten(archive.write(running.run().partName(running.parts), part));
        running.part = null;
        running.parts++;
        if (running.scan.isDone()) {
            Journal.Place now = context.journal().end();
            // The journal has no end if a leader's snapshot has replaced the database. The copy is
            // then of no use.
            if (now == null) {
                job = null;
            } else {
                running.ready = now.moment();
            }
        }
        return true;
    }

    /**
     * Marks the copy as complete, once the changes up to {@code ready} are uploaded. Until then, it
     * asks for their upload and returns false.
     */
    private boolean complete(Job running, Moment ready) throws IOException {
        if (session.uploaded.moment().index() < ready.index()) {
            context.progress().wantedUpload.accumulateAndGet(ready.index(), Math::max);
            return false;
        }
        Copy copy = new Copy(running.draft.start(), ready, running.run(), running.draft.earlier());
        if (!archive.hasAllParts(copy)) {
            job = null;
            throw new IOException("parts of the copy " + running.draft.id() + " have disappeared");
        }
        countWritten(archive.write(copy));
        context.log()
                .info(
                        "finished a full copy for the backup",
                        "history",
                        session.label.history(),
                        "revision",
                        ready.revision(),
                        "parts",
                        parts());
        job = null;
        checkBeforeLastCopy = session.proof;
        onCopy.run();
        return true;
    }

    private void countWritten(int storedBytes) {
        context.metrics().writtenBytes.add(storedBytes);
    }
}
