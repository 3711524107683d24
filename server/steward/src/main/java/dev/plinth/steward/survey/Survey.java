package dev.plinth.steward.survey;

import dev.plinth.server.state.cluster.ClusterMember;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.stream.Stream;

/**
 * The facts from which the steward's rules decide: this member's own state, and the reports that it
 * has just collected from the others.
 *
 * @param here this member's state from before the others were asked. So each member that it lists
 *     was added before that member's report was made
 * @param hasQuorum whether a linearizable read passed first. This member has then applied all that
 *     was committed when the survey began
 * @param recentIndex the log index that a member must have stored to count as working. A step needs
 *     two surveys, and in the second one this is an index that did not exist in the first.
 *     Otherwise it is the index that was committed between half an election timeout and a whole one
 *     ago
 */
public record Survey(LocalState here, boolean hasQuorum, long recentIndex, Reports reports) {

    /**
     * Returns the report with the newest list of members: the leader's if that is complete, and
     * otherwise this member's own. A member that damage has stalled applies no entries, and so
     * misses later changes of the membership.
     */
    public Report.Running newestView() {
        return reports.running().stream()
                // Only an incomplete report, of release 0.3.0, has 0 as learnersMax.
                .filter(other -> other.isLeader() && other.learnersMax() > 0)
                .filter(other -> other.clusterId() == here.own().clusterId())
                .findFirst()
                .orElse(here.own());
    }

    /** The members that this one knows and, if it may have stalled, those that were added since. */
    private Stream<ClusterMember> members() {
        Report.Running view = here.own().is(Report.Flag.DAMAGED) ? newestView() : here.own();
        return Stream.concat(
                here.members().stream(),
                view.members().stream().filter(each -> here.member(each.id()) == null));
    }

    /**
     * The reports of the other members, in a fixed order so that a logged reason names the same
     * member each time.
     */
    public Stream<Report.Running> others() {
        return members()
                .filter(each -> each.id() != here.selfId())
                .map(reports::of)
                .filter(Objects::nonNull);
    }

    /** Whether another member says that it is still warming up. */
    public boolean isCold(long id) {
        return others().anyMatch(other -> other.memberId() == id && other.is(Report.Flag.COLD));
    }

    /** The highest index that any member knows to be committed. */
    public long committedIndex() {
        return others().mapToLong(Report.Running::index).reduce(here.own().index(), Math::max);
    }

    /** An index that no member has stored or committed yet, as far as this survey knows. */
    public long nextIndex() {
        return 1
                + members()
                        .flatMapToLong(each -> storedIndex(each.id()).stream())
                        .reduce(committedIndex(), Math::max);
    }

    /**
     * How far a member has stored the log, according to its own report or a leader's. A commit
     * index proves nothing, since it rises without a disk. Empty if no report has the index. That
     * happens if the member runs etcd, or release 0.4.0 without the autopilot, and the leader runs
     * etcd or release 0.4.0 too.
     */
    public OptionalLong storedIndex(long id) {
        Stream<Long> stored =
                Stream.concat(Stream.of(here.storedIndexes()), others().map(Report.Running::stored))
                        .filter(indexes -> indexes.containsKey(id))
                        .map(indexes -> indexes.get(id));
        // A member only applies what it has stored.
        Stream<Long> applied =
                pilots().filter(pilot -> pilot.memberId() == id).map(Report.Pilot::appliedIndex);
        return Stream.concat(stored, applied).mapToLong(Long::longValue).max();
    }

    /** The reports of the other members' autopilots. */
    public Stream<Report.Pilot> pilots() {
        return others().map(Report.Running::pilot).filter(Objects::nonNull);
    }

    /** The reports of the other voters' autopilots. */
    public Stream<Report.Pilot> votingPilots() {
        return pilots().filter(pilot ->
                here.otherVoters().stream().anyMatch(voter -> voter.id() == pilot.memberId()));
    }
}
