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
 * A member is <em>cold</em> while its process is warming up, and <em>warm</em> afterwards.
 *
 * @param peers knows which members are connected, and which are cold
 * @param isSuspect whether a member may have wrong keys
 * @param fit asks the steward, which watches the members' health, for the IDs of those that are fit
 *     to lead; the stage completes within a fraction of a second
 */
public record SuccessorFinder(
        ConsensusMember member,
        PeerTransport peers,
        LongPredicate isSuspect,
        Supplier<CompletionStage<Set<Long>>> fit) {
    /** How long a leader that must go waits for a quorum to store a probe. */
    private static final long PROBE_NANOS = 250_000_000L;

    /** How much later than a cold voter a warm one may store the probe. */
    private static final long WARM_VOTER_NANOS = 50_000_000L;

    /**
     * Chooses the successor. The result completes on the raft loop, and is empty if no other voter
     * is connected. A voter that is {@linkplain #isDoubted doubted} is only chosen if no other has
     * caught up, and a cold one only if no warm one is as good.
     *
     * @param tried the target of the last attempt, which is only chosen if no other voter is as
     *     good; 0 for none
     */
    public CompletableFuture<OptionalLong> choose(long tried) {
        long committed = member.committedIndex();
        // Without a probe, a voter whose disk hangs would have as long a log as any other in an
        // idle cluster. With only one candidate, there is nothing to compare.
        CompletionStage<?> probed =
                otherConnectedVoters().count() > 1
                        ? probe(committed)
                        : CompletableFuture.completedStage(null);
        return decide(
                probed,
                /* fresh= */ committed + 1,
                tried,
                (status, fitIds) -> {
                    OptionalLong any =
                            SuccessorRanking.choose(
                                    status, committed, fitIds, tried, this::isReached);
                    if (any.isEmpty() || !isDoubted(any.getAsLong())) {
                        return any;
                    }
                    OptionalLong trusted =
                            SuccessorRanking.chooseTrusted(
                                    status, committed, fitIds, tried, this::isTrusted);
                    return trusted.isPresent() && trusted.getAsLong() != tried ? trusted : any;
                });
    }

    /**
     * Proposes a probe, and chooses among the voters that are not doubted and have stored it. The
     * result is empty if there is no such voter.
     */
    CompletableFuture<OptionalLong> chooseTrusted(long tried) {
        long fresh = member.committedIndex() + 1;
        return decide(
                new InternalProposer(member).probe(),
                fresh,
                tried,
                (status, fitIds) ->
                        SuccessorRanking.chooseTrusted(
                                status, fresh, fitIds, tried, this::isTrusted));
    }

    /**
     * Whether a member belongs to the side that should not lead. Usually that is the suspects. But
     * a leader that runs etcd raises the alarm for all members that differ from it, so if most
     * voters are suspects, their accuser is more likely to be wrong than they are.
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
        return isReached(id) && !isDoubted(id);
    }

    private boolean isReached(long id) {
        return peers.connectedSinceNanos(id).isPresent();
    }

    private LongStream otherConnectedVoters() {
        return member.members().stream()
                .filter(each -> !each.isLearner() && each.id() != member.memberId())
                .mapToLong(ClusterMember::id)
                .filter(this::isReached);
    }

    /**
     * Proposes a probe. Completes when an entry after {@code committed} is applied, or after {@link
     * #PROBE_NANOS}.
     */
    private CompletionStage<Void> probe(long committed) {
        var _ = new InternalProposer(member).probe();
        return awaitApplied(committed + 1, PROBE_NANOS);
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
     * @param fresh the index of the probe
     */
    private CompletableFuture<OptionalLong> decide(
            CompletionStage<?> probed,
            long fresh,
            long tried,
            BiFunction<Status, Set<Long>, OptionalLong> rule) {
        return fit.get()
                .exceptionally(_ -> Set.of())
                .thenCombine(probed.handle((_, _) -> true), (fitIds, _) -> fitIds)
                .thenCompose(fitIds ->
                        inspectTwiceIfCold(status ->
                                preferWarm(
                                        status, rule.apply(status, fitIds), fresh, fitIds, tried)))
                .toCompletableFuture();
    }

    /**
     * Applies the rule to raft's status, and again after a moment if it chose a cold voter although
     * a warm one is connected. The cold voter may have completed the probe's quorum just before the
     * warm one responded.
     */
    private CompletionStage<OptionalLong> inspectTwiceIfCold(Function<Status, OptionalLong> rule) {
        // No entry has the index Long.MAX_VALUE, so waiting for it serves as a timer.
        return inspect(rule)
                .thenCompose(first ->
                        first.stream().anyMatch(peers::isCold)
                                        && !otherConnectedVoters().allMatch(peers::isCold)
                                ? awaitApplied(Long.MAX_VALUE, WARM_VOTER_NANOS)
                                        .thenCompose(_ -> inspect(rule))
                                : CompletableFuture.completedStage(first));
    }

    private CompletionStage<OptionalLong> inspect(Function<Status, OptionalLong> rule) {
        CompletableFuture<OptionalLong> chosen = new CompletableFuture<>();
        member.inspect(status -> chosen.complete(rule.apply(status)));
        return chosen;
    }

    private OptionalLong preferWarm(
            Status status, OptionalLong best, long fresh, Set<Long> fitIds, long tried) {
        if (best.isEmpty()) {
            return best;
        }
        long chosen = best.getAsLong();
        LongPredicate isAsGood =
                id ->
                        id != tried
                                && (isDoubted(chosen) ? isReached(id) : isTrusted(id))
                                && (fitIds.contains(id) || !fitIds.contains(chosen));
        return OptionalLong.of(
                SuccessorRanking.preferWarm(status, chosen, fresh, peers::isCold, isAsGood));
    }
}
