package dev.plinth.server.replication.reconfiguration;

import dev.plinth.server.replication.consensus.ConsensusMember;
import dev.plinth.server.replication.leadership.Successors;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.LongPredicate;
import java.util.function.Supplier;

/**
 * Finds the successor of a leader that cannot stay, because it stops or is damaged.
 *
 * @param isReached whether another member is connected
 * @param fit asks the steward's rules which members are fit to lead; soon completes
 */
public record Succession(
        ConsensusMember member, LongPredicate isReached, Supplier<CompletionStage<Set<Long>>> fit) {
    /**
     * Completes on the raft loop; empty if no other voter is connected.
     *
     * @param tried the last successor, which comes after its equals; 0 for none
     */
    CompletableFuture<OptionalLong> choose(long tried) {
        long committed = member.committedIndex();
        CompletableFuture<OptionalLong> chosen = new CompletableFuture<>();
        var _ =
                fit.get()
                        .exceptionally(_ -> Set.of())
                        .thenAccept(ids ->
                                member.inspect(status ->
                                        chosen.complete(
                                                Successors.choose(
                                                        status, committed, ids, tried,
                                                        isReached))));
        return chosen;
    }
}
