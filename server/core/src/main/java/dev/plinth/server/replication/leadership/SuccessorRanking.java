package dev.plinth.server.replication.leadership;

import dev.plinth.raft.ProgressStatus;
import dev.plinth.raft.Status;
import java.util.Comparator;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.LongPredicate;
import java.util.stream.Stream;

/**
 * Chooses the next leader for a transfer: the voter that has stored the most of the log, so that it
 * can take over immediately. Voters that have responded since the last quorum check come first. The
 * others still count, because right after a check no voter has responded yet.
 */
public final class SuccessorRanking {
    private static final Comparator<ProgressStatus> WORST_FIRST =
            Comparator.comparing(ProgressStatus::recentActive)
                    .thenComparingLong(ProgressStatus::match);

    private SuccessorRanking() {}

    /**
     * Chooses the successor of a leader that cannot stay. The successor should have stored the
     * entries up to {@code committedIndex}, and be fit to lead. But any connected voter is better
     * than waiting for an election.
     *
     * @param fitIds the members that the steward, which watches their health, has found fit to lead
     * @param lastTriedId the target of the last attempt, which is only chosen if no other voter is
     *     as good; 0 for none
     * @param isConnected whether a member is connected
     */
    public static OptionalLong choose(
            Status status,
            long committedIndex,
            Set<Long> fitIds,
            long lastTriedId,
            LongPredicate isConnected) {
        // The conditions go from strictest to weakest. The result is the best voter for the first
        // condition that any voter meets.
        return Stream.of(
                        best(
                                status,
                                committedIndex,
                                isConnected.and(fitIds::contains).and(id -> id != lastTriedId)),
                        best(status, committedIndex, isConnected.and(fitIds::contains)),
                        best(status, committedIndex, isConnected.and(id -> id != lastTriedId)),
                        best(status, committedIndex, isConnected),
                        best(status, /* matchMin= */ 0, isConnected))
                .flatMapToLong(OptionalLong::stream)
                .findFirst();
    }

    /**
     * Like {@link #choose}, but only among the voters that have stored the entry at {@code
     * requiredIndex} and that pass {@code isTrusted}; empty if there is none.
     *
     * @param isTrusted whether a member is connected, and the alarm CORRUPT does not suspect it
     */
    public static OptionalLong chooseTrusted(
            Status status,
            long requiredIndex,
            Set<Long> fitIds,
            long lastTriedId,
            LongPredicate isTrusted) {
        return choose(
                status,
                requiredIndex,
                fitIds,
                lastTriedId,
                isTrusted.and(id -> hasStored(status, id, requiredIndex)));
    }

    /**
     * If the chosen successor is still warming up, replaces it with a voter that has finished its
     * warm-up. That voter must have stored the entry at {@code recentIndex}, or at least as much of
     * the log as {@code chosen}.
     *
     * @param recentIndex the index of an entry that only voters with a working disk have
     * @param isCold whether a member is still warming up
     * @param isAsGood whether a voter is connected, and no worse in other respects
     * @return {@code chosen} if it is warm, or if there is no such voter
     */
    public static long preferWarm(
            Status status,
            long chosen,
            long recentIndex,
            LongPredicate isCold,
            LongPredicate isAsGood) {
        ProgressStatus progress = status.progress().get(chosen);
        if (progress == null || !isCold.test(chosen)) {
            return chosen;
        }
        return best(status, Math.min(recentIndex, progress.match()), isAsGood.and(isCold.negate()))
                .orElse(chosen);
    }

    private static boolean hasStored(Status status, long id, long index) {
        ProgressStatus progress = status.progress().get(id);
        return progress != null && progress.match() >= index;
    }

    /**
     * The best voter other than this member; empty if there is none.
     *
     * @param matchMin the index up to which the voter must have stored the log
     * @param isEligible a further test that the voter must pass, such as being connected
     */
    static OptionalLong best(Status status, long matchMin, LongPredicate isEligible) {
        return status.progress().entrySet().stream()
                .filter(member -> member.getKey() != status.id())
                .filter(member ->
                        !member.getValue().learner() && member.getValue().match() >= matchMin)
                .filter(member -> isEligible.test(member.getKey()))
                .max(Map.Entry.comparingByValue(WORST_FIRST))
                .map(Map.Entry::getKey)
                .stream()
                .mapToLong(Long::longValue)
                .findFirst();
    }
}
