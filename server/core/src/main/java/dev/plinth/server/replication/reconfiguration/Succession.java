package dev.plinth.server.replication.reconfiguration;

import dev.plinth.raft.Status;
import dev.plinth.server.replication.consensus.ConsensusMember;
import dev.plinth.server.replication.leadership.Successors;
import dev.plinth.server.replication.maintenance.OwnProposals;
import dev.plinth.server.replication.member.Barrier;
import dev.plinth.server.state.cluster.ClusterMember;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BiFunction;
import java.util.function.LongPredicate;
import java.util.function.Supplier;
import java.util.stream.LongStream;

/**
 * Finds the successor of a leader that cannot stay, because it stops, is damaged or may have wrong
 * keys.
 *
 * @param isReached whether another member is connected
 * @param isSuspect whether a member may have wrong keys
 * @param fit asks the steward's rules which members are fit to lead; soon completes
 */
public record Succession(
        ConsensusMember member,
        LongPredicate isReached,
        LongPredicate isSuspect,
        Supplier<CompletionStage<Set<Long>>> fit) {
    /** How long a leader that must go waits for a quorum to store a probe. */
    private static final long PROBE_NANOS = 250_000_000L;

    /**
     * Completes on the raft loop; empty if no other voter is connected. A voter that is {@linkplain
     * #isDoubted doubted} is only chosen if no other has caught up.
     *
     * @param tried the last successor, which comes after its equals; 0 for none
     */
    CompletableFuture<OptionalLong> choose(long tried) {
        long committed = member.committedIndex();
        // In an idle cluster, a voter whose disk hangs has as long a log as any other.
        CompletionStage<?> probed =
                others().count() > 1 ? probe(committed) : CompletableFuture.completedStage(null);
        return decide(
                probed,
                (status, ids) -> {
                    OptionalLong any = Successors.choose(status, committed, ids, tried, isReached);
                    if (any.isEmpty() || !isDoubted(any.getAsLong())) {
                        return any;
                    }
                    OptionalLong trusted =
                            Successors.chooseTrusted(
                                    status, committed, ids, tried, this::isTrusted);
                    return trusted.isPresent() && trusted.getAsLong() != tried ? trusted : any;
                });
    }

    /**
     * Chooses among the voters that are not doubted and have just stored an entry; may be empty.
     */
    CompletableFuture<OptionalLong> chooseTrusted(long tried) {
        long fresh = member.committedIndex() + 1;
        return decide(
                new OwnProposals(member).probe(),
                (status, ids) ->
                        Successors.chooseTrusted(status, fresh, ids, tried, this::isTrusted));
    }

    /**
     * Whether a member belongs to the side that should not lead. Usually that is the suspects. But
     * a leader that runs etcd names all who differ from it, so if most voters are suspects, their
     * accuser is more likely to be wrong than they are.
     */
    boolean isDoubted(long id) {
        return isSuspect.test(id) != areMostVotersSuspects();
    }

    private boolean areMostVotersSuspects() {
        List<ClusterMember> voters =
                member.members().stream().filter(each -> !each.isLearner()).toList();
        return voters.stream().filter(each -> isSuspect.test(each.id())).count()
                > voters.size() / 2;
    }

    /** Whether another voter is connected that is not doubted. */
    boolean hasTrustedVoter() {
        return others().anyMatch(this::isTrusted);
    }

    private boolean isTrusted(long id) {
        return isReached.test(id) && !isDoubted(id);
    }

    private LongStream others() {
        return member.members().stream()
                .filter(each -> !each.isLearner() && each.id() != member.memberId())
                .mapToLong(ClusterMember::id)
                .filter(isReached);
    }

    /** Completes when a quorum has stored a new entry, and soon in any case. */
    private CompletionStage<Void> probe(long committed) {
        CompletableFuture<Void> ended = new CompletableFuture<>();
        var _ = new OwnProposals(member).probe();
        member.awaitApplied(
                committed + 1,
                PROBE_NANOS,
                Barrier.of(() -> ended.complete(null), _ -> ended.complete(null)));
        return ended;
    }

    private CompletableFuture<OptionalLong> decide(
            CompletionStage<?> probed, BiFunction<Status, Set<Long>, OptionalLong> rule) {
        CompletableFuture<OptionalLong> chosen = new CompletableFuture<>();
        var _ =
                fit.get()
                        .exceptionally(_ -> Set.of())
                        .thenCombine(probed.handle((_, _) -> true), (ids, _) -> ids)
                        .thenAccept(ids ->
                                member.inspect(status -> chosen.complete(rule.apply(status, ids))));
        return chosen;
    }
}
