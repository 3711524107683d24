package dev.plinth.server.replication.reconfiguration;

import dev.plinth.raft.Status;
import dev.plinth.server.replication.consensus.ConsensusMember;
import dev.plinth.server.replication.consensus.PeerTransport;
import dev.plinth.server.replication.leadership.SuccessorRanking;
import dev.plinth.server.replication.maintenance.InternalProposer;
import dev.plinth.server.replication.member.BarrierCallback;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.Quorum;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.LongPredicate;
import java.util.function.Supplier;
import java.util.stream.LongStream;

/**
 * Finds the successor of a leader that cannot stay, because it stops, is damaged or may have wrong
 * keys.
 *
 * <p>The leader first proposes a <em>probe</em>, an entry without effect, to see whose disk works.
 * Members are classified as follows:
 *
 * <ul>
 *   <li><em>cold</em>: its process is still warming up. Afterwards it is <em>warm</em>.
 *   <li><em>suspect</em>: according to a CORRUPT alarm, it may have wrong keys.
 *   <li><em>doubted</em>: it should not lead because of such an alarm ({@link #isDoubted}).
 *   <li><em>trusted</em>: it is connected and not doubted.
 * </ul>
 *
 * @param peers knows which members are connected, and which are cold
 * @param isSuspect whether a member may have wrong keys
 * @param fitMembers asks the steward, which watches the members' health, for the IDs of those that
 *     are fit to lead; the stage completes within a fraction of a second
 */
public record SuccessorFinder(
        ConsensusMember member,
        PeerTransport peers,
        LongPredicate isSuspect,
        Supplier<CompletionStage<Set<Long>>> fitMembers) {
    /** How long a leader that must go waits for a quorum to store a probe. */
    private static final long PROBE_TIMEOUT_NANOS = 250_000_000L;

    /** If a cold voter has stored the probe first, how long to wait for a warm one. */
    private static final long WARM_VOTER_GRACE_NANOS = 50_000_000L;

    /**
     * Chooses the successor. The result completes on the raft loop, and is empty if no other voter
     * is connected. A voter that is {@linkplain #isDoubted doubted} is only chosen if no other has
     * caught up, and a cold one only if no warm one is as good.
     *
     * @param lastTriedId the target of the last attempt, which is only chosen if no other voter is
     *     as good; 0 for none
     */
    public CompletableFuture<OptionalLong> choose(long lastTriedId) {
        long committed = member.committedIndex();
        // Without a probe, a voter whose disk hangs would have as long a log as any other in an
        // idle cluster. With only one candidate, there is nothing to compare.
        CompletionStage<?> probed =
                otherConnectedVoters().count() > 1
                        ? probe(committed)
                        : CompletableFuture.completedStage(null);
        return decide(
                probed,
                /* probeIndex= */ committed + 1,
                lastTriedId,
                (status, fitIds) -> {
                    OptionalLong bestOfAll =
                            SuccessorRanking.choose(
                                    status, committed, fitIds, lastTriedId, this::isConnected);
                    if (bestOfAll.isEmpty() || !isDoubted(bestOfAll.getAsLong())) {
                        return bestOfAll;
                    }
                    OptionalLong trusted =
                            SuccessorRanking.chooseTrusted(
                                    status, committed, fitIds, lastTriedId, this::isTrusted);
                    return trusted.isPresent() && trusted.getAsLong() != lastTriedId
                            ? trusted
                            : bestOfAll;
                });
    }

    /**
     * Proposes a probe, and chooses among the voters that are not doubted and have stored it. The
     * result is empty if there is no such voter.
     */
    CompletableFuture<OptionalLong> chooseTrusted(long lastTriedId) {
        long probeIndex = member.committedIndex() + 1;
        return decide(
                new InternalProposer(member).probe(),
                probeIndex,
                lastTriedId,
                (status, fitIds) ->
                        SuccessorRanking.chooseTrusted(
                                status, probeIndex, fitIds, lastTriedId, this::isTrusted));
    }

    /**
     * Whether a member should not lead, because its keys are probably wrong. Usually, exactly the
     * suspects are doubted. If most voters are suspects, this is reversed, and only the others are
     * doubted. The reason is that a leader that runs etcd raises the alarm for all members that
     * differ from it. If most differ, that leader is probably the wrong one.
     */
    boolean isDoubted(long id) {
        return isSuspect.test(id) != areMostVotersSuspects();
    }

    private boolean areMostVotersSuspects() {
        List<ClusterMember> voters =
                member.members().stream().filter(each -> !each.isLearner()).toList();
        long suspects = voters.stream().filter(each -> isSuspect.test(each.id())).count();
        return Quorum.isMajority(suspects, voters.size());
    }

    /** Whether another voter is connected that is not doubted. */
    boolean hasTrustedVoter() {
        return otherConnectedVoters().anyMatch(this::isTrusted);
    }

    private boolean isTrusted(long id) {
        return isConnected(id) && !isDoubted(id);
    }

    private boolean isConnected(long id) {
        return peers.connectedSinceNanos(id).isPresent();
    }

    private LongStream otherConnectedVoters() {
        return member.members().stream()
                .filter(each -> !each.isLearner() && each.id() != member.memberId())
                .mapToLong(ClusterMember::id)
                .filter(this::isConnected);
    }

    /**
     * Proposes a probe. Completes when an entry after {@code committed} is applied, or after {@link
     * #PROBE_TIMEOUT_NANOS}.
     */
    private CompletionStage<Void> probe(long committed) {
        var _ = new InternalProposer(member).probe();
        return awaitApplied(committed + 1, PROBE_TIMEOUT_NANOS);
    }

    /** Completes when the entry is applied, or at the first tick after the time limit. */
    private CompletionStage<Void> awaitApplied(long index, long nanos) {
        CompletableFuture<Void> ended = new CompletableFuture<>();
        member.awaitApplied(
                index,
                nanos,
                BarrierCallback.of(() -> ended.complete(null), _ -> ended.complete(null)));
        return ended;
    }

    /**
     * Waits for the probe and for the IDs of the fit members, and then lets {@code rule} choose
     * from raft's status and those IDs. A warm voter that is as good replaces a cold choice.
     *
     * @param probeIndex the index of the probe
     */
    private CompletableFuture<OptionalLong> decide(
            CompletionStage<?> probed,
            long probeIndex,
            long lastTriedId,
            BiFunction<Status, Set<Long>, OptionalLong> rule) {
        return fitMembers
                .get()
                .exceptionally(_ -> Set.of())
                .thenCombine(probed.handle((_, _) -> true), (fitIds, _) -> fitIds)
                .thenCompose(fitIds ->
                        applyRuleAgainIfCold(status ->
                                preferWarm(
                                        status,
                                        rule.apply(status, fitIds),
                                        probeIndex,
                                        fitIds,
                                        lastTriedId)))
                .toCompletableFuture();
    }

    /**
     * Applies the rule to raft's status, and again after a moment if it chose a cold voter although
     * a warm one is connected. The cold voter may have completed the probe's quorum just before the
     * warm one responded.
     */
    private CompletionStage<OptionalLong> applyRuleAgainIfCold(
            Function<Status, OptionalLong> rule) {
        // No entry has the index Long.MAX_VALUE, so waiting for it serves as a timer.
        return applyRule(rule)
                .thenCompose(first ->
                        first.stream().anyMatch(peers::isCold)
                                        && !otherConnectedVoters().allMatch(peers::isCold)
                                ? awaitApplied(Long.MAX_VALUE, WARM_VOTER_GRACE_NANOS)
                                        .thenCompose(_ -> applyRule(rule))
                                : CompletableFuture.completedStage(first));
    }

    private CompletionStage<OptionalLong> applyRule(Function<Status, OptionalLong> rule) {
        CompletableFuture<OptionalLong> chosen = new CompletableFuture<>();
        member.inspect(status -> chosen.complete(rule.apply(status)));
        return chosen;
    }

    private OptionalLong preferWarm(
            Status status, OptionalLong best, long probeIndex, Set<Long> fitIds, long lastTriedId) {
        if (best.isEmpty()) {
            return best;
        }
        long chosen = best.getAsLong();
        LongPredicate isAsGood =
                id ->
                        id != lastTriedId
                                && (isDoubted(chosen) ? isConnected(id) : isTrusted(id))
                                && (fitIds.contains(id) || !fitIds.contains(chosen));
        return OptionalLong.of(
                SuccessorRanking.preferWarm(status, chosen, probeIndex, peers::isCold, isAsGood));
    }
}
