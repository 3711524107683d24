package dev.plinth.server.backup.restore;

import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.BackupHistory;
import dev.plinth.server.backup.archive.Copy;
import dev.plinth.server.backup.archive.Lineage;
import dev.plinth.server.backup.archive.Moment;
import dev.plinth.server.backup.archive.SegmentLabel;
import dev.plinth.server.backup.archive.SegmentListing;
import dev.plinth.server.backup.ownership.Succession;
import dev.plinth.server.state.cluster.HistoryId;
import dev.plinth.server.state.cluster.HistoryId.Beginning;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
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
     * @param earliestMillis the lowest time that can be restored. It is lower than that of {@code
     *     first} if the clock was ahead then
     */
    public record Candidate(
            String name,
            BackupHistory history,
            @Nullable Moment first,
            Moment last,
            long earliestMillis) {
        /** The ID of the cluster; empty if release 0.3 has written the history. */
        public String cluster() {
            return history.cluster();
        }

        /** Says how the history's cluster began, such as "founded"; empty if that is unknown. */
        public String beginning() throws IOException {
            HistoryId owner = history.owner();
            if (owner == null) {
                return "";
            }
            String how = owner.beginning().name().toLowerCase(Locale.ROOT);
            return owner.beginning() == Beginning.UPGRADED || owner.revision() == 0
                    ? how
                    : how + " at revision " + owner.revision();
        }

        private boolean beginsBefore(RestoreGoal goal) {
            return first != null
                    && first.revision() <= goal.revision()
                    && earliestMillis <= goal.millis();
        }

        /** Whether the goal lies between the first and the last moment. */
        private boolean covers(RestoreGoal goal) {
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
    private final Succession succession;
    private final List<Candidate> allCandidates = new ArrayList<>();

    /** The histories in a keyspace's folder that have no label. A label names the cluster. */
    private List<Candidate> unlabelled = List.of();

    private boolean isKeyspaceBackup;
    private boolean allowsIdleEnd;

    /**
     * Lists the histories of a target.
     *
     * @throws IOException if it has no history
     */
    public HistoryChoice(Archive archive) throws IOException {
        this(new SegmentListing(archive));
    }

    HistoryChoice(SegmentListing listing) throws IOException {
        this.listing = listing;
        this.succession = new Succession(listing);
        List<BackupHistory> histories = listing.histories();
        if (histories.isEmpty()) {
            throw new IOException("there is no backup at this URL");
        }
        for (BackupHistory history : histories) {
            boolean isNameShared =
                    histories.stream().filter(each -> each.name().equals(history.name())).count()
                            > 1;
            List<Copy> copies = history.copies();
            allCandidates.add(
                    new Candidate(
                            isNameShared ? history.lastSegment().name() : history.name(),
                            history,
                            copies.isEmpty() ? null : copies.getFirst().end(),
                            history.end(),
                            copies.stream()
                                    .mapToLong(copy -> copy.end().millis())
                                    .min()
                                    .orElse(0)));
        }
    }

    /**
     * Leaves only the histories of one keyspace, because other keyspaces with the same name may
     * have used its folder.
     *
     * @param cluster the keyspace's cluster ID; empty for the only keyspace that the folder has
     * @throws IOException if there is no such history
     */
    public void restrictToKeyspace(String cluster) throws IOException {
        isKeyspaceBackup = true;
        String wanted = cluster.isEmpty() ? allCandidates.getLast().cluster() : cluster;
        List<Candidate> own =
                allCandidates.stream()
                        .filter(each -> Lineage.isSame(each.cluster(), wanted))
                        .toList();
        if (cluster.isEmpty() && own.size() < allCandidates.size() && allCandidates.size() > 1) {
            throw new IOException(
                    "several keyspaces have had this name; choose a history with --history:"
                            + formatAsLines(allCandidates));
        }
        if (!cluster.isEmpty() && own.isEmpty()) {
            throw new IOException(
                    "the backup only has other keyspaces that had this name. If you do want their"
                            + " data, choose a history with --history:"
                            + formatAsLines(allCandidates));
        }
        if (!own.isEmpty()) {
            unlabelled = allCandidates.stream().filter(each -> each.cluster().isEmpty()).toList();
            allCandidates.retainAll(own);
        }
    }

    /**
     * Leaves only the histories with exactly this cluster ID, without those from before and after a
     * restore of the keyspace.
     *
     * @throws IOException if there is no such history
     */
    public void restrictToClusterId(String cluster) throws IOException {
        if (allCandidates.stream().noneMatch(each -> each.cluster().equals(cluster))) {
            throw new IOException(
                    "the backup has no history of cluster "
                            + cluster
                            + ", but:"
                            + formatAsLines(allCandidates));
        }
        allCandidates.removeIf(each -> !each.cluster().equals(cluster));
    }

    /**
     * Leaves only the histories of a keyspace that the cluster with this history ID has written, if
     * there are any. A clone or a forced copy of that cluster has keyspaces with the same cluster
     * IDs.
     */
    public void preferMainStore(String mainId) throws IOException {
        List<Candidate> ofOthers = new ArrayList<>();
        boolean hasOwn = false;
        for (Candidate each : allCandidates) {
            String main = each.history().mainId();
            hasOwn |= main.equals(mainId);
            if (!main.isEmpty() && !main.equals(mainId)) {
                ofOthers.add(each);
            }
        }
        if (hasOwn) {
            allCandidates.removeAll(ofOthers);
        }
    }

    /**
     * The histories that continue one after a gap, or stem from it by restores and forced starts,
     * oldest first.
     */
    public List<Candidate> descendantsOf(Candidate ancestor) throws IOException {
        List<Candidate> found = new ArrayList<>(List.of(ancestor));
        for (int i = 0; i < found.size(); i++) {
            BackupHistory earlier = found.get(i).history();
            for (Candidate other : allCandidates) {
                HistoryId owner = other.history().owner();
                if (!found.contains(other)
                        && (replaces(other, found.get(i))
                                || (owner != null && Succession.isParent(earlier, owner)))) {
                    found.add(other);
                }
            }
        }
        return allCandidates.stream()
                .filter(each -> found.contains(each) && !each.equals(ancestor))
                .toList();
    }

    /**
     * Accepts a time after the end of a history, unless changes are known to be missing there. An
     * idle keyspace stores no heartbeats, so its history ends with its last change.
     */
    public void allowIdleEnd() {
        allowsIdleEnd = true;
    }

    /** The histories with a name, or all of them if it is empty. There is at least one. */
    public List<Candidate> named(String name) throws IOException {
        List<Candidate> found =
                allCandidates.stream()
                        .filter(each -> name.isEmpty() || each.name().equals(name))
                        .toList();
        if (found.isEmpty()) {
            found = new ArrayList<>();
            // A history can also be chosen by the name of any of its folders.
            for (Candidate each : allCandidates) {
                if (each.history().name().equals(name)
                        || each.history().stretches().stream()
                                .anyMatch(stretch -> stretch.segment().name().equals(name))) {
                    found.add(each);
                }
            }
        }
        if (found.isEmpty()) {
            throw new IOException(
                    "there is no history " + name + ", but:" + formatAsLines(allCandidates));
        }
        return found;
    }

    public long highestRevision() {
        return allCandidates.stream().mapToLong(each -> each.last().revision()).max().orElseThrow();
    }

    /**
     * Chooses a history.
     *
     * @param name the user's choice; empty if there is none
     * @param warnings is told if the choice rests on clocks, or may not be what the user wants
     * @throws IOException if none or several fit. The message lists the candidates
     */
    public Candidate choose(String name, RestoreGoal goal, Consumer<String> warnings)
            throws IOException {
        List<Candidate> candidates = named(name);
        if (candidates.stream().allMatch(each -> each.first() == null)) {
            throw new IOException("the backup has no complete copy yet");
        }
        Candidate chosen =
                goal.equals(RestoreGoal.NEWEST)
                        ? chooseNewest(candidates, warnings)
                        : chooseForPastGoal(candidates, goal, warnings);
        if (!chosen.covers(goal)) {
            requireNoUnlabelledAfter(chosen);
        }
        return chosen;
    }

    /**
     * Fails if a segment without a label has later changes. A keyspace writes a label into every
     * segment. So this segment has lost its label, and it may continue the chosen history.
     */
    private void requireNoUnlabelledAfter(Candidate chosen) throws IOException {
        for (Candidate other : unlabelled) {
            if (other.last().millis() > chosen.last().millis()) {
                throw new IOException(
                        SegmentLabel.objectName(other.history().lastSegment().name())
                                + " is missing or damaged, and its folder has later changes."
                                + " Choose a history with --history:"
                                + formatAsLines(List.of(chosen, other)));
            }
        }
    }

    private Candidate chooseNewest(List<Candidate> candidates, Consumer<String> warnings)
            throws IOException {
        List<Candidate> current = currentHistories(candidates);
        Candidate newest = current.getLast();
        if (current.size() > 1) {
            // Histories of release 0.3 have no cluster ID. If the last history is one of them, it
            // counts as the newest, provided that all others ended before it began.
            for (Candidate other : current.subList(0, current.size() - 1)) {
                if (!newest.cluster().isEmpty()
                        || other.last().millis() >= start(newest).millis()) {
                    throw ambiguityError(RestoreGoal.NEWEST, current);
                }
            }
            warnings.accept(
                    "release 0.3 has not recorded which history is the newest; going by their clocks:"
                            + formatAsLines(current));
        }
        if (newest.first() == null) {
            throw new IOException(
                    "the newest state cannot be restored, because its history has no complete copy."
                            + " Choose an older one with --history:"
                            + formatAsLines(candidates));
        }
        warnOfLostWrites(newest, candidates, warnings);
        return newest;
    }

    /** Warns if a history that the newest one has replaced has writes that it lacks. */
    private void warnOfLostWrites(
            Candidate newest, List<Candidate> candidates, Consumer<String> warnings)
            throws IOException {
        HistoryId owner = newest.history().owner();
        for (Candidate other : candidates.reversed()) {
            String loss = owner == null ? null : Succession.describeLoss(owner, other.history());
            if (owner != null && loss != null) {
                warnings.accept(
                        "the newest history is that of a %s cluster, which %s of history %s. To take that one, use --history:%s"
                                .formatted(
                                        owner.beginning() == Beginning.FORCED
                                                ? "forced"
                                                : "restored",
                                        loss,
                                        other.name(),
                                        formatAsLines(List.of(other, newest))));
                return;
            }
        }
        if (candidates.stream()
                .anyMatch(each -> each.last().revision() > newest.last().revision())) {
            warnings.accept(
                    "the newest history ends at a lower revision than an earlier one, so the cluster was"
                            + " restored or has started empty. To take another one, use --history:"
                            + formatAsLines(candidates));
        }
    }

    /**
     * Returns the histories that no later history has replaced. Each may have the current state of
     * some cluster.
     */
    public List<Candidate> currentHistories(List<Candidate> candidates) throws IOException {
        List<Candidate> current = new ArrayList<>();
        for (Candidate each : candidates) {
            if (candidates.size() == 1 || !isReplaced(each)) {
                current.add(each);
            }
        }
        return current.isEmpty() ? withoutSuperseded(candidates) : current;
    }

    /** Leaves out each history whose last entry is also in another one that has a full copy. */
    public List<Candidate> withoutSuperseded(List<Candidate> candidates) throws IOException {
        List<Candidate> remaining = new ArrayList<>(candidates);
        for (Candidate each : candidates) {
            for (Candidate other : candidates) {
                if (other.first() != null && supersedes(other, each)) {
                    remaining.remove(each);
                }
            }
        }
        return remaining;
    }

    private boolean supersedes(Candidate one, Candidate other) throws IOException {
        return listing.supersedes(one.history().lastSegment(), other.history().lastSegment());
    }

    /**
     * Whether a later history of the same cluster, or of a restore of it, has taken the place of
     * this one.
     */
    private boolean isReplaced(Candidate candidate) throws IOException {
        for (Candidate other : allCandidates) {
            if (replaces(other, candidate)) {
                return true;
            }
        }
        return false;
    }

    boolean replaces(Candidate later, Candidate earlier) throws IOException {
        return succession.replaces(later.history(), earlier.history(), isKeyspaceBackup);
    }

    /**
     * Whether {@code later} begins after the end of {@code earlier} by index, revision and time, as
     * if it continued the same log after a gap.
     */
    private static boolean continuesLog(Candidate later, Candidate earlier) throws IOException {
        return earlier.last().mayPrecede(start(later));
    }

    /** The first moment that a history has, even if it cannot be restored. */
    public static Moment start(Candidate candidate) throws IOException {
        return candidate.history().start();
    }

    /** Chooses the history for a goal with a revision or a time. */
    private Candidate chooseForPastGoal(
            List<Candidate> candidates, RestoreGoal goal, Consumer<String> warnings)
            throws IOException {
        List<Candidate> covering = new ArrayList<>();
        for (Candidate each : candidates) {
            if (each.covers(goal) || isUnchangedUntil(each, goal)) {
                covering.add(each);
            }
        }
        List<Candidate> current = currentHistories(candidates);
        Candidate idle =
                covering.isEmpty() && allowsIdleEnd ? findIdleHistory(candidates, goal) : null;
        if (idle != null) {
            return idle;
        }
        if (covering.isEmpty()) {
            // Allow a time just after the end. A user who notes the time after the last write gets
            // a slightly later time than that write has.
            for (Candidate each : current) {
                if (each.beginsBefore(goal)
                        && goal.millis() <= each.last().millis() + RestoreGoal.SKEW_MILLIS) {
                    covering.add(each);
                    warnings.accept(
                            "the backup ends shortly before "
                                    + goal
                                    + ", with "
                                    + each.last()
                                    + "; it lacks any change in between");
                }
            }
        }
        if (covering.isEmpty()) {
            throw notCoveredError(candidates, goal);
        }
        Candidate chosen = covering.getLast();
        List<Candidate> chosenAndRivals = new ArrayList<>();
        for (Candidate other : candidates) {
            // A rival is a history that the user might mean instead. A history that covers the goal
            // is a rival if its state there differs.
            // A history that ends before the goal is a rival if its cluster may still run, because
            // that cluster must not get the state of another one. There are two exceptions: it is
            // from release 0.3 and ended before the chosen one began, or the goal is a revision and
            // the chosen history has been replaced.
            boolean isRival =
                    covering.contains(other)
                            ? !haveSameStateAt(other, chosen, goal)
                            : current.contains(other)
                                    && other.beginsBefore(goal)
                                    && !(other.cluster().isEmpty()
                                            && other.last().millis() < start(chosen).millis())
                                    && (goal.revision() == RestoreGoal.ANY
                                            || current.contains(chosen));
            if (isRival || other.equals(chosen)) {
                chosenAndRivals.add(other);
            }
        }
        if (chosenAndRivals.size() > 1) {
            throw ambiguityError(goal, chosenAndRivals);
        }
        warnOfLongerHistory(chosen, covering, goal, warnings);
        return chosen;
    }

    /**
     * Warns if the chosen history ends at the goal, while a deposed leader's last upload continues
     * the same log. The longer history is not chosen, because it may need another key.
     */
    private void warnOfLongerHistory(
            Candidate chosen, List<Candidate> covering, RestoreGoal goal, Consumer<String> warnings)
            throws IOException {
        for (Candidate other : covering) {
            if (goal.includes(chosen.last()) && supersedes(other, chosen)) {
                warnings.accept(
                        "a longer history may have later changes at "
                                + goal
                                + ", for example of leases or users. To take it, use --history "
                                + other.name());
            }
        }
    }

    /**
     * Returns the history that was the current one at the goal's time, although it ends earlier
     * because the keyspace was idle; null if there is none.
     */
    private @Nullable Candidate findIdleHistory(List<Candidate> candidates, RestoreGoal goal)
            throws IOException {
        Candidate lastStarted = null;
        for (Candidate each : candidates) {
            // A deposed leader's last upload can make the earlier history the longer one.
            if (start(each).millis() <= goal.millis()
                    && (lastStarted == null || !supersedes(lastStarted, each))) {
                lastStarted = each;
            }
        }
        if (goal.millis() == RestoreGoal.ANY
                || lastStarted == null
                || !lastStarted.beginsBefore(goal)) {
            return null;
        }
        for (Candidate next : allCandidates) {
            // The same log goes on after a gap, in which the keyspace was not idle.
            if (next.cluster().equals(lastStarted.cluster()) && continuesLog(next, lastStarted)) {
                return null;
            }
        }
        for (Candidate other : candidates) {
            // The longer history may have later changes of the same log in an unreadable object.
            if (other.history().name().equals(lastStarted.history().name())
                    && other.last().index() > lastStarted.last().index()
                    && !listing.isSuccessor(
                            lastStarted.history().lastSegment(), other.history().lastSegment())) {
                throw ambiguityError(goal, List.of(other, lastStarted));
            }
        }
        return lastStarted;
    }

    /**
     * Whether the goal's time lies in the gap between a history and the next one, and no key has
     * changed in that gap.
     */
    private boolean isUnchangedUntil(Candidate candidate, RestoreGoal goal) throws IOException {
        if (goal.millis() == RestoreGoal.ANY || !candidate.beginsBefore(goal)) {
            return false;
        }
        for (Candidate next : allCandidates) {
            Moment first = next.first();
            if (first != null
                    && first.millis() > goal.millis()
                    && first.revision() == candidate.last().revision()
                    && continuesLog(next, candidate)) {
                return true;
            }
        }
        return false;
    }

    /** Whether two histories that both cover the goal have the same state there. */
    private boolean haveSameStateAt(Candidate one, Candidate other, RestoreGoal goal)
            throws IOException {
        boolean meetAtGoal =
                one.last().revision() == goal.revision()
                        && Objects.requireNonNull(other.first()).revision() == goal.revision();
        return meetAtGoal
                || segmentAt(one, goal).equals(segmentAt(other, goal))
                || supersedes(one, other)
                || supersedes(other, one);
    }

    /** Returns the name of the segment in which a history reaches the goal. */
    private static String segmentAt(Candidate candidate, RestoreGoal goal) throws IOException {
        for (BackupHistory.Stretch stretch : candidate.history().stretches()) {
            Moment limit = stretch.limit();
            if (limit != null && (!goal.includes(limit) || goal.isExactlyAt(limit))) {
                return stretch.segment().name();
            }
        }
        return candidate.history().lastSegment().name();
    }

    private IOException notCoveredError(List<Candidate> candidates, RestoreGoal goal)
            throws IOException {
        List<Candidate> before =
                withoutSuperseded(
                        candidates.stream().filter(each -> each.beginsBefore(goal)).toList());
        String last =
                goal.millis() == RestoreGoal.ANY || before.isEmpty()
                        ? ""
                        : " The last moment before it is " + before.getLast().last() + ".";
        return new IOException(
                "the backup does not have "
                        + goal
                        + "."
                        + last
                        + " It has:"
                        + formatAsLines(candidates));
    }

    private static IOException ambiguityError(RestoreGoal goal, List<Candidate> rivals)
            throws IOException {
        StringBuilder lines = new StringBuilder();
        for (Candidate each : rivals) {
            String beginning = each.beginning();
            lines.append("\n  ")
                    .append(each)
                    .append(beginning.isEmpty() ? "" : " (" + beginning + ")");
        }
        return new IOException(
                "several histories may have " + goal + "; choose one with --history:" + lines);
    }

    static String formatAsLines(List<Candidate> candidates) {
        return candidates.stream().map(each -> "\n  " + each).collect(Collectors.joining());
    }
}
