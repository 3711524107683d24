package dev.plinth.server.backup;

import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.BadObjectException;
import dev.plinth.server.backup.archive.Catalog;
import dev.plinth.server.backup.archive.Copy;
import dev.plinth.server.backup.archive.History;
import dev.plinth.server.backup.archive.Moment;
import dev.plinth.server.backup.archive.Piece;
import dev.plinth.server.backup.archive.Segment;
import dev.plinth.server.backup.archive.WrongKeyException;
import java.io.IOException;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Keeps proving that the newest state can be restored with this member's key. It lists what a
 * restore would read: the newest copy and the changes since, however long the retention is. Each
 * time, it also reads one more part and piece. It uploads lost changes again if the journal still
 * has them, and otherwise asks for a new copy. One thread, and one shift.
 */
final class Auditor {
    /** Each restart adds a segment, and each segment a few requests to a check. */
    private static final int SEGMENTS_MAX = 16;

    private final Shift shift;
    private final Archive archive;
    private final PieceWriter writer;
    private final BackupContext context;

    /** Objects that are listed, but damaged or encrypted with another key. */
    private final Set<String> unreadable = new HashSet<>();

    private boolean isDue = true;
    private long checkedNanos;
    private long checkedIndex;

    /** Whether the last piece of the earlier leaders has been read. */
    private boolean isHandoverRead;

    private @Nullable Copy sampledCopy;
    private int sampledParts;
    private long sampledIndex;
    private @Nullable Piece nextSample;
    private @Nullable Piece handover;

    /** The end of the changes at the last repair, until a check finds none missing. */
    private @Nullable Moment repairedFrom;

    Auditor(Shift shift, Archive archive, PieceWriter writer, BackupContext context) {
        this.shift = shift;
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
        Schedule.Pace pace = context.pace();
        Shift.Proof proof = shift.proof;
        boolean quiesces =
                pace.quiesces() && proof != null && proof.reaches(shift.uploaded.moment());
        return context.nanosLeft(
                quiesces ? pace.quiescentNanos() : pace.checkNanos(), checkedNanos);
    }

    /** Does one step, if one is due. Returns whether it did. */
    boolean doWork() throws IOException {
        Journal.Place uploaded = shift.uploaded;
        long wanted = context.progress().wantedCheck.get();
        isDue |=
                pauseNanos() <= 0 || (checkedIndex < wanted && wanted <= uploaded.moment().index());
        isDue |= context.progress().isDoubted.getAndSet(false);
        if (!isDue) {
            return false;
        }
        checkedNanos = context.clock().monotonicNanos();
        isDue = !check(uploaded);
        checkedIndex = uploaded.moment().index();
        return true;
    }

    /** Returns false if it has learned or changed something that needs another check. */
    private boolean check(Journal.Place uploaded) throws IOException {
        Catalog catalog = new Catalog(archive);
        Segment own = catalog.segment(shift.segment);
        shift.requireLabel(own.label());
        History history = catalog.history(own);
        Shift.Proof proof = prove(history, uploaded.moment());
        Copy copy = proof.copy();
        if (copy != null && !isHandoverRead && handover != null && !isReadable(handover.name())) {
            return false;
        }
        isHandoverRead |= copy != null;
        publish(proof);
        if (copy == null || proof.reached() == null) {
            return true;
        }
        if (proof.isWhole()) {
            repairedFrom = null;
            return sample(copy);
        }
        return !repair(proof.reached(), uploaded);
    }

    private Shift.Proof prove(History history, Moment uploaded) throws IOException {
        boolean isNewest = true;
        for (Copy copy : history.latestCopies().reversed()) {
            if (shift.hasOwnKeySince(history, copy.start())
                    && copy.partNames().stream().noneMatch(unreadable::contains)
                    && archive.hasAllParts(copy)) {
                handover = null;
                nextSample = null;
                Moment reached = history.follow(copy.start(), this::use);
                if (reached.index() >= copy.ready().index()) {
                    boolean isWhole = reached.index() >= uploaded.index();
                    boolean wantsCopy =
                            !isNewest
                                    || (!isWhole && repairable(reached) == null)
                                    || history.since(copy.start().index()).size() > SEGMENTS_MAX;
                    return new Shift.Proof(copy, reached, isWhole, wantsCopy, checkedNanos);
                }
            }
            isNewest = false;
        }
        return new Shift.Proof(null, null, false, true, checkedNanos);
    }

    /** Notes a piece that a restore would read. Returns false if it is of no use. */
    private boolean use(Piece piece) {
        if (!unreadable.isEmpty() && unreadable.contains(piece.name())) {
            return false;
        }
        if (piece.after().index() < shift.first.moment().index()) {
            handover = piece;
        }
        if (nextSample == null && piece.last().index() > sampledIndex) {
            nextSample = piece;
        }
        return true;
    }

    private void publish(Shift.Proof proof) {
        Shift.Proof before = shift.proof;
        shift.proof = proof;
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
                            shift.label.history(),
                            "restorable-revision",
                            proof.reached() == null ? 0 : proof.reached().revision());
        }
    }

    private Journal.@Nullable Place repairable(Moment reached) {
        Journal.Place place = context.journal().find(reached);
        return place != null && context.journal().hasAllAfter(place) ? place : null;
    }

    /** Uploads the next of the lost changes again. Returns whether it did. */
    private boolean repair(Moment reached, Journal.Place uploaded) throws IOException {
        Journal.Place from = repairable(reached);
        if (from == null) {
            return false;
        }
        if (repairedFrom != null && repairedFrom.isSameEntry(reached)) {
            repairedFrom = null;
            throw new IOException("the target has lost the changes after " + reached + " again");
        }
        PieceWriter.Written written =
                writer.write(shift.segment, from, uploaded.position() - from.position());
        if (written != null) {
            unreadable.remove(written.piece().name());
            repairedFrom = reached;
        }
        return true;
    }

    /** Reads the next part and piece that were not read yet. Returns whether they are intact. */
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
        Piece piece = nextSample;
        if (piece != null) {
            isIntact &= isReadable(piece.name());
            sampledIndex = piece.last().index();
        }
        return isIntact;
    }

    private boolean isReadable(String name) throws IOException {
        try {
            var _ = archive.read(name);
            return true;
        } catch (BadObjectException | WrongKeyException e) {
            // If the volume has just gone, the object is not to blame.
            shift.requireLabel(archive);
            context.log().warn("cannot read an object of the backup", "error", e.getMessage());
            unreadable.add(name);
            return false;
        }
    }
}
