package dev.plinth.steward.rules;

import dev.plinth.api.etcdserverpb.AlarmType;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.Quorum;
import dev.plinth.steward.survey.LocalState;
import dev.plinth.steward.survey.Report;
import dev.plinth.steward.survey.Survey;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Says which of the steward's steps are safe for its own raft group. The steward takes no step to
 * which this class objects. A member may be:
 *
 * <ul>
 *   <li><em>up</em>: it responds and is connected.
 *   <li><em>sound</em>: it is up, undamaged, not stopping, not suspected of wrong keys, and has
 *       just stored an entry. Only a sound member can stand in for another. An unsound one may be
 *       unable to commit or apply a change, or to give the right data to a new member.
 *   <li><em>lost</em>: it will never run again, because its pod is waiting to join the cluster with
 *       a new member id.
 * </ul>
 *
 * <p>A member that does not respond is none of these.
 */
public record Safety(Survey survey) {
    /** The reason if a linearizable read has failed. */
    public static final String NO_QUORUM = "no quorum confirms a leader";

    /** The reason if this member has not stored a recent entry. */
    public static final String OWN_DISK_BEHIND = "this member's disk is behind";

    /** The reason if all places for learners are taken. */
    public static final String TOO_MANY_LEARNERS =
            "there is no room for another learner; raise --max-learners on all members";

    /**
     * How many entries a member may be behind in applying. A member that is further behind refuses
     * its own clients' writes.
     */
    private static final long APPLY_LAG_MAX = 5000;

    public boolean allows(Step step) {
        return objection(step) == null;
    }

    /** Why a step must not be taken now; null if it may. */
    public @Nullable String objection(Step step) {
        String objection =
                switch (step) {
                    case Step.Remove(ClusterMember member, _) -> objectionToRemoval(member);
                    case Step.Restart() ->
                            objectionToRepair(survey.leaderOrOwnReport(), here().selfId());
                    case Step.Stop() -> objectionToStop();
                    case Step.AddLearner _ ->
                            objectionToNewLearner(here().ownReport(), /* replacedId= */ 0);
                    case Step.Promote(ClusterMember learner) -> objectionToPromotion(learner);
                    case Step.HandOver(ClusterMember successor) -> whyUnsound(successor);
                    case Step.Defragment _, Step.LiftNoSpace _, Step.ListPrefixes _, Step.Wait _ ->
                            null;
                };
        // Every step needs a quorum, except this member's own stop or restart. For those, the
        // member need not know the latest state, which it cannot learn if damage has stalled it.
        if (objection != null || stopsThisMember(step)) {
            return objection;
        }
        if (!survey.hasQuorum()) {
            return NO_QUORUM;
        }
        // A leader whose disk hangs may still have to hand over.
        return step instanceof Step.HandOver || step instanceof Step.Wait ? null : ownDiskProblem();
    }

    private static boolean stopsThisMember(Step step) {
        return step instanceof Step.Restart || step instanceof Step.Stop;
    }

    /**
     * Why this member's own disk rules out a step; null if it works. The quorum proves nothing
     * about it, because a member passes reads without its disk.
     */
    private @Nullable String ownDiskProblem() {
        return here().ownReport().hasFlag(Report.Flag.DISK_STALLED)
                        || !hasStoredRecentEntry(here().selfId())
                ? OWN_DISK_BEHIND
                : null;
    }

    // --- the state of one member ---

    /**
     * Whether a member is connected and has responded. A connection may outlive its process by
     * seconds, so it is not enough.
     */
    public boolean isUp(ClusterMember member) {
        // A foreign member responds, but gives no report, because it runs etcd or an older release.
        boolean responds =
                report(member) != null
                        || survey.reports().at(member.peerUrls()) instanceof Report.Foreign;
        // A member that is missing from the local list needs no connection. It was added after this
        // member stalled.
        boolean isConnected =
                here().isConnectedFor(member.id(), /* nanos= */ 0)
                        || here().member(member.id()) == null;
        return member.id() == here().selfId() || (responds && isConnected);
    }

    /** Why a member is not sound; null if it is. */
    private @Nullable String whyUnsound(ClusterMember member) {
        if (isUp(member) && isSuspect(member.id())) {
            return corruptAlarmText(member.id());
        }
        String reason = whyUnavailable(member);
        return reason != null || hasEvidenceOfStoring(member)
                ? reason
                : "only a leader that runs Plinth 0.5.0 or later can tell whether "
                        + here().name(member.id())
                        + " stores entries";
    }

    private boolean isSuspect(long id) {
        return here().mayBeCorrupt(id) && !isAlarmDisarmedElsewhere();
    }

    /**
     * Whether another member has applied more than this one, and has no CORRUPT alarm. A member
     * that a damaged page has stalled never applies the entry that ends an alarm.
     */
    private boolean isAlarmDisarmedElsewhere() {
        return survey.others()
                .anyMatch(other ->
                        other.hasFlag(Report.Flag.SUSPECTS_NOBODY)
                                && other.commitIndex() > here().appliedIndex());
    }

    private String corruptAlarmText(long id) {
        return here().name(id) + " may have wrong keys (alarm CORRUPT)";
    }

    /**
     * Why a member cannot help to commit entries; null if no reason is known. CORRUPT alarms do not
     * count here.
     */
    private @Nullable String whyUnavailable(ClusterMember member) {
        Report.Running report = report(member);
        String name = here().name(member.id());
        if (!isUp(member)) {
            return name + " is down";
        }
        if (report != null && report.hasFlag(Report.Flag.DAMAGED)) {
            return name + " is damaged";
        }
        if (report != null && report.hasFlag(Report.Flag.STOPPING)) {
            return name + " is stopping";
        }
        boolean isStalled = report != null && report.hasFlag(Report.Flag.DISK_STALLED);
        return hasCaughtUp(member) && !isStalled
                ? null
                : name + " is catching up, or cannot store entries";
    }

    /**
     * Whether a member has started, and has stored the entry at the survey's {@code recentIndex}. A
     * member has no name until it has started. If no report says what the member has stored, it is
     * enough that the entry is committed.
     */
    private boolean hasCaughtUp(ClusterMember member) {
        return !member.name().isEmpty() && hasStoredRecentEntry(member.id());
    }

    private boolean hasStoredRecentEntry(long id) {
        return survey.storedIndex(id).orElse(survey.committedIndex()) >= survey.recentIndex();
    }

    /**
     * Whether it is known what a member stores: from a report, or because the member leads. A
     * leader with a hung disk would be noticed: etcd then commits nothing, and release 0.4.0 gives
     * up the leadership.
     */
    private boolean hasEvidenceOfStoring(ClusterMember member) {
        return survey.storedIndex(member.id()).isPresent() || member.id() == here().leaderId();
    }

    /**
     * Whether a member that matters for the step is up, but has not stored the recent entry yet. It
     * is then worth repeating the survey.
     */
    public boolean awaitsMembers(Step step) {
        Stream<ClusterMember> learner =
                step instanceof Step.Promote(ClusterMember one) ? Stream.of(one) : Stream.empty();
        Report.Running view =
                step instanceof Step.Restart ? survey.leaderOrOwnReport() : here().ownReport();
        return (!stopsThisMember(step) && !hasStoredRecentEntry(here().selfId()))
                || Stream.concat(view.voters().stream(), learner)
                        .anyMatch(member -> isUp(member) && !hasStoredRecentEntry(member.id()));
    }

    /** Whether a member will never run again, because its pod waits for another id. */
    public boolean isLost(ClusterMember member) {
        return survey.reports().at(member.peerUrls()) instanceof Report.Waiting waiting
                && waiting.wantedId() != member.id();
    }

    // --- the quorum ---

    /**
     * Whether the voters that pass {@code qualifies} are a majority of all voters.
     *
     * @param exceptId a member that never counts; 0 for none
     */
    private static boolean isMajority(
            List<ClusterMember> voters, long exceptId, Predicate<ClusterMember> qualifies) {
        return Quorum.isMajority(count(voters, exceptId, qualifies), voters.size());
    }

    private static long count(
            List<ClusterMember> voters, long exceptId, Predicate<ClusterMember> qualifies) {
        return voters.stream().filter(voter -> voter.id() != exceptId).filter(qualifies).count();
    }

    private boolean isSound(ClusterMember member) {
        return whyUnsound(member) == null;
    }

    private @Nullable String objectionToRemoval(ClusterMember member) {
        List<ClusterMember> voters = here().ownReport().voters();
        if (survey.reports().at(member.peerUrls()) instanceof Report.Damaged) {
            return objectionToRepair(here().ownReport(), member.id());
        }
        // A lost member has no data that could be missed, and a sound member needs its place. So
        // for its removal, the others only have to be up.
        Predicate<ClusterMember> qualifies = isLost(member) ? this::isUp : this::isSound;
        long others = count(voters, member.id(), qualifies);
        // A voter that is up helps to commit its own removal, even if it is not sound.
        boolean isSafe =
                member.isLearner()
                        ? Quorum.isMajority(others, voters.size())
                        : Quorum.survivesRemoval(voters.size(), others, isUp(member));
        return isSafe ? null : joinReasons(voters, member.id(), this::whyUnsound);
    }

    /**
     * Objects to a repair unless the sound voters are a majority. Without a sound majority, the
     * damaged files may have the last intact copy of some writes.
     */
    private @Nullable String objectionToRepair(Report.Running view, long damagedId) {
        List<ClusterMember> voters = view.voters();
        if (isMajority(voters, damagedId, this::isSound)) {
            return objectionToNewLearner(view, damagedId);
        }
        String reasons = joinReasons(voters, damagedId, this::whyUnsound);
        return String.format(
                Locale.ROOT,
                "%d of %d voters are reached without the damaged member, %d are needed%s",
                count(voters, damagedId, this::isSound),
                voters.size(),
                Quorum.size(voters.size()),
                reasons.isEmpty() ? "" : ": " + reasons);
    }

    /**
     * Objects to this member's stop unless the others keep a quorum. A pod that stops keeps its
     * data, so the others only have to vote. A voter counts even if nobody can tell what it stores,
     * because waiting would bring no proof, and would only end when the kubelet kills this pod.
     */
    private @Nullable String objectionToStop() {
        List<ClusterMember> voters = here().ownReport().voters();
        return isMajority(voters, here().selfId(), voter -> whyUnavailable(voter) == null)
                ? null
                : joinReasons(voters, here().selfId(), this::whyUnavailable);
    }

    /**
     * Whether delaying this member's stop could preserve the quorum. It cannot if this member is no
     * voter, if the quorum is lost anyway, or if there are only one or two voters, which never have
     * a quorum while one of them is away.
     */
    public boolean isWorthDelayingStop() {
        List<ClusterMember> voters = here().ownReport().voters();
        return voters.size() > 2
                && here().otherVoters().size() < voters.size()
                && isMajority(voters, /* exceptId= */ 0, this::isUp);
    }

    /**
     * Whether so many of the voters in a report are lost that they can never elect a leader again.
     */
    public boolean hasLostQuorum(Report.Running view) {
        List<ClusterMember> voters = view.voters();
        return !voters.isEmpty() && !isMajority(voters, /* exceptId= */ 0, voter -> !isLost(voter));
    }

    // --- learners ---

    /**
     * Objects to a new learner if the leader, which would give it its data, may have wrong keys, or
     * if {@code --max-learners} is reached. Replicas count as learners.
     *
     * @param replacedId the member that the learner replaces; 0 for none
     */
    private @Nullable String objectionToNewLearner(Report.Running view, long replacedId) {
        // A damaged leader stops leading before its repair.
        if (view.leaderId() != 0 && view.leaderId() != replacedId && isSuspect(view.leaderId())) {
            return "the leader " + corruptAlarmText(view.leaderId());
        }
        return count(view.members(), replacedId, ClusterMember::isLearner) < view.learnersMax()
                ? null
                : TOO_MANY_LEARNERS;
    }

    private @Nullable String objectionToPromotion(ClusterMember learner) {
        Report.Running report = report(learner);
        return report != null && report.hasFlag(Report.Flag.REPLICA)
                ? here().name(learner.id()) + " is a replica"
                : whyUnsound(learner);
    }

    // --- maintenance tasks ---

    /**
     * Why the cluster is not well enough for work that can wait; null if it is. This member's disk
     * must work. All other voters must be sound, and must have been connected for some time.
     */
    public @Nullable String healthProblem(long steadyNanos) {
        if (!survey.hasQuorum() || here().leaderId() == 0) {
            return NO_QUORUM;
        }
        if (!here().membersWithAlarm(AlarmType.CORRUPT).isEmpty()) {
            return "the alarm CORRUPT is raised";
        }
        if (ownDiskProblem() != null) {
            return OWN_DISK_BEHIND;
        }
        for (ClusterMember voter : here().otherVoters()) {
            String problem = healthProblem(voter, steadyNanos);
            if (problem != null) {
                return "member " + problem;
            }
        }
        return null;
    }

    /**
     * Whether the alarm NOSPACE is all that keeps the cluster from taking writes. The work that
     * ends it cannot wait for a healthy cluster. It need not, because it takes no voter away.
     */
    public boolean lacksOnlySpace() {
        return survey.hasQuorum()
                && !here().membersWithAlarm(AlarmType.NOSPACE).isEmpty()
                && here().membersWithAlarm(AlarmType.CORRUPT).isEmpty();
    }

    /**
     * Whether a member votes and helps to commit entries. Only such a member may delay the end of
     * NOSPACE, because any other could do so for ever.
     */
    public boolean isWorkingVoter(long id) {
        ClusterMember member = here().member(id);
        return member != null && !member.isLearner() && whyUnavailable(member) == null;
    }

    private @Nullable String healthProblem(ClusterMember voter, long steadyNanos) {
        String name = here().name(voter.id());
        if (!isUp(voter)) {
            return name + " does not respond";
        }
        if (!here().isConnectedFor(voter.id(), steadyNanos)) {
            return name + " has only just connected";
        }
        Report.Running report = report(voter);
        if (report != null && report.autopilot() != null) {
            if (report.leaderId() != here().leaderId()) {
                return name + " does not follow the same leader";
            }
            if (report.autopilot().appliedIndex() < here().appliedIndex() - APPLY_LAG_MAX) {
                return name + " is catching up";
            }
        }
        // A maintenance task takes no voter away, so it needs no evidence of what this voter
        // stores.
        return whyUnavailable(voter);
    }

    /** Joins the reasons of all voters but {@code exceptId} into one text. */
    private static String joinReasons(
            List<ClusterMember> voters,
            long exceptId,
            Function<ClusterMember, @Nullable String> reasonOf) {
        return voters.stream()
                .filter(voter -> voter.id() != exceptId)
                .map(reasonOf)
                .filter(Objects::nonNull)
                .collect(Collectors.joining(", "));
    }

    private Report.@Nullable Running report(ClusterMember member) {
        return member.id() == here().selfId() ? here().ownReport() : survey.reports().of(member);
    }

    private LocalState here() {
        return survey.here();
    }
}
