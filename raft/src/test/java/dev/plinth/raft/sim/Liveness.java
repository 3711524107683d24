package dev.plinth.raft.sim;

import dev.plinth.raft.ConfChangeV2;
import dev.plinth.raft.ConfState;
import dev.plinth.raft.MemoryStorage;
import dev.plinth.raft.ProgressStatus;
import dev.plinth.raft.ReplicationState;
import dev.plinth.raft.Status;
import dev.plinth.raft.StorageException;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * After all faults have ended, the whole cluster must work again within a limited time: clients can
 * write and read, and every member follows the same leader. Meanwhile, a simulated operator manages
 * the membership.
 *
 * <p>There are two exceptions, because the raft protocol itself (etcd's too) cannot recover from
 * them: {@link #mayBeDeaf} and {@link #isStranded}.
 */
final class Liveness {
    private static final int EVENTS_MAX = 400_000;
    private static final int ELECTIONS_MAX = 200;

    private final Simulation simulation;

    /** The IDs of the members that {@link #stopDisruptiveMembers} has stopped for good. */
    private final Set<Long> retired = new HashSet<>();

    Liveness(Simulation simulation) {
        this.simulation = simulation;
    }

    /**
     * Runs until the cluster works.
     *
     * @throws Violation if it does not recover although it could
     */
    void await() {
        int last = simulation.events() + EVENTS_MAX;
        long election = simulation.options().electionMicros();
        long deadline = simulation.now() + ELECTIONS_MAX * election;
        long nextLook = simulation.now();
        int writesBefore = simulation.writesEnded();
        int readsBefore = simulation.readsEnded();
        while (true) {
            simulation.step();
            if (simulation.now() < nextLook) {
                continue;
            }
            nextLook = simulation.now() + election;
            tendMembership();
            if (simulation.writesEnded() > writesBefore
                    && simulation.readsEnded() > readsBefore
                    && isWhole()) {
                return;
            }
            if (simulation.events() > last || simulation.now() > deadline) {
                if (mayBeDeaf() || isStranded()) {
                    return;
                }
                if (stopDisruptiveMembers()) {
                    await();
                    return;
                }
                throw new Violation(
                        "liveness", "no working cluster after healing: " + simulation.members());
            }
        }
    }

    private @Nullable SimMember leader() {
        SimMember leader = null;
        for (SimMember member : simulation.members()) {
            if (member.isLeader() && (leader == null || member.term() > leader.term())) {
                leader = member;
            }
        }
        return leader;
    }

    /**
     * Does what an operator would do: starts the members, stops removed ones, and leaves a joint
     * configuration.
     */
    private void tendMembership() {
        SimMember leader = leader();
        if (leader == null) {
            simulation.members().stream()
                    .filter(member -> !retired.contains(member.id()))
                    .forEach(simulation::restart);
            return;
        }
        Status status = leader.raw().status();
        boolean settled = status.applied() == status.hardState().commit();
        for (SimMember member : simulation.members()) {
            if (status.progress().containsKey(member.id())) {
                simulation.restart(member);
            } else if (settled && member.isUp()) {
                simulation.note(member.id(), "stopped: it was removed");
                member.stop();
            }
        }
        if (leader.isUp()
                && !status.confState().votersOutgoing().isEmpty()
                && !status.confState().autoLeave()) {
            leader.proposeConfChange(ConfChangeV2.LEAVE_JOINT);
        }
    }

    /**
     * Stops the removed members that may prevent an election, and returns whether there were any.
     *
     * <p>Without pre-vote, a member that has missed its removal raises the terms of the voters that
     * it knows. They then ignore a newer voter, which it does not know, for its lower term. etcd's
     * library does the same; both servers refuse the messages of a removed member.
     */
    private boolean stopDisruptiveMembers() {
        if (leader() != null || simulation.options().preVote()) {
            return false;
        }
        List<SimMember> running = simulation.members().stream().filter(SimMember::isUp).toList();
        ConfState newest =
                running.stream()
                        .max(Comparator.comparingLong(SimMember::applied))
                        .orElseThrow()
                        .conf();
        List<SimMember> voters =
                running.stream().filter(member -> votes(member.id(), newest)).toList();
        boolean hasStopped = false;
        for (SimMember member : running) {
            boolean campaigns = votes(member.id(), member.conf());
            boolean isAsked = voters.stream().anyMatch(voter -> votes(member.id(), voter.conf()));
            if (campaigns && !isAsked && !voters.contains(member) && retired.add(member.id())) {
                simulation.note(member.id(), "stopped: it was removed, and keeps campaigning");
                member.stop();
                hasStopped = true;
            }
        }
        return hasStopped;
    }

    /**
     * Whether there is one leader that all members keep up with. Clients keep writing, so the ends
     * of the logs may differ slightly.
     */
    private boolean isWhole() {
        SimMember leader = leader();
        if (leader == null) {
            return false;
        }
        Status status = leader.raw().status();
        if (!status.confState().votersOutgoing().isEmpty()) {
            return false;
        }
        for (Map.Entry<Long, ProgressStatus> e : status.progress().entrySet()) {
            SimMember member = simulation.member(e.getKey());
            ProgressStatus progress = e.getValue();
            if (!member.isUp()
                    || member.term() != leader.term()
                    || progress.state() != ReplicationState.REPLICATE
                    || progress.match() + 50 < status.hardState().commit()
                    || member.applied() + 50 < status.hardState().commit()
                    || member.applied() == 0) {
                return false;
            }
        }
        return true;
    }

    // ---------------------------------------------------------------- known gaps of the protocol

    /**
     * Whether a member may ignore its leader forever. Without pre-vote and check-quorum, a member
     * does not answer appends with a lower term. A removed member that campaigns can increase the
     * term of a learner, or return later with a higher term. Neither of them can win the election
     * that would resolve this. etcd always checks the quorum.
     */
    private boolean mayBeDeaf() {
        SimMember leader = leader();
        if (leader == null
                || simulation.options().preVote()
                || simulation.options().checkQuorum()) {
            return false;
        }
        return leader.raw().status().progress().keySet().stream()
                .anyMatch(id ->
                        simulation.member(id).isUp()
                                && simulation.member(id).term() > leader.term());
    }

    /**
     * Whether the last leader removed or demoted itself and then failed before any remaining voter
     * heard of the commit, while its log is longer than theirs.
     *
     * <p>Proof that the cluster cannot recover from this: a configuration takes effect when it is
     * applied, and only a leader's messages advance a commit index. There is no leader. To win an
     * election, a member must be a voter in the configuration that <em>it</em> has applied, and in
     * each majority of that configuration, the logs must not be more up to date than its own.
     * {@link #canWin} computes this from the disks, without using the core. If no member meets
     * these conditions, no one ever becomes leader. So no log, commit index or configuration ever
     * changes, and the conditions remain unmet.
     *
     * <p>We only make the exception if this is the actual cause: some member has applied a newer
     * configuration in which it cannot campaign, and a voter that has not applied it still asks
     * that member for its vote and is rejected for its shorter log. If the core loses entries,
     * votes or elections in any other way, we still report it. etcd has the same gap, because its
     * vote messages carry no commit index. In practice, its server closes the gap by letting a
     * removed member continue for a second, which does not help after a crash.
     */
    private boolean isStranded() {
        List<SimMember> members = simulation.members();
        if (leader() != null || members.stream().anyMatch(this::canWin)) {
            return false;
        }
        return members.stream()
                .anyMatch(
                        gone -> gone.isUp() && !votes(gone.id(), gone.conf()) && heldUpByIt(gone));
    }

    private static boolean votes(long id, ConfState conf) {
        return conf.voters().contains(id) || conf.votersOutgoing().contains(id);
    }

    /** Whether a remaining voter still asks the removed member for its vote and is rejected. */
    private boolean heldUpByIt(SimMember gone) {
        return gone.conf().voters().stream()
                .map(simulation::member)
                .anyMatch(voter ->
                        voter.applied() < gone.applied()
                                && votes(gone.id(), voter.conf())
                                && isMoreUpToDate(gone.storage(), voter.storage()));
    }

    private boolean canWin(SimMember candidate) {
        if (!candidate.isUp() || !votes(candidate.id(), candidate.conf())) {
            return false;
        }
        LongPredicate grants =
                id -> {
                    SimMember voter = simulation.member(id);
                    return voter.isUp() && !isMoreUpToDate(voter.storage(), candidate.storage());
                };
        return SafetyChecks.isQuorum(candidate.conf(), grants);
    }

    private static boolean isMoreUpToDate(MemoryStorage log, MemoryStorage other) {
        long term = lastTerm(log);
        long otherTerm = lastTerm(other);
        return term > otherTerm || (term == otherTerm && log.lastIndex() > other.lastIndex());
    }

    private static long lastTerm(MemoryStorage log) {
        try {
            return log.term(log.lastIndex());
        } catch (StorageException e) {
            throw new AssertionError(e);
        }
    }
}
