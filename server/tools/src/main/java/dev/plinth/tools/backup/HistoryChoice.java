package dev.plinth.tools.backup;

import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.Copy;
import dev.plinth.server.backup.archive.Moment;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/** Finds the history with a goal. It never guesses between clusters that both have it. */
public final class HistoryChoice {
    /** Histories that overlap for longer than the clocks of members differ are of two clusters. */
    private static final long OVERLAP_MILLIS = 5000;

    private record Extent(String history, Moment first, Moment last) {
        @Override
        public String toString() {
            return "\n  " + history + ": " + first + " to " + last;
        }
    }

    private HistoryChoice() {}

    /**
     * Returns the name of a history.
     *
     * @param named the user's choice; empty if there is none
     * @throws IOException with the histories that there are
     */
    public static String choose(Archive archive, String named, Goal goal) throws IOException {
        List<Extent> all = new ArrayList<>();
        for (String history : histories(archive, named)) {
            List<Copy> copies = archive.copies(history);
            if (!copies.isEmpty()) {
                all.add(
                        new Extent(
                                history, copies.getFirst().ready(), archive.end(copies.getLast())));
            }
        }
        if (all.isEmpty()) {
            throw new IOException("the backup has no complete copy yet");
        }
        all.sort(Comparator.comparingLong(extent -> extent.first().millis()));
        List<Extent> found =
                all.stream()
                        .filter(extent -> goal.includes(extent.first()))
                        .filter(extent ->
                                goal.revision() == Goal.ANY
                                        || goal.revision() <= extent.last().revision())
                        .toList();
        if (found.isEmpty()) {
            throw new IOException("the backup does not have " + goal + ". It has:" + lines(all));
        }
        Extent chosen = found.getLast();
        List<Extent> rivals = found.stream().filter(each -> competes(each, chosen, goal)).toList();
        if (rivals.size() > 1) {
            throw new IOException(
                    "several histories have "
                            + goal
                            + "; choose one with --history:"
                            + lines(rivals));
        }
        if (goal.millis() != Goal.ANY && found.size() < all.size()) {
            requireNoGap(chosen, all.get(found.size()), goal);
        }
        return chosen.history();
    }

    /** The named history, or else all of them. There is at least one. */
    public static List<String> histories(Archive archive, String named) throws IOException {
        List<String> all = archive.histories();
        if (all.isEmpty()) {
            throw new IOException("there is no backup at this URL");
        }
        if (!named.isEmpty() && !all.contains(named)) {
            throw new IOException(
                    "there is no history " + named + ", but: " + String.join(", ", all));
        }
        return named.isEmpty() ? all : List.of(named);
    }

    private static boolean competes(Extent other, Extent chosen, Goal goal) {
        if (other.equals(chosen)) {
            return true;
        }
        if (goal.revision() == Goal.ANY) {
            return other.last().millis() > chosen.first().millis() + OVERLAP_MILLIS;
        }
        // After a restart, one history ends with the revision with which the next begins.
        return other.last().revision() != chosen.first().revision();
    }

    private static void requireNoGap(Extent before, Extent after, Goal goal) throws IOException {
        if (goal.millis() > before.last().millis()
                && after.first().revision() > before.last().revision()) {
            throw new IOException(
                    "the backup has a gap at %s. The last moment before it is %s, and the next is %s"
                            .formatted(goal, before.last(), after.first()));
        }
    }

    private static String lines(List<Extent> extents) {
        return String.join("", extents.stream().map(Extent::toString).toList());
    }
}
