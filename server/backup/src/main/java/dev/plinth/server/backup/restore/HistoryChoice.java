package dev.plinth.server.backup.restore;

import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.BackupHistory;
import dev.plinth.server.backup.archive.Copy;
import dev.plinth.server.backup.archive.Lineage;
import dev.plinth.server.backup.archive.Moment;
import dev.plinth.server.backup.archive.Segment;
import dev.plinth.server.backup.archive.SegmentLabel;
import dev.plinth.server.backup.archive.SegmentListing;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the history of a backup from which to restore a {@link RestoreGoal}. A history is a
 * series of full copies and changes without a gap, stored in a chain of folders (segments). A
 * target can have several histories, of one cluster or of several. This class fails rather than
 * guess between clusters, or take an older state in place of one that the backup lacks.
 */
public final class HistoryChoice {
    /**
     * A history with the period that it covers, as the user sees it.
     *
     * @param name the name for {@code --history}, which is unique in the target
     * @param first the first moment that can be restored; null if there is no complete copy
     */
    public record Extent(String name, BackupHistory history, @Nullable Moment first, Moment last) {
        /** The ID of the cluster; empty if release 0.3 has written the history. */
        public String cluster() {
            SegmentLabel label = history.last().label();
            return label == null ? "" : label.cluster();
        }

        private boolean beginsBefore(RestoreGoal goal) {
            return first != null && goal.includes(first);
        }

        /** Whether the goal lies between the first and the last moment. */
        private boolean has(RestoreGoal goal) {
            return beginsBefore(goal)
                    && (goal.revision() <= last.revision() || goal.millis() <= last.millis());
        }

        @Override
        public String toString() {
            return name
                    + (cluster().isEmpty() ? "" : " of cluster " + cluster())
                    + ": "
                    + (first == null ? "no complete copy, and changes up" : first)
                    + " to "
                    + last;
        }
    }

    private final SegmentListing listing;
    private final List<Extent> all = new ArrayList<>();

    /** The histories in a keyspace's folder whose label, which names their cluster, is missing. */
    private List<Extent> unlabelled = List.of();

    private boolean isOfKeyspace;
    private boolean mayBeIdle;

    /**
     * Lists the histories of a target.
     *
     * @throws IOException if it has no history
     */
    public HistoryChoice(Archive archive) throws IOException {
        listing = new SegmentListing(archive);
        List<BackupHistory> histories = listing.histories();
        if (histories.isEmpty()) {
            throw new IOException("there is no backup at this URL");
        }
        for (BackupHistory history : histories) {
            boolean isShared =
                    histories.stream().filter(each -> each.name().equals(history.name())).count()
                            > 1;
            List<Copy> copies = history.copies();
            all.add(
                    new Extent(
                            isShared ? history.last().name() : history.name(),
                            history,
                            copies.isEmpty() ? null : copies.getFirst().ready(),
                            Objects.requireNonNull(history.last().end())));
        }
    }

    /**
     * Leaves only the histories of one keyspace, because other keyspaces with the same name may
     * have used its folder.
     *
     * @param cluster the keyspace's cluster ID; empty for the only keyspace that the folder has
     * @throws IOException if there is no such history
     */
    public void keepKeyspace(String cluster) throws IOException {
        isOfKeyspace = true;
        String wanted = cluster.isEmpty() ? all.getLast().cluster() : cluster;
        List<Extent> own =
                all.stream().filter(each -> Lineage.isSame(each.cluster(), wanted)).toList();
        if (cluster.isEmpty() && own.size() < all.size() && all.size() > 1) {
            throw new IOException(
                    "several keyspaces have had this name; choose a history with --history:"
                            + lines(all));
        }
        if (!cluster.isEmpty() && own.isEmpty()) {
            throw new IOException(
                    "the backup only has other keyspaces that had this name. If you do want their"
                            + " data, choose a history with --history:"
                            + lines(all));
        }
        if (!own.isEmpty()) {
            unlabelled = all.stream().filter(each -> each.cluster().isEmpty()).toList();
            all.retainAll(own);
        }
    }

    /**
     * Leaves only the histories with exactly this cluster ID, without those from before and after a
     * restore of the keyspace.
     *
     * @throws IOException if there is no such history
     */
    public void keepGroup(String cluster) throws IOException {
        if (all.stream().noneMatch(each -> each.cluster().equals(cluster))) {
            throw new IOException(
                    "the backup has no history of cluster " + cluster + ", but:" + lines(all));
        }
        all.removeIf(each -> !each.cluster().equals(cluster));
    }

    /**
     * Accepts a time after the end of a history, unless changes are known to be missing there. An
     * idle keyspace stores no heartbeats, so its history ends with its last change.
     */
    public void allowIdleEnd() {
        mayBeIdle = true;
    }

    /** The histories with a name, or all of them if it is empty. There is at least one. */
    public List<Extent> named(String name) throws IOException {
        List<Extent> found =
                all.stream().filter(each -> name.isEmpty() || each.name().equals(name)).toList();
        if (found.isEmpty()) {
            found = new ArrayList<>();
            // A history can also be chosen by the name of any of its folders.
            for (Extent each : all) {
                if (each.history().name().equals(name)
                        || each.history().stretches().stream()
                                .anyMatch(stretch -> stretch.segment().name().equals(name))) {
                    found.add(each);
                }
            }
        }
        if (found.isEmpty()) {
            throw new IOException("there is no history " + name + ", but:" + lines(all));
        }
        return found;
    }

    public long highestRevision() {
        return all.stream().mapToLong(each -> each.last().revision()).max().orElseThrow();
    }

    /**
     * Chooses a history.
     *
     * @param name the user's choice; empty if there is none
     * @param warnings is told if the choice rests on clocks, or may not be what the user wants
     * @throws IOException if none or several fit. The message lists the candidates
     */
    public Extent choose(String name, RestoreGoal goal, Consumer<String> warnings)
            throws IOException {
        List<Extent> offered = named(name);
        if (offered.stream().allMatch(each -> each.first() == null)) {
            throw new IOException("the backup has no complete copy yet");
        }
        Extent chosen =
                goal.equals(RestoreGoal.NEWEST)
                        ? chooseNewest(offered, warnings)
                        : chooseForPastGoal(offered, goal, warnings);
        if (!chosen.has(goal)) {
            requireNoUnlabelledAfter(chosen);
        }
        return chosen;
    }

    /**
     * Fails if a segment without a label has later changes. Each segment of a keyspace has had a
     * label, so such a segment has lost it, and may continue the chosen history.
     */
    private void requireNoUnlabelledAfter(Extent chosen) throws IOException {
        for (Extent other : unlabelled) {
            if (other.last().millis() > chosen.last().millis()) {
                throw new IOException(
                        SegmentLabel.name(other.history().last().name())
                                + " is missing or damaged, and its folder has later changes."
                                + " Choose a history with --history:"
                                + lines(List.of(chosen, other)));
            }
        }
    }

    private Extent chooseNewest(List<Extent> offered, Consumer<String> warnings)
            throws IOException {
        List<Extent> unfollowed = open(offered);
        Extent last = unfollowed.getLast();
        if (unfollowed.size() > 1) {
            // Only for histories of release 0.3, which have no cluster ID, may the clocks decide,
            // and only if the others ended before the last one began.
            for (Extent other : unfollowed.subList(0, unfollowed.size() - 1)) {
                if (!last.cluster().isEmpty() || other.last().millis() >= start(last).millis()) {
                    throw ambiguityError(RestoreGoal.NEWEST, unfollowed);
                }
            }
            warnings.accept(
                    "release 0.3 has not recorded which history is the newest; going by their clocks:"
                            + lines(unfollowed));
        }
        if (last.first() == null) {
            throw new IOException(
                    "the newest state cannot be restored, because its history has no complete copy."
                            + " Choose an older one with --history:"
                            + lines(offered));
        }
        if (offered.stream().anyMatch(each -> each.last().revision() > last.last().revision())) {
            warnings.accept(
                    "the newest history ends at a lower revision than an earlier one, so the cluster was"
                            + " restored or has started empty. To take another one, use --history:"
                            + lines(offered));
        }
        return last;
    }

    /**
     * Returns the histories that no later history has followed. Each may have the current state of
     * some cluster.
     */
    public List<Extent> open(List<Extent> offered) throws IOException {
        List<Extent> unfollowed = new ArrayList<>();
        for (Extent each : offered) {
            if (offered.size() == 1 || !isFollowed(each)) {
                unfollowed.add(each);
            }
        }
        return unfollowed.isEmpty() ? offered : unfollowed;
    }

    /**
     * Whether a later history of the same cluster, or of a restore of it, has taken the place of
     * this one.
     */
    private boolean isFollowed(Extent extent) throws IOException {
        Segment last = extent.history().last();
        for (Segment other : listing.segments()) {
            if (listing.succeeds(other, last)) {
                return true;
            }
        }
        for (Extent other : all) {
            // A restore changes the cluster ID, but keeps its lineage. Of the raft groups that a
            // keyspace has had, only one is active at a time.
            if (!other.cluster().equals(extent.cluster())
                    && Lineage.isSame(other.cluster(), extent.cluster())
                    && other.history().last().number() > last.number()
                    // But a main store may keep running beside a trial restore of it, so it must
                    // have ended before the other began.
                    && (isOfKeyspace
                            || extent.last().millis()
                                    <= start(other).millis() + RestoreGoal.SKEW_MILLIS)) {
                return true;
            }
            boolean isUnlabelled = other.cluster().isEmpty() || extent.cluster().isEmpty();
            if ((isUnlabelled && continuesLog(other, extent))
                    || listing.overtakes(other.history().last(), last)) {
                return true;
            }
        }
        return false;
    }

    /**
     * Whether {@code later} begins after the end of {@code earlier} by index, revision and time, as
     * if it continued the same log after a gap.
     */
    private static boolean continuesLog(Extent later, Extent earlier) throws IOException {
        Moment start = start(later);
        Moment end = earlier.last();
        return start.index() > end.index()
                && start.revision() >= end.revision()
                && start.millis() + RestoreGoal.SKEW_MILLIS > end.millis();
    }

    /** The first moment that a history has, even if it cannot be restored. */
    public static Moment start(Extent extent) throws IOException {
        for (BackupHistory.Stretch stretch : extent.history().stretches()) {
            Moment first = stretch.segment().first();
            if (first != null) {
                return first;
            }
        }
        return extent.last();
    }

    /** Chooses the history for a goal with a revision or a time. */
    private Extent chooseForPastGoal(
            List<Extent> offered, RestoreGoal goal, Consumer<String> warnings) throws IOException {
        List<Extent> found = new ArrayList<>();
        for (Extent each : offered) {
            if (each.has(goal) || isUnchangedUntil(each, goal)) {
                found.add(each);
            }
        }
        List<Extent> unfollowed = open(offered);
        Extent idle = found.isEmpty() && mayBeIdle ? idleAt(offered, goal) : null;
        if (idle != null) {
            return idle;
        }
        if (found.isEmpty()) {
            // Allow a time just after the end. A user who notes the time after the last write gets
            // a slightly later time than that write has.
            for (Extent each : unfollowed) {
                if (each.beginsBefore(goal)
                        && goal.millis() <= each.last().millis() + RestoreGoal.SKEW_MILLIS) {
                    found.add(each);
                    warnings.accept(
                            "the backup ends shortly before "
                                    + goal
                                    + ", with "
                                    + each.last()
                                    + "; it lacks any change in between");
                }
            }
        }
        if (found.isEmpty()) {
            throw notCoveredError(offered, goal);
        }
        Extent chosen = found.getLast();
        List<Extent> rivals = new ArrayList<>();
        for (Extent other : offered) {
            // A history that has the goal is a rival if its state there differs. One that ends
            // before the goal is a rival if its cluster may still run, because that cluster must
            // not get the state of another one.
            boolean isRival =
                    found.contains(other)
                            ? !agree(other, chosen, goal)
                            : unfollowed.contains(other)
                                    && other.beginsBefore(goal)
                                    && !(other.cluster().isEmpty()
                                            && other.last().millis() < start(chosen).millis())
                                    && (goal.revision() == RestoreGoal.ANY
                                            || unfollowed.contains(chosen));
            if (isRival || other.equals(chosen)) {
                rivals.add(other);
            }
        }
        if (rivals.size() > 1) {
            throw ambiguityError(goal, rivals);
        }
        return chosen;
    }

    /**
     * Returns the history that was the current one at the goal's time, although it ends earlier
     * because the keyspace was idle; null if there is none.
     */
    private @Nullable Extent idleAt(List<Extent> offered, RestoreGoal goal) throws IOException {
        Extent present = null;
        for (Extent each : offered) {
            present = start(each).millis() <= goal.millis() ? each : present;
        }
        if (goal.millis() == RestoreGoal.ANY || present == null || !present.beginsBefore(goal)) {
            return null;
        }
        for (Extent next : all) {
            // The same log goes on after a gap, in which the keyspace was not idle.
            if (next.cluster().equals(present.cluster()) && continuesLog(next, present)) {
                return null;
            }
        }
        return present;
    }

    /**
     * Whether the goal's time lies in the gap between a history and the next one, and no key has
     * changed in that gap.
     */
    private boolean isUnchangedUntil(Extent extent, RestoreGoal goal) throws IOException {
        if (goal.millis() == RestoreGoal.ANY || !extent.beginsBefore(goal)) {
            return false;
        }
        for (Extent next : all) {
            Moment first = next.first();
            if (first != null
                    && first.millis() > goal.millis()
                    && first.revision() == extent.last().revision()
                    && continuesLog(next, extent)) {
                return true;
            }
        }
        return false;
    }

    /** Whether two histories that both cover the goal have the same state there. */
    private boolean agree(Extent one, Extent other, RestoreGoal goal) throws IOException {
        Segment oneLast = one.history().last();
        Segment otherLast = other.history().last();
        boolean meetAtGoal =
                one.last().revision() == goal.revision()
                        && Objects.requireNonNull(other.first()).revision() == goal.revision();
        return meetAtGoal
                || segmentAt(one, goal).equals(segmentAt(other, goal))
                || listing.overtakes(oneLast, otherLast)
                || listing.overtakes(otherLast, oneLast);
    }

    /** Returns the name of the segment in which a history reaches the goal. */
    private static String segmentAt(Extent extent, RestoreGoal goal) throws IOException {
        for (BackupHistory.Stretch stretch : extent.history().stretches()) {
            Moment limit = stretch.limit();
            if (limit != null && (!goal.includes(limit) || goal.isMetBy(limit))) {
                return stretch.segment().name();
            }
        }
        return extent.history().last().name();
    }

    private static IOException notCoveredError(List<Extent> offered, RestoreGoal goal) {
        List<Extent> before = offered.stream().filter(each -> each.beginsBefore(goal)).toList();
        String last =
                goal.millis() == RestoreGoal.ANY || before.isEmpty()
                        ? ""
                        : " The last moment before it is " + before.getLast().last() + ".";
        return new IOException(
                "the backup does not have " + goal + "." + last + " It has:" + lines(offered));
    }

    private static IOException ambiguityError(RestoreGoal goal, List<Extent> rivals) {
        return new IOException(
                "several histories may have "
                        + goal
                        + "; choose one with --history:"
                        + lines(rivals));
    }

    private static String lines(List<Extent> extents) {
        return extents.stream().map(each -> "\n  " + each).collect(Collectors.joining());
    }
}
