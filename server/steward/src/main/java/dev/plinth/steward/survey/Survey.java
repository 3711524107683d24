package dev.plinth.steward.survey;

import dev.plinth.server.state.cluster.ClusterMember;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.stream.Stream;

/**
 * The facts from which the steward's rules decide: this member's own state, and the reports that it
 * has just collected from the others.
 *
 * @param here this member's state. It is read before the others are asked, so no report is older
 *     than its list of members
 * @param hasQuorum whether a linearizable read passed first. This member has then applied all that
 *     was committed when the survey began
 * @param recentIndex a member counts as working if it has stored this log index. The steward makes
 *     two surveys before it takes a step. The first uses what was committed half an election
 *     timeout to a whole one ago, which every healthy member has. The steward then writes a probe
 *     entry, and the second survey uses the index from {@code WriteProbe.requiredIndex}. A member
 *     that has stored the probe has a disk that works now
 */
public record Survey(LocalState here, boolean hasQuorum, long recentIndex, Reports reports) {

    /**
     * Returns the leader's report, or this member's own if the leader has given none that can be
     * used. The leader's list of members is preferred because a damaged member may have stopped
     * applying entries, and then misses later changes of the membership.
     */
    public Report.Running leaderOrOwnReport() {
        return reports.running().stream()
                // A report of release 0.3.0 lacks learnersMax, which then reads as 0. With
                // --max-learners=0, this skips the leader too, but no repair is possible then.
                .filter(other -> other.isLeader() && other.learnersMax() > 0)
                .filter(other -> other.clusterId() == here.ownReport().clusterId())
                .findFirst()
                .orElse(here.ownReport());
    }

    /**
     * The members that this member knows. If it is damaged, it may have missed additions, so this
     * includes the members that only the leader lists.
     */
    private Stream<ClusterMember> members() {
        Report.Running view =
                here.ownReport().hasFlag(Report.Flag.DAMAGED)
                        ? leaderOrOwnReport()
                        : here.ownReport();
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
     * The highest index that a member is known to have stored, from its own report or a leader's;
     * empty if it is unknown, as for an etcd. The member's commit index would prove nothing,
     * because it rises even if the disk has failed.
     */
    public OptionalLong storedIndex(long id) {
        Stream<Long> stored =
                Stream.concat(
                                Stream.of(here.storedIndexes()),
                                others().map(Report.Running::storedIndexes))
                        .filter(indexes -> indexes.containsKey(id))
                        .map(indexes -> indexes.get(id));
        // Release 0.4.0 reports no stored indexes, but its autopilot reports the applied index.
        // That is a lower bound, because it counts only stored entries.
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
