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
 * Checks regularly that the newest state can be restored with this member's key. It lists what a
 * restore would read: the newest copy and the changes since, however long the retention is. Each
 * time, it also reads one more part of that copy and one more delta, which is an object with
 * changes. It uploads lost changes again if the journal still has them, and otherwise asks for a
 * new copy. One thread uses it, for one {@link WriterSession}.
 */
final class BackupVerifier {
    /**
     * A new copy is made once a restore would read more segments than this. Each restart adds a
     * segment, and each segment a few requests to a check.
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

    // How far sample() has read the parts of the copy and the deltas, and the delta that it reads
    // next.
    private @Nullable Copy sampledCopy;
    private int sampledParts;
    private long sampledIndex;
    private @Nullable Delta nextSample;

    /**
     * The last delta from before this session that a restore would read. It is read once, before
     * the first check counts.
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

    /** Makes the next step a check. */
    void checkSoon() {
        isDue = true;
    }

    /** The time until the next regular check. */
    long pauseNanos() {
        BackupSchedule.Pace pace = context.pace();
        WriterSession.Proof proof = session.proof;
        boolean isIdleKeyspace =
                pace.quiesces() && proof != null && proof.reaches(session.uploaded.moment());
        return context.nanosLeft(
                isIdleKeyspace ? pace.quiescentNanos() : pace.checkNanos(), checkedNanos);
    }

    /** Does one step, if one is due. Returns whether it did. */
    boolean doWork() throws IOException {
        Journal.Place uploaded = session.uploaded;
        long wanted = context.progress().wantedCheck.get();
        isDue |=
                pauseNanos() <= 0 || (checkedIndex < wanted && wanted <= uploaded.moment().index());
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
     * Checks the target once. Returns false if it has learned or changed something that needs
     * another check.
     */
    private boolean check(Journal.Place uploaded) throws IOException {
        SegmentListing listing = new SegmentListing(archive);
        Segment own = listing.segment(session.segment);
        session.requireLabel(own.label());
        BackupHistory history = listing.history(own);
        WriterSession.Proof proof = prove(history, uploaded.moment());
        Copy copy = proof.copy();
        if (copy != null
                && !isInheritedDeltaRead
                && inheritedDelta != null
                && !isReadable(inheritedDelta.name())) {
            return false;
        }
        isInheritedDeltaRead |= copy != null;
        storeAndWarnOfLoss(proof);
        if (copy == null || proof.reached() == null) {
            return true;
        }
        if (proof.isWhole()) {
            repairedFrom = null;
            return sample(copy);
        }
        return !repair(proof.reached(), uploaded);
    }

    /** Finds the newest usable copy, and how far the deltas after it lead without a gap. */
    private WriterSession.Proof prove(BackupHistory history, Moment uploaded) throws IOException {
        boolean isNewest = true;
        for (Copy copy : history.latestCopies().reversed()) {
            if (session.hasOwnKeySince(history, copy.start())
                    && copy.partNames().stream().noneMatch(unreadable::contains)
                    && archive.hasAllParts(copy)) {
                inheritedDelta = null;
                nextSample = null;
                Moment reached = history.follow(copy.start(), this::noteIfUsable);
                if (reached.index() >= copy.ready().index()) {
                    boolean isWhole = reached.index() >= uploaded.index();
                    boolean wantsCopy =
                            !isNewest
                                    || (!isWhole && journalPlaceForRepair(reached) == null)
                                    || history.since(copy.start().index()).size() > SEGMENTS_MAX;
                    return new WriterSession.Proof(copy, reached, isWhole, wantsCopy, checkedNanos);
                }
            }
            isNewest = false;
        }
        return new WriterSession.Proof(
                /* copy= */ null,
                /* reached= */ null,
                /* isWhole= */ false,
                /* wantsCopy= */ true,
                checkedNanos);
    }

    /** Notes a delta that a restore would read. Returns false if it is of no use. */
    private boolean noteIfUsable(Delta delta) {
        if (!unreadable.isEmpty() && unreadable.contains(delta.name())) {
            return false;
        }
        if (delta.after().index() < session.first.moment().index()) {
            inheritedDelta = delta;
        }
        if (nextSample == null && delta.last().index() > sampledIndex) {
            nextSample = delta;
        }
        return true;
    }

    private void storeAndWarnOfLoss(WriterSession.Proof proof) {
        WriterSession.Proof before = session.proof;
        session.proof = proof;
        boolean wasIntact = before == null ? proof.copy() != null : before.isWhole();
        Copy copy = proof.copy();
        Copy earlier = before == null ? null : before.copy();
        boolean isCopyLost =
                earlier != null && (copy == null || copy.ready().index() < earlier.ready().index());
        if (wasIntact && (!proof.isWhole() || isCopyLost)) {
            context.metrics().losses.increment();
            context.log()
                    .warn(
                            "objects of the backup are missing or unreadable; replacing them",
                            "history",
                            session.label.history(),
                            "restorable-revision",
                            proof.reached() == null ? 0 : proof.reached().revision());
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
     * Uploads the next delta of the lost changes again. Returns false if the journal does not have
     * them.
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
    private boolean sample(Copy copy) throws IOException {
        if (!copy.equals(sampledCopy)) {
            sampledCopy = copy;
            sampledParts = 0;
        }
        List<String> parts = copy.partNames();
        boolean isIntact = true;
        if (sampledParts < parts.size()) {
            isIntact = isReadable(parts.get(sampledParts));
            sampledParts++;
        }
        Delta delta = nextSample;
        if (delta != null) {
            isIntact &= isReadable(delta.name());
            sampledIndex = delta.last().index();
        }
        return isIntact;
    }

    private boolean isReadable(String name) throws IOException {
        try {
            var _ = archive.read(name);
            return true;
        } catch (BadObjectException | WrongKeyException e) {
            // Fail instead if the whole volume has just been unmounted, because the object may then
            // be intact.
            session.requireLabel(archive);
            context.log().warn("cannot read an object of the backup", "error", e.getMessage());
            unreadable.add(name);
            return false;
        }
    }
}
