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
     * entries up to the index {@code committed}, and be fit to lead. But any connected voter is
     * better than waiting for an election.
     *
     * @param fit the members that the steward, which watches their health, has found fit to lead
     * @param tried the target of the last attempt, which is only chosen if no other voter is as
     *     good; 0 for none
     * @param isReached whether a member is connected
     */
    public static OptionalLong choose(
            Status status, long committed, Set<Long> fit, long tried, LongPredicate isReached) {
        // From the strictest conditions to the weakest. The first that some voter meets decides.
        return Stream.of(
                        best(
                                status,
                                committed,
                                isReached.and(fit::contains).and(id -> id != tried)),
                        best(status, committed, isReached.and(fit::contains)),
                        best(status, committed, isReached.and(id -> id != tried)),
                        best(status, committed, isReached),
                        best(status, /* matchMin= */ 0, isReached))
                .flatMapToLong(OptionalLong::stream)
                .findFirst();
    }

    /**
     * Like {@link #choose}, but only among the voters that have stored the entry {@code stored} and
     * that pass {@code isTrusted}; empty if there is none.
     *
     * @param isTrusted whether a member is connected, and the alarm CORRUPT does not suspect it
     */
    public static OptionalLong chooseTrusted(
            Status status, long stored, Set<Long> fit, long tried, LongPredicate isTrusted) {
        return choose(
                status, stored, fit, tried, isTrusted.and(id -> hasStored(status, id, stored)));
    }

    /**
     * If the chosen successor is still warming up, replaces it with a voter that has finished its
     * warm-up. That voter must have stored the entry {@code fresh}, or at least as much of the log
     * as {@code chosen}.
     *
     * @param fresh the index of an entry that only voters with a working disk have
     * @param isCold whether a member is still warming up
     * @param isAsGood whether a voter is connected, and no worse in other respects
     * @return {@code chosen} if it is warm, or if there is no such voter
     */
    public static long preferWarm(
            Status status, long chosen, long fresh, LongPredicate isCold, LongPredicate isAsGood) {
        ProgressStatus progress = status.progress().get(chosen);
        if (progress == null || !isCold.test(chosen)) {
            return chosen;
        }
        return best(status, Math.min(fresh, progress.match()), isAsGood.and(isCold.negate()))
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
     * @param isReached whether a member is connected
     */
    static OptionalLong best(Status status, long matchMin, LongPredicate isReached) {
        return status.progress().entrySet().stream()
                .filter(member -> member.getKey() != status.id())
                .filter(member ->
                        !member.getValue().learner() && member.getValue().match() >= matchMin)
                .filter(member -> isReached.test(member.getKey()))
                .max(Map.Entry.comparingByValue(WORST_FIRST))
                .map(Map.Entry::getKey)
                .stream()
                .mapToLong(Long::longValue)
                .findFirst();
    }
}
