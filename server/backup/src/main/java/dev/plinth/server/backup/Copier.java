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
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Uploads full copies of the database to the backup. A copy consists of <em>parts</em>. A step
 * starts a copy, uploads one part, or completes the copy. A part whose upload fails is repeated,
 * but a failed read of the database ends the copy. The copier also resumes a copy that an earlier
 * leader has left unfinished; the parts from one leader are a <em>run</em>. It copies nothing while
 * this member's data may be corrupt. One thread uses it, for one {@link WriterSession}.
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

        private int storedParts;
        private boolean isDraftStored;

        /** A part that is read but not stored. */
        private @Nullable Chunk pendingPart;

        /** The moment after the last part was read; null until then. */
        private @Nullable Moment scanEnd;

        Job(CopyDraft draft, DatabaseScan scan, CompletableFuture<Void> prepared) {
            this.draft = draft;
            this.scan = scan;
            this.prepared = prepared;
        }

        /** The parts that this job has stored, without those of earlier leaders. */
        Copy.Run storedRun() {
            return new Copy.Run(draft.segment(), draft.id(), storedParts);
        }

        /** Frees the job's memory. A part that is not stored will be read again. */
        void dropPart() {
            if (pendingPart != null) {
                pendingPart = null;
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
    private boolean mayResumeDraft = true;

    /**
     * Whether a copy was refused because this member's data may be corrupt. That forces a copy once
     * the alarm is gone, even if none is due. Otherwise the backup's status would keep showing the
     * refusal, which only a successful step clears.
     */
    private boolean isRefused;

    /**
     * Whether this copier holds one of {@link Backup.Shared#copyPermits}, the semaphore that lets
     * only a few of a member's keyspaces copy at once. The main store needs no permit.
     */
    private boolean hasPermit;

    private boolean isWaitingForPermit;

    /**
     * The result of the backup's periodic check that was current when the latest copy was finished.
     * It does not know that copy, so {@link #isDue} ignores it.
     */
    private WriterSession.@Nullable CheckResult checkBeforeLastCopy;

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
    @Nullable CopyDraft copyInProgress() {
        return job == null ? null : job.draft;
    }

    /** How many parts the copy in progress has stored; -1 if there is no such copy. */
    int storedPartCount() {
        return job == null
                ? -1
                : job.storedParts + job.draft.earlier().stream().mapToInt(Copy.Run::parts).sum();
    }

    /** Does one step, if one is due. Returns whether it did. */
    boolean doWork() throws IOException {
        try {
            return step();
        } catch (IOException e) {
            // A full target may refuse for days, so release the permit for the other keyspaces.
            // Their objects do not expire while they wait for it.
            if (job != null && hasPermit) {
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

    /** Whether a new copy cannot start, because other keyspaces have all permits. */
    boolean isWaitingForPermit() {
        return isWaitingForPermit;
    }

    private boolean tryTakePermit() {
        // Null for the main store.
        Backup.Shared shared = context.shared();
        hasPermit = hasPermit || (shared != null && shared.copyPermits().tryAcquire());
        return hasPermit || shared == null;
    }

    /**
     * Releases the copy permit, if this copier holds one, so that another keyspace can copy. Also
     * call this after the last step.
     */
    void releasePermit() {
        Backup.Shared shared = context.shared();
        if (hasPermit && shared != null) {
            hasPermit = false;
            shared.copyPermits().release();
        }
    }

    private boolean step() throws IOException {
        isWaitingForPermit = false;
        if (context.leadership().hasCorruptAlarm()) {
            // A draft does not say which member has written its parts, and that member's data may
            // have been corrupt.
            mayResumeDraft = false;
            if (job != null && !job.draft.earlier().isEmpty()) {
                job = null;
            }
        }
        Job running = job;
        if (running == null && !isRefused && !isDue()) {
            return false;
        }
        if (context.leadership().mayHaveCorruptData()) {
            isRefused = true;
            job = null;
            throw new IOException(
                    "the alarm CORRUPT says that the leader may have wrong keys; copies go on"
                            + " once it is disarmed, or an unaffected member becomes the leader");
        }
        if (running == null) {
            isWaitingForPermit = !tryTakePermit();
            return !isWaitingForPermit && start();
        }
        Moment scanEnd = running.scanEnd;
        if (scanEnd != null) {
            return complete(running, scanEnd);
        }
        if (!running.prepared.isDone() || !tryTakePermit()) {
            return false;
        }
        return writePart(running);
    }

    /**
     * Whether a new copy is needed: there is none that can be restored, the last check asks for
     * one, an operator has asked for a later one, or the newest is old and changes have followed
     * it.
     */
    private boolean isDue() {
        WriterSession.CheckResult lastCheck = session.lastCheck;
        if (lastCheck == null || lastCheck.equals(checkBeforeLastCopy)) {
            return false;
        }
        Copy newest = lastCheck.copy();
        if (newest == null || lastCheck.wantsCopy()) {
            return true;
        }

        return newest.start().index() < context.progress().requestedCopyIndex.get()
                || (isOld(newest) && newest.end().index() < session.uploadedUpTo.moment().index());
    }

    private boolean isOld(Copy copy) {
        long nowMillis = context.clock().wallMillis();
        long interval = context.schedule().copyIntervalMillis();
        if (!context.pace().isForKeyspace()) {
            // A copy from far in the future counts as old too, because either its time or this
            // member's clock is wrong.
            return Math.abs(nowMillis - copy.end().millis()) >= interval;
        }
        // Each keyspace has its own offset in the interval, so that keyspaces which were created
        // together do not always copy together.
        long offset =
                Long.remainderUnsigned(
                        Long.parseUnsignedLong(context.leadership().clusterId(), 16), interval);
        return (nowMillis + offset) / interval > (copy.end().millis() + offset) / interval
                || copy.end().millis() - nowMillis >= interval;
    }

    private boolean start() throws IOException {
        Backend database = backend.get();
        Journal.Place journalEnd = context.journal().end();
        if (journalEnd == null) {
            return false;
        }
        job = mayResumeDraft ? resume(database) : null;
        mayResumeDraft = false;
        isRefused = false;
        if (job == null) {
            Moment start = journalEnd.moment();
            job =
                    new Job(
                            newDraft(start, List.of()),
                            newScan(database, start),
                            CompletableFuture.completedFuture(null));
        }
        return true;
    }

    private CopyDraft newDraft(Moment start, List<Copy.Run> earlier) {
        return new CopyDraft(
                session.segment,
                Ids.make(context.clock().wallMillis(), context.random()),
                start,
                earlier);
    }

    private DatabaseScan newScan(Backend database, Moment start) {
        return new DatabaseScan(database, start.revision(), context.schedule().objectBytes());
    }

    /** Returns a job that continues an earlier leader's unfinished copy; null if there is none. */
    private @Nullable Job resume(Backend database) throws IOException {
        SegmentListing listing = new SegmentListing(archive);
        BackupHistory history = listing.history(listing.segment(session.segment));
        CopyDraft unfinished = newestDraft(history);
        // The changes since the start of that copy must all be encrypted with this member's key,
        // and must lead up to this session without a gap. Any delta that exists counts.
        if (unfinished == null
                || !session.hasOwnKeySince(history, unfinished.start())
                || history.lastReachable(unfinished.start(), _ -> true).index()
                        < session.start.moment().index()) {
            return null;
        }
        List<Copy.Run> runs = new ArrayList<>(unfinished.earlier());
        runs.add(archive.storedRun(unfinished.segment(), unfinished.id()));
        runs.removeIf(run -> run.parts() == 0);
        DatabaseScan scan = newScan(database, unfinished.start());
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
        // The earlier leader may have compacted a tombstone before it wrote its parts. If this
        // member still copied the key's older values, a restore would bring the key back. So finish
        // the same compactions first.
        BackupLeadership member = context.leadership();
        return new Job(
                newDraft(unfinished.start(), runs),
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

    /**
     * Among the drafts that began after the newest copy, returns the one with the latest start. If
     * several have that start, the draft that has been resumed most often wins.
     */
    private @Nullable CopyDraft newestDraft(BackupHistory history) throws IOException {
        List<Copy> copies = history.latestCopies();
        long afterIndex = copies.isEmpty() ? 0 : copies.getLast().start().index();
        CopyDraft newest = null;
        for (BackupHistory.Stretch stretch : history.stretchesAfter(afterIndex)) {
            String segment = stretch.segment().name();
            // After a restore, the old cluster may have gone on writing to this segment, beyond the
            // point where this history branches off. Its drafts may then be that cluster's.
            boolean isWithinHistory =
                    stretch.limit() == null || stretch.isWithinLimit(stretch.segment().endIndex());
            for (String id : isWithinHistory ? archive.draftIds(segment) : List.<String>of()) {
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
        Chunk part = running.pendingPart;
        if (part == null) {
            // Drop the job until the part is read, so that an exception ends it: a scan that has
            // failed halfway cannot go on.
            job = null;
            BackupLeadership.await(running.prepared);
            part = running.scan.nextPart();
            running.pendingPart = part;
            job = running;
        }
        // A copy that ends with this part needs no draft, because there is nothing left to resume.
        if (!running.isDraftStored && !running.scan.isDone()) {
            countWritten(archive.write(running.draft));
            running.isDraftStored = true;
        }
        countWritten(archive.write(running.storedRun().partName(running.storedParts), part));
        running.pendingPart = null;
        running.storedParts++;
        if (running.scan.isDone()) {
            Journal.Place journalEnd = context.journal().end();
            // The journal has no end if a leader's snapshot has replaced the database. The copy is
            // then of no use.
            if (journalEnd == null) {
                job = null;
            } else {
                running.scanEnd = journalEnd.moment();
            }
        }
        return true;
    }

    /**
     * Marks the copy as complete, once the changes up to {@code scanEnd} are uploaded. Until then,
     * it asks for their upload and returns false.
     */
    private boolean complete(Job running, Moment scanEnd) throws IOException {
        if (session.uploadedUpTo.moment().index() < scanEnd.index()) {
            // The uploads may keep failing, and the copy needs no more memory.
            running.dropPart();
            releasePermit();
            context.progress().wantedUploadIndex.accumulateAndGet(scanEnd.index(), Math::max);
            return false;
        }
        Copy copy =
                new Copy(
                        running.draft.start(),
                        scanEnd,
                        running.storedRun(),
                        running.draft.earlier());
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
                        scanEnd.revision(),
                        "parts",
                        storedPartCount());
        job = null;
        checkBeforeLastCopy = session.lastCheck;
        onCopy.run();
        return true;
    }

    private void countWritten(int storedBytes) {
        context.metrics().writtenBytes.add(storedBytes);
    }
}
