package dev.plinth.keyspaces.membership;

import static java.util.concurrent.TimeUnit.MINUTES;
import static java.util.concurrent.TimeUnit.SECONDS;

import dev.plinth.server.observability.Log;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Spreads the leaders of keyspaces: it hands over leaderships while this member has more than its
 * share. Each member has a replica of every keyspace, so it knows all leaders and how busy they
 * are. It asks the other members for their reports only when it wants to hand something over.
 *
 * <p>A leadership that has come here from a member that is still running stays here for {@link
 * #HOLD_NANOS}. Either an operator or this class has moved it on purpose, or the network is bad.
 * Only the thread of the {@link MembershipController} calls this class.
 */
final class LeaderBalancer {
    static final long HOLD_NANOS = MINUTES.toNanos(30);

    /**
     * How long a member must have run before it gets leaderships. A member that has just started is
     * slow, and may be about to fail again.
     */
    static final long UPTIME_NANOS_MIN = SECONDS.toNanos(30);

    /**
     * How long balancing waits for an absent voter, so that its restart moves no leaderships among
     * the others.
     */
    private static final long ABSENCE_NANOS = MINUTES.toNanos(2);

    private static final long ROUND_NANOS = SECONDS.toNanos(10);

    /** The pause after a round that could not move what it wanted. */
    private static final long BACKOFF_NANOS = MINUTES.toNanos(1);

    /** How long transfers may take, and the pause before the next ones. */
    private static final long TRANSFER_NANOS = SECONDS.toNanos(2);

    /** How many leaderships are handed over in one round at most. */
    private static final int MOVES_MAX = 32;

    /** What this class has observed of one group: its leaders, and its rate of writes. */
    private static final class ObservedGroup {
        long leaderId;
        long formerLeaderId;
        long leaderSince;
        long index;
        long sampledAt = -1; // when index was read; -1 before the first time
        int loadLevel;
    }

    private final MembershipContext context;
    private final MembershipSurveyor surveyor;
    private final Mailbox mailbox;
    private final Log log;
    private final Map<Long, ObservedGroup> observedGroups = new TreeMap<>();
    private final List<CompletableFuture<?>> transfers = new ArrayList<>();
    private long nextRoundAt = ROUND_NANOS;
    private long backOffUntil;
    private long voterAbsentSince = Mailbox.NEVER;

    LeaderBalancer(
            MembershipContext context, MembershipSurveyor surveyor, Mailbox mailbox, Log log) {
        this.context = context;
        this.surveyor = surveyor;
        this.mailbox = mailbox;
        this.log = log;
    }

    /** Notes a group's current leader. Call this whenever it may have changed. */
    void noteLeader(long clusterId) {
        RaftGroup group = context.group(clusterId);
        if (group == null) {
            observedGroups.remove(clusterId);
            return;
        }
        ObservedGroup known = observedGroups.computeIfAbsent(clusterId, _ -> new ObservedGroup());
        long leaderId = group.leaderId();
        if (leaderId != 0 && leaderId != known.leaderId) {
            known.formerLeaderId = known.leaderId;
            known.leaderId = leaderId;
            known.leaderSince = mailbox.now();
        }
    }

    long dueAt() {
        return observedGroups.isEmpty() ? Mailbox.NEVER : nextRoundAt;
    }

    void runTurn() {
        long now = mailbox.now();
        if (now < dueAt()) {
            return;
        }
        nextRoundAt = now + ROUND_NANOS;
        for (CompletableFuture<?> transfer : transfers) {
            // Cancel a transfer that is still open, because a group takes no writes while it waits
            // for its next leader. After that or after a failure, pause the balancing.
            if (transfer.cancel(false) || transfer.isCompletedExceptionally()) {
                backOffUntil = now + BACKOFF_NANOS;
            }
        }
        transfers.clear();
        List<LeaderBalanceRules.Load> loads = sampleLoads();
        boolean isRemovingMember =
                !context.isMainStoreDamaged() && !context.catalog().leavingMembers().isEmpty();
        // A replica on a stalled disk cannot store a new term, so it would stop serving if it
        // handed over. It does that by itself when it must.
        if (now < backOffUntil
                || surveyor.isStopping()
                || isRemovingMember
                || context.isDiskStalled()) {
            return;
        }
        Set<Long> connected =
                votersMatching(id ->
                        id == context.memberId()
                                ? !context.isMainStoreDamaged()
                                : context.isConnected(id));
        // A first check without the members' reports, which assumes that every move is allowed.
        boolean isBalanced =
                new LeaderBalanceRules(context.memberId(), connected, loads, (_, _) -> true)
                        .moves()
                        .isEmpty();
        if (isBalanced) {
            voterAbsentSince = Mailbox.NEVER;
        } else if (!lacksVoter(connected) || !beginOrContinueWaitForVoter()) {
            // There is no absent voter to wait for, so ask the members for their reports. The
            // callbacks schedule the next round.
            nextRoundAt = Mailbox.NEVER;
            mailbox.onCompletion(
                    surveyor.survey(MembershipSurveyor.TIMEOUT_NANOS),
                    this::handOverSurplus,
                    _ -> nextRoundAt = mailbox.now() + ROUND_NANOS);
        }
    }

    private List<LeaderBalanceRules.Load> sampleLoads() {
        long now = mailbox.now();
        List<LeaderBalanceRules.Load> loads = new ArrayList<>();
        observedGroups.forEach((clusterId, known) -> {
            RaftGroup group = context.group(clusterId);
            if (group == null) {
                return;
            }
            if (known.sampledAt < 0 || now - known.sampledAt >= ROUND_NANOS) {
                long index = group.appliedIndex();
                if (known.sampledAt >= 0) {
                    double rate = (index - known.index) * 1e9 / (now - known.sampledAt);
                    known.loadLevel = LeaderBalanceRules.level(rate, known.loadLevel);
                }
                known.index = index;
                known.sampledAt = now;
            }
            loads.add(
                    new LeaderBalanceRules.Load(
                            clusterId, context.memberOf(group.leaderId()), known.loadLevel));
        });
        return loads;
    }

    private Set<Long> votersMatching(Predicate<Long> filter) {
        Set<Long> voters = new HashSet<>(context.members().confState().voters());
        voters.removeIf(filter.negate());
        return voters;
    }

    private boolean lacksVoter(Set<Long> eligibleMembers) {
        return eligibleMembers.size() < context.members().confState().voters().size();
    }

    /**
     * Notes when a voter was first found absent. Returns whether to go on waiting for that voter,
     * instead of spreading its share of the leaderships over the others. This member does not wait
     * if it is damaged: its main store then applies no entries, so the groups that it leads would
     * miss changes of the catalog.
     */
    private boolean beginOrContinueWaitForVoter() {
        voterAbsentSince = Math.min(voterAbsentSince, mailbox.now());
        return !context.isMainStoreDamaged() && mailbox.now() - voterAbsentSince < ABSENCE_NANOS;
    }

    private void handOverSurplus(MembershipSurvey survey) {
        long now = mailbox.now();
        nextRoundAt = now + ROUND_NANOS;
        Set<Long> eligible = votersMatching(id -> isEligible(survey.reports().get(id)));
        // Give no leaderships to members whose process is still warming up. But if this member is
        // damaged, it cannot wait, and uses such members if there are no others.
        if (!context.isMainStoreDamaged() || !eligible.stream().allMatch(context::isCold)) {
            eligible.removeIf(id -> id != context.memberId() && context.isCold(id));
        }
        if (!lacksVoter(eligible)) {
            voterAbsentSince = Mailbox.NEVER;
        } else if (beginOrContinueWaitForVoter()) {
            return;
        }
        List<LeaderBalanceRules.Move> moves =
                new LeaderBalanceRules(
                                context.memberId(),
                                eligible,
                                sampleLoads(),
                                (clusterId, to) -> successorReplicaId(survey, clusterId, to) != 0)
                        .moves();
        for (LeaderBalanceRules.Move move : moves.subList(0, Math.min(moves.size(), MOVES_MAX))) {
            RaftGroup group = context.group(move.clusterId());
            long successor = successorReplicaId(survey, move.clusterId(), move.targetMemberId());
            if (group != null && group.isLeader()) {
                transfers.add(group.apply(new GroupChange.HandOver(successor)));
            }
        }
        if (transfers.isEmpty()) {
            backOffUntil = now + BACKOFF_NANOS;
        } else {
            log.info("spreading the leaders of keyspaces", "transfers", transfers.size());
            nextRoundAt = now + TRANSFER_NANOS;
        }
    }

    private boolean isEligible(@Nullable MembershipReport report) {
        return report != null
                && !report.isStopping()
                && !report.isDamaged()
                && !report.isDiskStalled()
                && (report.upNanos() >= UPTIME_NANOS_MIN
                        || report.memberId() == context.memberId());
    }

    /**
     * Returns the ID of a group's replica on {@code memberId} if it may take over the leadership
     * now; otherwise 0.
     */
    private long successorReplicaId(MembershipSurvey survey, long clusterId, long memberId) {
        MembershipSurvey.Leader leader = survey.leader(clusterId);
        MembershipReport report = survey.reports().get(memberId);
        MembershipReport.ReplicaStatus replica =
                report == null ? null : report.replicas().get(clusterId);
        return leader != null
                        && replica != null
                        && !leader.view().isChanging()
                        && leader.view().voters().contains(replica.id())
                        && survey.hasCaughtUp(leader, replica.id())
                        && (context.isMainStoreDamaged() || !mustStayHere(survey, clusterId))
                ? replica.id()
                : 0;
    }

    /** Whether a leadership came here recently from a member that still runs, and so must stay. */
    private boolean mustStayHere(MembershipSurvey survey, long clusterId) {
        ObservedGroup known = observedGroups.get(clusterId);
        if (known == null || known.formerLeaderId == 0) {
            return false;
        }
        long ledNanos = mailbox.now() - known.leaderSince;
        MembershipReport former = survey.reportOf(known.formerLeaderId);
        return ledNanos < HOLD_NANOS && former != null && former.upNanos() > ledNanos;
    }
}
