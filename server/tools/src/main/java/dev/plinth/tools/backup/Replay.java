package dev.plinth.tools.backup;

import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.BadObjectException;
import dev.plinth.server.backup.archive.Copy;
import dev.plinth.server.backup.archive.Moment;
import dev.plinth.server.backup.archive.Piece;
import dev.plinth.server.backup.archive.Records;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Passes on the rows that make up the state at a goal: those of the newest copy before it, and then
 * the changes. If that copy is damaged, an older one and more changes lead to the same state.
 */
public final class Replay {
    /** Receives the rows. */
    public interface Receiver extends Records.Rows {
        /** Forgets all rows, because another copy follows. */
        void reset() throws IOException;

        /**
         * Called after each object.
         *
         * @param isComplete whether the rows so far are a state that the cluster had
         */
        void pause(boolean isComplete) throws IOException;
    }

    /** Shows how the work goes. */
    public interface Observer {
        /** So many objects are read. */
        void progress(long done, long total);

        /** Something is wrong, but there may be a way around it. */
        void warn(String problem);
    }

    private final Archive archive;
    private final Goal goal;
    private final Receiver receiver;
    private final Observer observer;

    // Of the current attempt.
    private long done;
    private long total;
    private boolean isGoalPassed;
    private @Nullable String problem;

    public Replay(Archive archive, Goal goal, Receiver receiver, Observer observer) {
        this.archive = archive;
        this.goal = goal;
        this.receiver = receiver;
        this.observer = observer;
    }

    /**
     * Replays a history, and returns the moment that the receiver has then.
     *
     * @throws IOException with the object that is in the way, and the last moment before it
     */
    public Moment run(String history) throws IOException {
        List<Copy> copies =
                archive.copies(history).stream()
                        .filter(copy -> goal.includes(copy.ready()))
                        .toList();
        for (Copy copy : copies.reversed()) {
            List<Piece> pieces = needed(archive.pieces(history, copy.start().index() + 1));
            done = 0;
            total = copy.parts() + (long) pieces.size();
            receiver.reset();
            try {
                readParts(copy);
            } catch (BadObjectException e) {
                observer.warn(e.getMessage() + "; looking for an older copy");
                continue;
            }
            Moment reached = readPieces(copy, pieces);
            if (reached.index() < copy.ready().index()) {
                observer.warn(problem(history, reached) + "; looking for an older copy");
                continue;
            }
            Moment end = pieces.isEmpty() ? reached : pieces.getLast().last();
            if (isGoalPassed || goal.isMetBy(reached) || end.index() <= reached.index()) {
                return reached;
            }
            throw new IOException(
                    problem(history, reached)
                            + ". The last moment before that which can be restored is "
                            + reached);
        }
        throw new IOException(
                "history %s has no intact copy for %s. \"backup verify\" shows what can be restored"
                        .formatted(history, goal));
    }

    /** Leaves out what follows the first piece that begins after the goal. */
    private List<Piece> needed(List<Piece> pieces) {
        int count = pieces.size();
        while (count > 1
                && !goal.includes(pieces.get(count - 2).after())
                && !goal.includes(pieces.get(count - 1).after())) {
            count--;
        }
        return pieces.subList(0, count);
    }

    private String problem(String history, Moment reached) {
        return Objects.requireNonNullElse(
                problem, history + " lacks the changes after entry " + reached.index());
    }

    private void readParts(Copy copy) throws IOException {
        List<String> names = copy.partNames();
        ReadAhead parts = new ReadAhead(archive, names);
        for (String name : names) {
            Records.rows(name, ByteBuffer.wrap(parts.next()), receiver);
            receiver.pause(false);
            observer.progress(++done, total);
        }
    }

    private Moment readPieces(Copy copy, List<Piece> pieces) throws IOException {
        Moment at = copy.start();
        isGoalPassed = false;
        problem = null;
        ReadAhead contents = new ReadAhead(archive, pieces.stream().map(Piece::name).toList());
        for (Piece piece : pieces) {
            try {
                byte[] content = contents.next();
                // After a missing piece, a longer one of another member may still cover it.
                if (piece.after().index() <= at.index() && piece.last().index() > at.index()) {
                    at = apply(piece, Records.entries(piece.name(), content), at, copy.ready());
                    problem = null;
                    receiver.pause(at.index() >= copy.ready().index());
                }
            } catch (BadObjectException e) {
                if (problem == null && piece.after().index() <= at.index()) {
                    problem = e.getMessage();
                }
            }
            observer.progress(++done, total);
            if (isGoalPassed) {
                break;
            }
        }
        return at;
    }

    private Moment apply(Piece piece, List<Records.Entry> entries, Moment from, Moment ready)
            throws IOException {
        if (!piece.after().isSameEntry(from)
                && entries.stream().noneMatch(entry -> entry.moment().isSameEntry(from))) {
            throw new BadObjectException(piece.name(), "is from another cluster");
        }
        Moment at = from;
        String name = piece.name();
        for (Records.Entry entry : entries) {
            Moment moment = entry.moment();
            if (moment.index() > at.index()) {
                if (moment.index() > ready.index() && !goal.includes(moment)) {
                    isGoalPassed = true;
                    break;
                }
                Records.rows(name, entry.rows(), receiver);
                at = moment;
            }
        }
        return at;
    }
}
