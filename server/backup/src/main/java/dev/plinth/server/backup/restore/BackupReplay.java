package dev.plinth.server.backup.restore;

import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.BackupHistory;
import dev.plinth.server.backup.archive.BackupHistory.Link;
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
 * Reads a history of a backup for a restore. It passes on the database rows that make up the state
 * at a {@link RestoreGoal}: those of the newest full copy before the goal, and then the changes,
 * which are stored in objects called deltas. If that copy is damaged, an older one and more changes
 * lead to the same state.
 */
public final class BackupReplay {
    /** Receives the rows. */
    public interface Receiver extends RecordFormat.Rows {
        /** Forgets all rows, because another copy follows. */
        void reset() throws IOException;

        /**
         * Tells the receiver that it has got all rows of one object.
         *
         * @param isComplete whether the rows so far are a state that the cluster had
         */
        void pause(boolean isComplete) throws IOException;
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

    // The state of the current attempt, which begins with one copy.
    private long done;
    private long total;

    /** The first entry after the goal; null until one has been read. */
    private @Nullable Moment beyondGoal;

    /** Why the next delta could not be used; null if no delta has failed. */
    private @Nullable String problem;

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
    }

    /**
     * Replays the history, and returns the moment that the receiver has then.
     *
     * @throws IOException if the goal cannot be reached. The message names what is missing or
     *     damaged
     */
    public Moment run() throws IOException {
        List<Copy> copies = history.copies();
        if (goal.millis() != RestoreGoal.ANY && !copies.isEmpty()) {
            requireUnambiguousTime(copies.getFirst().start());
        }
        long endIndex = history.last().endIndex();
        for (Copy copy : copies.reversed()) {
            Moment reached = goal.includes(copy.ready()) ? replay(copy) : null;
            if (reached == null) {
                continue;
            }
            if (beyondGoal != null || goal.isMetBy(reached) || reached.index() >= endIndex) {
                warnOfLateTimes(reached);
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
        List<Link> links = neededLinks(copy.start(), copy.ready());
        done = 0;
        total = (long) copy.partNames().size() + links.size();
        beyondGoal = null;
        problem = null;
        receiver.reset();
        try {
            readParts(copy);
        } catch (BadObjectException e) {
            observer.warn(e.getMessage() + "; looking for an older copy");
            return null;
        }
        Moment at = readDeltas(links, copy.start(), copy.ready());
        // A member may have merged deltas since they were listed. So list them again, for as long
        // as that leads further.
        for (Moment before = null; problem != null && !at.equals(before); ) {
            before = at;
            links = neededLinks(at, copy.ready());
            total += links.size();
            at = readDeltas(links, at, copy.ready());
        }
        if (at.index() < copy.ready().index()) {
            observer.warn(describeProblem(at) + "; looking for an older copy");
            return null;
        }
        return at;
    }

    /**
     * Lists the deltas after {@code from} that are needed to complete the copy at {@code ready}, or
     * that begin before the goal.
     */
    private List<Link> neededLinks(Moment from, Moment ready) throws IOException {
        List<Link> needed = new ArrayList<>();
        BackupHistory.Links links = history.links(from.index());
        boolean wasNeeded = true;
        for (Link link = links.next(); link != null; link = links.next()) {
            Moment after = link.delta().after();
            boolean isNeeded = after.index() <= ready.index() || goal.includes(after);
            // Take one more delta than seems needed. Members give the same entry different times,
            // so that delta may only seem to begin after the goal.
            if (isNeeded || wasNeeded) {
                needed.add(link);
            }
            wasNeeded = isNeeded;
        }
        return needed;
    }

    private String describeProblem(Moment reached) {
        return Objects.requireNonNullElse(
                problem, history.name() + " lacks the changes after entry " + reached.index());
    }

    private void readParts(Copy copy) throws IOException {
        List<String> names = copy.partNames();
        ReadAhead parts = new ReadAhead(archive, names);
        for (String name : names) {
            RecordFormat.rows(name, ByteBuffer.wrap(parts.next()), receiver);
            receiver.pause(/* isComplete= */ false);
            observer.progress(++done, total);
        }
    }

    private Moment readDeltas(List<Link> links, Moment from, Moment ready) throws IOException {
        Moment at = from;
        ReadAhead contents =
                new ReadAhead(archive, links.stream().map(link -> link.delta().name()).toList());
        for (int i = 0; i < links.size() && beyondGoal == null; i++) {
            Link link = links.get(i);
            // Deltas may overlap. So if one is missing, a longer one later in the list may still
            // continue from here.
            boolean isNext =
                    link.delta().after().index() <= at.index() && link.last().index() > at.index();
            try {
                byte[] content = contents.next();
                if (isNext) {
                    at = apply(link, RecordFormat.entries(link.delta().name(), content), at, ready);
                    problem = null;
                    receiver.pause(at.index() >= ready.index());
                }
            } catch (BadObjectException | WrongKeyException e) {
                if (problem == null && isNext) {
                    problem = e.getMessage();
                }
            }
            observer.progress(++done, total);
        }
        return at;
    }

    /**
     * Passes on a delta's entries after {@code from}, up to the goal but at least up to {@code
     * ready}. Returns the moment reached.
     */
    private Moment apply(Link link, List<RecordFormat.Entry> entries, Moment from, Moment ready)
            throws IOException {
        String name = link.delta().name();
        if (!link.delta().after().isSameEntry(from)
                && entries.stream().noneMatch(entry -> entry.moment().isSameEntry(from))) {
            throw new BadObjectException(name, "is from another cluster");
        }
        Moment at = from;
        for (RecordFormat.Entry entry : entries) {
            Moment moment = entry.moment();
            if (moment.index() <= at.index() || moment.index() > link.last().index()) {
                continue;
            }
            if (beyondGoal != null) {
                requireClockNotSetBack(beyondGoal, moment);
            } else if (moment.index() > ready.index() && !goal.includes(moment)) {
                beyondGoal = moment;
            } else {
                RecordFormat.rows(name, entry.rows(), receiver);
                at = moment;
            }
        }
        return at;
    }

    /** Fails if the time of the goal occurs twice in the history, because a clock was set back. */
    private void requireUnambiguousTime(Moment first) throws IOException {
        Moment beyond = goal.includes(first) ? null : first;
        BackupHistory.Links links = history.links(first.index());
        for (Link link = links.next(); link != null; link = links.next()) {
            if (beyond != null) {
                requireClockNotSetBack(beyond, link.last());
            } else if (!goal.includes(link.last())) {
                beyond = link.last();
            }
        }
    }

    /**
     * Fails if an entry after {@code beyond}, which is past the goal, has a time before the goal.
     */
    private void requireClockNotSetBack(Moment beyond, Moment later) throws IOException {
        if (goal.millis() != RestoreGoal.ANY
                && later.index() > beyond.index()
                && later.millis() < goal.millis() - RestoreGoal.SKEW_MILLIS) {
            throw new IOException(
                    "%s is ambiguous, because the clock went back: %s was followed by %s. Use --to-revision"
                            .formatted(goal, beyond, later));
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
        for (BackupHistory.Stretch stretch : history.since(reached.index())) {
            SegmentLabel label = stretch.segment().label();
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
