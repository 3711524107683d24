package dev.plinth.server.backup;

import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.BackupHistory;
import dev.plinth.server.backup.archive.BadObjectException;
import dev.plinth.server.backup.archive.Copy;
import dev.plinth.server.backup.archive.Delta;
import dev.plinth.server.backup.archive.Moment;
import dev.plinth.server.backup.archive.Segment;
import dev.plinth.server.backup.archive.SegmentListing;
import dev.plinth.server.backup.archive.WrongKeyException;
import java.io.IOException;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Checks regularly that the backup's newest state can be restored with this member's encryption
 * key, and uploads lost changes again. A restore reads the newest full <em>copy</em> of the
 * database, and the <em>deltas</em> with the changes since. Each check lists only those objects,
 * however long the retention is, and reads two samples: the next part of the copy and the next
 * delta.
 *
 * <p>It takes the lost changes from the <em>journal</em>, which keeps the latest ones in memory. If
 * the journal no longer has them, it asks for a new copy. One thread uses it, for one {@link
 * WriterSession}.
 */
final class BackupVerifier {
    /**
     * A new copy is made once a restore would read more segments (folders of the backup) than this.
     * Each restart adds a segment, and each segment costs a check a few more requests.
     */
    private static final int SEGMENTS_MAX = 16;

    private final WriterSession session;
    private final Archive archive;
    private final DeltaWriter writer;
    private final BackupContext context;

    /** Objects that are listed, but damaged or encrypted with another key. */
    private final Set<String> unreadable = new HashSet<>();

    private boolean isDue = true;
    private long checkedNanos;
    private long checkedIndex;

    /** Whether {@link #inheritedDelta} has been read. */
    private boolean isInheritedDeltaRead;

    // How far readSamples() has read the parts of the copy and the deltas, and the delta that it
    // reads next.
    private @Nullable Copy sampledCopy;
    private int sampledParts;
    private long sampledIndex;
    private @Nullable Delta nextSample;

    /**
     * The last delta from before this session that a restore would read. It must be read once
     * before this session reports anything as restorable.
     */
    private @Nullable Delta inheritedDelta;

    /** The moment from which changes were last uploaded again; null once a check finds no gap. */
    private @Nullable Moment repairedFrom;

    BackupVerifier(
            WriterSession session, Archive archive, DeltaWriter writer, BackupContext context) {
        this.session = session;
        this.archive = archive;
        this.writer = writer;
        this.context = context;
    }

    /** Makes a check due now. */
    void checkSoon() {
        isDue = true;
    }

    /** The time until the next regular check. */
    long nanosUntilNextCheck() {
        BackupSchedule.Pace pace = context.pace();
        WriterSession.CheckResult lastCheck = session.lastCheck;
        boolean isIdleKeyspace =
                pace.isForKeyspace()
                        && lastCheck != null
                        && lastCheck.isRestorableUpTo(session.uploadedUpTo.moment());
        return context.nanosLeft(
                isIdleKeyspace ? pace.idleCheckIntervalNanos() : pace.checkIntervalNanos(),
                checkedNanos);
    }

    /** Does one step, if one is due. Returns whether it did. */
    boolean doWork() throws IOException {
        Journal.Place uploaded = session.uploadedUpTo;
        long wanted = context.progress().wantedCheckIndex.get();
        isDue |=
                nanosUntilNextCheck() <= 0
                        || (checkedIndex < wanted && wanted <= uploaded.moment().index());
        isDue |= context.progress().isRecheckWanted.getAndSet(false);
        if (!isDue) {
            return false;
        }
        checkedNanos = context.clock().monotonicNanos();
        isDue = !check(uploaded);
        checkedIndex = uploaded.moment().index();
        return true;
    }

    /**
     * Checks the target once. Returns true if the check is finished, whether or not the backup is
     * intact. Returns false if another check must follow at once, because this one has found an
     * unreadable object or attempted a repair.
     */
    private boolean check(Journal.Place uploaded) throws IOException {
        SegmentListing listing = new SegmentListing(archive);
        Segment own = listing.segment(session.segment);
        session.requireSegmentStillExists(own.label());
        BackupHistory history = listing.history(own);
        WriterSession.CheckResult result = findRestorableState(history, uploaded.moment());
        Copy copy = result.copy();
        if (copy != null
                && !isInheritedDeltaRead
                && inheritedDelta != null
                && !tryRead(inheritedDelta.name())) {
            return false;
        }
        isInheritedDeltaRead |= copy != null;
        storeAndWarnOfLoss(result);
        if (copy == null || result.restorableUpTo() == null) {
            return true;
        }
        if (result.coversAllUploads()) {
            repairedFrom = null;
            return readSamples(copy);
        }
        // After a repair, another check is needed.
        return !repair(result.restorableUpTo(), uploaded);
    }

    /**
     * Finds the newest usable copy, and how far the deltas after it lead without a gap. As a side
     * effect, it chooses the deltas that the check reads: for each copy whose deltas it follows, it
     * resets {@link #inheritedDelta} and {@link #nextSample}, and {@link #noteIfUsable} sets them.
     */
    private WriterSession.CheckResult findRestorableState(BackupHistory history, Moment uploaded)
            throws IOException {
        boolean isNewest = true;
        for (Copy copy : history.latestCopies().reversed()) {
            if (session.hasOwnKeySince(history, copy.start())
                    && copy.partNames().stream().noneMatch(unreadable::contains)
                    && archive.hasAllParts(copy)) {
                inheritedDelta = null;
                nextSample = null;
                Moment reached = history.lastReachable(copy.start(), this::noteIfUsable);
                if (reached.index() >= copy.end().index()) {
                    boolean coversAllUploads = reached.index() >= uploaded.index();
                    boolean wantsCopy =
                            !isNewest
                                    || (!coversAllUploads && journalPlaceForRepair(reached) == null)
                                    || history.stretchesAfter(copy.start().index()).size()
                                            > SEGMENTS_MAX;
                    return new WriterSession.CheckResult(
                            copy, reached, coversAllUploads, wantsCopy, checkedNanos);
                }
            }
            isNewest = false;
        }
        return new WriterSession.CheckResult(
                /* copy= */ null,
                /* restorableUpTo= */ null,
                /* coversAllUploads= */ false,
                /* wantsCopy= */ true,
                checkedNanos);
    }

    /**
     * Returns false for a delta that is known to be unreadable. Any other one may become {@link
     * #inheritedDelta} or {@link #nextSample}.
     */
    private boolean noteIfUsable(Delta delta) {
        if (!unreadable.isEmpty() && unreadable.contains(delta.name())) {
            return false;
        }
        if (delta.after().index() < session.start.moment().index()) {
            inheritedDelta = delta;
        }
        if (nextSample == null && delta.last().index() > sampledIndex) {
            nextSample = delta;
        }
        return true;
    }

    private void storeAndWarnOfLoss(WriterSession.CheckResult result) {
        WriterSession.CheckResult before = session.lastCheck;
        session.lastCheck = result;
        // At the first check, having no copy is no loss: a new backup has none yet.
        boolean wasIntact = before == null ? result.copy() != null : before.coversAllUploads();
        Copy copy = result.copy();
        Copy earlier = before == null ? null : before.copy();
        boolean isCopyLost =
                earlier != null && (copy == null || copy.end().index() < earlier.end().index());
        if (wasIntact && (!result.coversAllUploads() || isCopyLost)) {
            context.metrics().losses.increment();
            context.log()
                    .warn(
                            "objects of the backup are missing or unreadable; replacing them",
                            "history",
                            session.label.history(),
                            "restorable-revision",
                            result.restorableUpTo() == null
                                    ? 0
                                    : result.restorableUpTo().revision());
        }
    }

    /**
     * Returns the journal's place after a moment; null unless the journal has all changes since.
     */
    private Journal.@Nullable Place journalPlaceForRepair(Moment reached) {
        Journal.Place place = context.journal().find(reached);
        return place != null && context.journal().hasAllAfter(place) ? place : null;
    }

    /**
     * Uploads the next delta of the lost changes again. Returns true if the upload was attempted;
     * only the next check shows whether the gap is closed. Returns false if the journal does not
     * have the changes.
     */
    private boolean repair(Moment reached, Journal.Place uploaded) throws IOException {
        Journal.Place from = journalPlaceForRepair(reached);
        if (from == null) {
            return false;
        }
        if (repairedFrom != null && repairedFrom.isSameEntry(reached)) {
            repairedFrom = null;
            throw new IOException("the target has lost the changes after " + reached + " again");
        }
        DeltaWriter.Written written =
                writer.write(session.segment, from, uploaded.position() - from.position());
        if (written != null) {
            unreadable.remove(written.delta().name());
            repairedFrom = reached;
        }
        return true;
    }

    /** Reads the next part and delta that were not read yet. Returns whether they are intact. */
    private boolean readSamples(Copy copy) throws IOException {
        if (!copy.equals(sampledCopy)) {
            sampledCopy = copy;
            sampledParts = 0;
        }
        List<String> parts = copy.partNames();
        boolean isIntact = true;
        if (sampledParts < parts.size()) {
            isIntact = tryRead(parts.get(sampledParts));
            sampledParts++;
        }
        Delta delta = nextSample;
        if (delta != null) {
            isIntact &= tryRead(delta.name());
            sampledIndex = delta.last().index();
        }
        return isIntact;
    }

    /**
     * Reads an object. If it is damaged or has another key, this adds it to {@link #unreadable} and
     * returns false.
     */
    private boolean tryRead(String name) throws IOException {
        try {
            var _ = archive.read(name);
            return true;
        } catch (BadObjectException | WrongKeyException e) {
            // An object also seems bad if its volume has just been unmounted. This call throws in
            // that case, so that the object is not marked as unreadable.
            session.requireSegmentStillExists(archive);
            context.log().warn("cannot read an object of the backup", "error", e.getMessage());
            unreadable.add(name);
            return false;
        }
    }
}
