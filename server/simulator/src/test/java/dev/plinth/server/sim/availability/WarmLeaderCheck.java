package dev.plinth.server.sim.availability;

import dev.plinth.server.replication.reconfiguration.SuccessorFinder;
import dev.plinth.server.sim.SimulatedMember;
import dev.plinth.server.sim.SimulatedMember.End;
import dev.plinth.server.sim.SimulationOptions;
import dev.plinth.server.sim.Timeline;
import dev.plinth.server.sim.Violation;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiPredicate;
import java.util.function.BooleanSupplier;
import java.util.random.RandomGenerator;

/**
 * Checks in a healthy cluster with one warm follower that it succeeds a leader that stops or is
 * killed, and that it needs no election timeout for that. A slow sync or a late report of the kill
 * may let a cold voter win now and then, so each case has a few attempts.
 */
public final class WarmLeaderCheck {
    private static final int ATTEMPTS = 5;
    private static final long STEP_NANOS = 10 * SimulationOptions.MILLI;
    private static final long LIMIT_NANOS = 120 * SimulationOptions.SECOND;

    private final Timeline time;
    private final SimulationOptions options;
    private final List<SimulatedMember> voters;
    private final ColdPeriods periods;
    private final RandomGenerator random;

    /**
     * @param members all of them run, and have applied the same entries
     */
    public WarmLeaderCheck(
            Timeline time,
            SimulationOptions options,
            List<SimulatedMember> members,
            ColdPeriods periods) {
        this.time = time;
        this.options = options;
        this.voters = members.stream().filter(each -> !each.up().member().isLearner()).toList();
        this.periods = periods;
        this.random = SimulationOptions.generator(options.seed(), 79);
    }

    public void check() {
        if (voters.size() >= 3) {
            require("a leader that stops chooses a cold voter", this::isChosen);
            require("the warm voter does not succeed a killed leader at once", this::isElected);
        }
    }

    private void require(String fault, BiPredicate<SimulatedMember, SimulatedMember> succeeds) {
        for (int attempt = 0; attempt < ATTEMPTS; attempt++) {
            await("the voters follow one leader", this::isSettled);
            SimulatedMember leader =
                    voters.stream().filter(SimulatedMember::isLeader).findAny().orElseThrow();
            List<SimulatedMember> followers =
                    voters.stream().filter(each -> !each.isLeader()).toList();
            SimulatedMember warm = followers.get(random.nextInt(followers.size()));
            voters.forEach(each -> periods.setCold(each.index(), LIMIT_NANOS));
            periods.setCold(warm.index(), 0);
            time.tell(() -> "only member " + warm.index() + " is warm");
            if (succeeds.test(leader, warm)) {
                return;
            }
        }
        throw new Violation("cold", fault);
    }

    private boolean isChosen(SimulatedMember leader, SimulatedMember warm) {
        SuccessorFinder successorFinder =
                new SuccessorFinder(
                        leader.up().member(),
                        leader.up().transport(),
                        _ -> false,
                        () -> CompletableFuture.completedStage(Set.of()));
        CompletableFuture<Long> chosen = new CompletableFuture<>();
        leader.call(
                leader.life(),
                () -> {
                    var _ =
                            successorFinder
                                    .choose(0)
                                    .thenAccept(id -> chosen.complete(id.orElse(0)));
                });
        await("the leader chooses its successor", chosen::isDone);
        return chosen.join() == warm.memberId();
    }

    private boolean isElected(SimulatedMember leader, SimulatedMember warm) {
        leader.end(End.KILL);
        // No follower's election timeout ends sooner.
        long timeoutAt = time.now() + options.electionNanos() * 8 / 10;
        await("a leader is elected", () -> voters.stream().anyMatch(SimulatedMember::isLeader));
        boolean isElected = warm.isLeader() && time.now() < timeoutAt;
        leader.start();
        return isElected;
    }

    private boolean isSettled() {
        return voters.stream().allMatch(SimulatedMember::isUp)
                && voters.stream().filter(SimulatedMember::isLeader).count() == 1
                && voters.stream()
                                .map(each -> each.up().member())
                                .map(each ->
                                        List.of(
                                                each.leaderId(),
                                                each.raftTerm(),
                                                each.appliedIndex()))
                                .distinct()
                                .count()
                        == 1
                && voters.stream().filter(SimulatedMember::isLeader).allMatch(this::hasReplicated);
    }

    /** Whether the leader has applied its whole log. */
    private boolean hasReplicated(SimulatedMember leader) {
        var member = leader.up().member();
        return !member.progress().isEmpty()
                && member.progress().values().stream()
                        .allMatch(each -> each.match() == member.appliedIndex());
    }

    private void await(String what, BooleanSupplier condition) {
        long limit = time.now() + LIMIT_NANOS;
        while (!condition.getAsBoolean()) {
            if (time.now() > limit) {
                throw new Violation("liveness", "not within two minutes: " + what);
            }
            time.passUntil(time.now() + STEP_NANOS);
        }
    }
}
