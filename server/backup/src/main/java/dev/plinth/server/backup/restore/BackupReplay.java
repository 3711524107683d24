package dev.plinth.server.backup.restore;

import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.BackupHistory;
import dev.plinth.server.backup.archive.BackupHistory.ClippedDelta;
import dev.plinth.server.backup.archive.BadObjectException;
import dev.plinth.server.backup.archive.Copy;
import dev.plinth.server.backup.archive.Moment;
import dev.plinth.server.backup.archive.RecordFormat;
import dev.plinth.server.backup.archive.SegmentLabel;
import dev.plinth.server.backup.archive.WrongKeyException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Reads a backup for a restore, and passes on the database rows that make up the state at a {@link
 * RestoreGoal}. It first reads the newest full copy before the goal, and then the later changes,
 * which are stored in objects called <em>deltas</em>. If that copy is damaged, an older one and
 * more deltas lead to the same state. A {@link Moment} identifies the state after one log entry.
 */
public final class BackupReplay {
    /** Receives the rows. */
    public interface Receiver extends RecordFormat.RowConsumer {
        /** Forgets all rows, because another copy follows. */
        void reset() throws IOException;

        /**
         * Tells the receiver that it has got all rows of one object.
         *
         * @param isConsistent whether the rows so far are a state that the cluster had
         */
        void endOfObject(boolean isConsistent) throws IOException;
    }

    /** Receives the progress and the warnings. */
    public interface Observer {
        /** Reports how many of the objects have been read. */
        void progress(long done, long total);

        /** Reports that something is wrong, but there may be a way around it. */
        void warn(String problem);
    }

    private final Archive archive;
    private final BackupHistory history;
    private final RestoreGoal goal;
    private final Receiver receiver;
    private final Observer observer;

    /** Where the history passes the goal's time; null if the goal has none. */
    private TimeSearch.@Nullable Crossing crossing;

    /** The entries that were replayed. They can show a set-back that the deltas' names hide. */
    private TimeSearch replayed;

    // The state of the current attempt, which begins with one copy.
    private long objectsRead;
    private long objectsTotal;

    /** The first entry after the goal; null until one has been read. */
    private @Nullable Moment beyondGoal;

    /** Why the next delta could not be used; null if no delta has failed. */
    private @Nullable String deltaError;

    public BackupReplay(
            Archive archive,
            BackupHistory history,
            RestoreGoal goal,
            Receiver receiver,
            Observer observer) {
        this.archive = archive;
        this.history = history;
        this.goal = goal;
        this.receiver = receiver;
        this.observer = observer;
        this.replayed = new TimeSearch(goal);
    }

    /**
     * Replays the history, and returns the moment up to which the receiver has got the rows.
     *
     * @throws IOException if the goal cannot be reached. The message names what is missing or
     *     damaged
     */
    public Moment run() throws IOException {
        List<Copy> copies = history.copies();
        if (goal.millis() != RestoreGoal.ANY && !copies.isEmpty()) {
            crossing = findTime(copies.getFirst().start());
        }
        long endIndex = history.lastSegment().endIndex();
        for (Copy copy : copies.reversed()) {
            Moment reached = includes(copy.end()) ? replay(copy) : null;
            if (reached == null) {
                continue;
            }
            var _ = replayed.result();
            if (beyondGoal != null || goal.isExactlyAt(reached) || reached.index() >= endIndex) {
                warnOfLateTimes(reached);
                return reached;
            }
            if (reached.millis() == goal.millis()) {
                // This is no failure, because the tools name this time as one that can be restored.
                observer.warn(
                        describeProblem(reached)
                                + ". Later changes in the same millisecond as "
                                + reached
                                + " may be missing");
                return reached;
            }
            throw new IOException(
                    describeProblem(reached)
                            + ". The last moment before that which can be restored is "
                            + reached);
        }
        throw new IOException(
                "history %s has no intact copy for %s. \"backup verify\" shows what can be restored"
                        .formatted(history.name(), goal));
    }

    /**
     * Replays a copy and the changes after it, and returns the moment reached; null if the copy is
     * of no use.
     */
    private @Nullable Moment replay(Copy copy) throws IOException {
        List<ClippedDelta> deltas = neededDeltas(copy.start(), copy.end());
        objectsRead = 0;
        objectsTotal = (long) copy.partNames().size() + deltas.size();
        beyondGoal = null;
        deltaError = null;
        replayed = new TimeSearch(goal);
        receiver.reset();
        try {
            readParts(copy);
        } catch (BadObjectException e) {
            observer.warn(e.getMessage() + "; looking for an older copy");
            return null;
        }
        Moment at = readDeltas(deltas, copy.start(), copy.end());
        // A member may have merged deltas since they were listed. So after a failure, list and read
        // them again, until an attempt makes no progress.
        for (Moment before = null; deltaError != null && !at.equals(before); ) {
            before = at;
            deltas = neededDeltas(at, copy.end());
            objectsTotal += deltas.size();
            at = readDeltas(deltas, at, copy.end());
        }
        if (at.index() < copy.end().index()) {
            observer.warn(describeProblem(at) + "; looking for an older copy");
            return null;
        }
        return at;
    }

    /**
     * Lists the deltas after {@code from} that are needed to reach the end of the copy, or that
     * begin before the goal.
     */
    private List<ClippedDelta> neededDeltas(Moment from, Moment copyEnd) throws IOException {
        List<ClippedDelta> needed = new ArrayList<>();
        BackupHistory.ClippedDeltas deltas = history.deltasAfter(from.index());
        boolean wasNeeded = true;
        for (ClippedDelta clipped = deltas.next(); clipped != null; clipped = deltas.next()) {
            Moment after = clipped.delta().after();
            boolean isNeeded = after.index() <= copyEnd.index() || includes(after);
            // Take one more delta than seems needed. Members give the same entry different times,
            // so that delta may only seem to begin after the goal.
            if (isNeeded || wasNeeded) {
                needed.add(clipped);
            }
            wasNeeded = isNeeded;
        }
        return needed;
    }

    private String describeProblem(Moment reached) {
        return Objects.requireNonNullElse(
                deltaError, history.name() + " lacks the changes after entry " + reached.index());
    }

    private void readParts(Copy copy) throws IOException {
        List<String> names = copy.partNames();
        ReadAhead parts = new ReadAhead(archive, names);
        for (String name : names) {
            RecordFormat.forEachRow(name, ByteBuffer.wrap(parts.next()), receiver);
            receiver.endOfObject(/* isConsistent= */ false);
            observer.progress(++objectsRead, objectsTotal);
        }
    }

    private Moment readDeltas(List<ClippedDelta> deltas, Moment from, Moment copyEnd)
            throws IOException {
        Moment at = from;
        ReadAhead contents =
                new ReadAhead(archive, deltas.stream().map(each -> each.delta().name()).toList());
        for (int i = 0; i < deltas.size() && beyondGoal == null; i++) {
            ClippedDelta clipped = deltas.get(i);
            // Deltas may overlap. So if one is missing, a longer one later in the list may still
            // continue from here.
            boolean isNext =
                    clipped.delta().after().index() <= at.index()
                            && clipped.last().index() > at.index();
            try {
                byte[] content = contents.next();
                if (isNext) {
                    at =
                            apply(
                                    clipped,
                                    RecordFormat.entries(clipped.delta().name(), content),
                                    at,
                                    copyEnd);
                    deltaError = null;
                    receiver.endOfObject(at.index() >= copyEnd.index());
                }
            } catch (BadObjectException | WrongKeyException e) {
                if (deltaError == null && isNext) {
                    deltaError = e.getMessage();
                }
            }
            observer.progress(++objectsRead, objectsTotal);
        }
        return at;
    }

    /**
     * Passes on a delta's entries after {@code from}, up to the goal but at least up to {@code
     * copyEnd}. Returns the moment reached.
     */
    private Moment apply(
            ClippedDelta clipped, List<RecordFormat.Entry> entries, Moment from, Moment copyEnd)
            throws IOException {
        String name = clipped.delta().name();
        if (!clipped.delta().after().isSameEntry(from)
                && entries.stream().noneMatch(entry -> entry.moment().isSameEntry(from))) {
            throw new BadObjectException(name, "is from another cluster");
        }
        Moment at = from;
        for (RecordFormat.Entry entry : entries) {
            Moment moment = entry.moment();
            if (moment.index() <= at.index() || moment.index() > clipped.last().index()) {
                continue;
            }
            if (crossing != null) {
                replayed.add(at);
                replayed.add(moment);
            }
            if (beyondGoal != null) {
                continue;
            }
            if (moment.index() > copyEnd.index() && !includes(moment)) {
                beyondGoal = moment;
            } else {
                RecordFormat.forEachRow(name, entry.rows(), receiver);
                at = moment;
            }
        }
        return at;
    }

    /** Whether a moment is at or before the goal, even if a wrong clock has given it its time. */
    private boolean includes(Moment moment) {
        if (crossing == null) {
            return goal.includes(moment);
        }
        Moment before = crossing.before();
        return (before != null && moment.index() <= before.index())
                || (moment.index() < crossing.after().index() && goal.includes(moment));
    }

    /** Finds the goal's time in the history. Fails if it occurs twice, because of a set-back. */
    private TimeSearch.Crossing findTime(Moment first) throws IOException {
        TimeSearch search = new TimeSearch(goal);
        search.add(first);
        BackupHistory.ClippedDeltas deltas = history.deltasAfter(first.index());
        for (ClippedDelta clipped = deltas.next(); clipped != null; clipped = deltas.next()) {
            if (search.needsEntries(clipped.delta().after(), clipped.last())) {
                addEntries(search, clipped);
            }
            search.add(clipped.last());
        }
        TimeSearch.Crossing found = search.result();
        String jump = search.describeJump();
        if (jump != null) {
            observer.warn(jump);
        }
        return found;
    }

    private void addEntries(TimeSearch search, ClippedDelta clipped) throws IOException {
        String name = clipped.delta().name();
        try {
            for (RecordFormat.Entry entry : RecordFormat.entries(name, archive.read(name))) {
                if (entry.moment().index() < clipped.last().index()) {
                    search.add(entry.moment());
                }
            }
        } catch (BadObjectException | WrongKeyException _) {
            // The replay reports this if it needs the delta.
        }
    }

    /**
     * Warns if later revisions may also be from before the goal's time. The entries that a member
     * applies again after a crash get the time of the restart.
     */
    private void warnOfLateTimes(Moment reached) throws IOException {
        if (goal.millis() == RestoreGoal.ANY || beyondGoal == null) {
            return;
        }
        for (BackupHistory.Stretch stretch : history.stretchesAfter(reached.index())) {
            SegmentLabel label = stretch.segment().label();
            // After a restart, the member that wrote this segment may have applied the entries from
            // label.start() to label.own() again.
            if (label != null
                    && label.parent() != null
                    && label.start().index() <= reached.index()
                    && label.own().index() > reached.index()
                    && label.own().revision() > reached.revision()) {
                observer.warn(
                        String.format(
                                Locale.ROOT,
                                "the cluster was restarted after revision %d, and the revisions up to %d may be from before %s too",
                                reached.revision(),
                                label.own().revision(),
                                goal));
            }
        }
    }
}
