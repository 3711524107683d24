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
 * @param recentIndex the log index that a member must have stored to count as working. The steward
 *     makes two surveys before it takes a step. In the first, this is an earlier commit index,
 *     whose age is between half an election timeout and a whole one. In the second, it is an index
 *     that did not exist during the first
 */
public record Survey(LocalState here, boolean hasQuorum, long recentIndex, Reports reports) {

    /**
     * Returns the report with the newest list of members: the leader's if that is complete, and
     * otherwise this member's own. The leader's is preferred because a damaged member may have
     * stopped applying entries, and then misses later changes of the membership.
     */
    public Report.Running newestView() {
        return reports.running().stream()
                // Only an incomplete report, of release 0.3.0, has 0 as learnersMax.
                .filter(other -> other.isLeader() && other.learnersMax() > 0)
                .filter(other -> other.clusterId() == here.ownReport().clusterId())
                .findFirst()
                .orElse(here.ownReport());
    }

    /** The members that this one knows and, if it may have stalled, those that were added since. */
    private Stream<ClusterMember> members() {
        Report.Running view =
                here.ownReport().hasFlag(Report.Flag.DAMAGED) ? newestView() : here.ownReport();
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
        return others().anyMatch(
                        other -> other.memberId() == id && other.hasFlag(Report.Flag.COLD));
    }

    /** The highest index that any member knows to be committed. */
    public long committedIndex() {
        return others().mapToLong(Report.Running::commitIndex)
                .reduce(here.ownReport().commitIndex(), Math::max);
    }

    /** An index that no member has stored or committed yet, as far as this survey knows. */
    public long firstUnusedIndex() {
        return 1
                + members()
                        .flatMapToLong(each -> storedIndex(each.id()).stream())
                        .reduce(committedIndex(), Math::max);
    }

    /**
     * How far a member has stored the log, according to its own report or a leader's. A commit
     * index proves nothing, since it rises even if the disk has failed. Empty if neither of the two
     * reports the stored index. etcd never reports it. In release 0.4.0, a member reports only its
     * own index, and only with the autopilot.
     */
    public OptionalLong storedIndex(long id) {
        Stream<Long> stored =
                Stream.concat(
                                Stream.of(here.storedIndexes()),
                                others().map(Report.Running::storedIndexes))
                        .filter(indexes -> indexes.containsKey(id))
                        .map(indexes -> indexes.get(id));
        // A member only applies what it has stored.
        Stream<Long> applied =
                autopilots()
                        .filter(autopilot -> autopilot.memberId() == id)
                        .map(Report.AutopilotInfo::appliedIndex);
        return Stream.concat(stored, applied).mapToLong(Long::longValue).max();
    }

    /** The reports of the other members' autopilots. */
    public Stream<Report.AutopilotInfo> autopilots() {
        return others().map(Report.Running::autopilot).filter(Objects::nonNull);
    }

    /** The reports of the other voters' autopilots. */
    public Stream<Report.AutopilotInfo> voterAutopilots() {
        return autopilots()
                .filter(autopilot ->
                        here.otherVoters().stream()
                                .anyMatch(voter -> voter.id() == autopilot.memberId()));
    }
}
