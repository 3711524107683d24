package dev.plinth.steward.survey;

import dev.plinth.api.etcdserverpb.AlarmMember;
import dev.plinth.api.etcdserverpb.AlarmType;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.MemberIds;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The state of a member and of its cluster at one moment, as far as the member knows it without
 * asking the others. The steward's rules call it {@code here}.
 *
 * @param ownReport the member's own report, without the parts that its steward and autopilot add
 * @param connectedNanos by member ID, for how long each other member has been connected. A
 *     disconnected member has no entry
 * @param storedIndexes by member ID, how far each member has stored the log. A follower only knows
 *     its own index
 * @param compactedRevision the revision of the last compaction that has finished; at most 0 if
 *     there is none
 * @param isAutopilotPaused whether this member has applied a pause of the autopilot
 * @param syncs how often the log was synced since the start
 * @param syncsNanos how long all those syncs took
 */
public record LocalState(
        Report.Running ownReport,
        long appliedIndex,
        Map<Long, Long> connectedNanos,
        Map<Long, Long> storedIndexes,
        List<AlarmMember> alarms,
        DatabaseSpace space,
        long compactedRevision,
        boolean isAutopilotPaused,
        long syncs,
        long syncsNanos) {

    public long selfId() {
        return ownReport.memberId();
    }

    /** Returns the leader's ID; 0 if this member knows no leader. */
    public long leaderId() {
        return ownReport.leaderId();
    }

    public List<ClusterMember> members() {
        return ownReport.members();
    }

    /** Returns null if there is no such member. A new member does not even know itself at first. */
    public @Nullable ClusterMember member(long id) {
        return members().stream().filter(each -> each.id() == id).findAny().orElse(null);
    }

    public List<ClusterMember> others() {
        return members().stream().filter(each -> each.id() != selfId()).toList();
    }

    public List<ClusterMember> otherVoters() {
        return others().stream().filter(each -> !each.isLearner()).toList();
    }

    /** The peer URLs of the other members. */
    public List<String> otherUrls() {
        return others().stream().flatMap(each -> each.peerUrls().stream()).toList();
    }

    public boolean isLearner() {
        ClusterMember self = member(selfId());
        return self != null && self.isLearner();
    }

    /**
     * Whether this member leads, or is connected to its leader. The leader's ID is not enough: a
     * new member keeps the ID of a failed leader until it knows that it is a learner.
     */
    public boolean hasLeader() {
        return ownReport.isLeader() || isConnectedFor(leaderId(), /* nanos= */ 0);
    }

    /** Whether a member is connected now, and has been for at least {@code nanos}. */
    public boolean isConnectedFor(long id, long nanos) {
        return connectedNanos.getOrDefault(id, -1L) >= nanos;
    }

    /** Returns the member IDs of the active alarms of this type. */
    public List<Long> membersWithAlarm(AlarmType type) {
        return alarms.stream()
                .filter(alarm -> alarm.getAlarm() == type)
                .map(AlarmMember::getMemberID)
                .toList();
    }

    /**
     * Whether a member may have wrong keys, because a CORRUPT alarm names it or member 0. An alarm
     * for member 0 means that it is unknown which member is wrong.
     */
    public boolean mayBeCorrupt(long id) {
        return membersWithAlarm(AlarmType.CORRUPT).stream()
                .anyMatch(named -> named == id || named == 0);
    }

    /** The member's name, or its id if it has none. */
    public String name(long id) {
        ClusterMember known = member(id);
        return known != null && !known.name().isEmpty() ? known.name() : MemberIds.text(id);
    }
}
