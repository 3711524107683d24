package dev.plinth.keyspaces.controller;

import static java.util.Objects.requireNonNullElse;
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;

import dev.plinth.keyspaces.catalog.ReplicaIds;
import dev.plinth.keyspaces.replica.Replica;
import dev.plinth.keyspaces.replica.ReplicaRemovalRules;
import dev.plinth.server.state.cluster.ClusterMember;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Finds out whether a keyspace can do without this member's running replica, before that stops for
 * damage, a full disk or an operator's repair.
 *
 * <p>A hung disk shows in no report of an idle group. So after a first survey, the replica writes a
 * probe, and later surveys only count the voters that have stored an entry since the first.
 *
 * <p>If two replicas want to stop, the one with the lower ID goes first. Otherwise each could count
 * the other, and both would stop.
 */
final class StopCheck {
    /** How long the others have to store the probe. */
    private static final long PROBE_NANOS = SECONDS.toNanos(3);

    /** An election loses a probe. But a log that cannot commit keeps each one, so few are sent. */
    private static final long REPEAT_NANOS = SECONDS.toNanos(1);

    private static final long POLL_NANOS = MILLISECONDS.toNanos(100);

    /** A process that was paused must not act on an old probe. */
    private static final long PROBE_AGE_SECONDS_MAX = 20;

    /**
     * How long a survey waits for responses. A check begins with the first time, so that a silent
     * member delays it little. It only refuses after the last, so that distant members count.
     */
    private static final List<Long> TIMEOUTS_NANOS =
            List.of(MILLISECONDS.toNanos(250), SECONDS.toNanos(1), SECONDS.toNanos(10));

    /**
     * @param index the last committed entry that any replica had stored in the first survey
     * @param leaderId the leader in that survey; 0 if there was none
     * @param sentNanos when it was first sent
     */
    private record Probe(long index, long leaderId, long sentNanos) {}

    private final long clusterId;
    private final ControllerContext context;
    private final PendingOperations operations;
    private @Nullable Probe probe;
    private @Nullable CatalogSurvey survey;
    private int timeoutIndex;

    /** When the last survey began. */
    private long askedNanos;

    /** When the probe was last sent. */
    private long probedNanos;

    StopCheck(long clusterId, ControllerContext context, PendingOperations operations) {
        this.clusterId = clusterId;
        this.context = context;
        this.operations = operations;
    }

    /** Whether a step has begun a check that has no result yet. */
    boolean isUnderWay() {
        return probe != null || operations.isWaiting();
    }

    void cancel() {
        probe = null;
        timeoutIndex = 0;
        context.state().setStopCheck(clusterId, false);
    }

    /** Ends a turn of the reconciler. A survey is only used in the turn in which it arrives. */
    void dropSurvey() {
        survey = null;
    }

    /**
     * Takes the next step. The last step of a check calls one of the two callbacks.
     *
     * @param refused receives the reason, for an operator
     */
    void step(Replica running, Runnable allowed, Consumer<String> refused) {
        context.state().setStopCheck(clusterId, true);
        CatalogSurvey made = survey;
        survey = null;
        if (made == null) {
            askWhenDue();
            return;
        }
        GroupView own = context.state().group(running);
        // If too few replicas even serve, it is not worth waking the group.
        String obstacle = obstacle(running, own, made, 0, /* yields= */ false);
        if ((obstacle != null || leader(own, made) == null) && askWithMoreTime(made)) {
            return;
        }
        Probe sent = probe;
        if (obstacle == null) {
            if (sent == null) {
                sendProbe(running, own, made);
                return;
            }
            boolean isLate = askedNanos - sent.sentNanos() >= PROBE_NANOS;
            obstacle = obstacleAfterProbe(running, own, made, sent, isLate);
            if (operations.now() - sent.sentNanos() > SECONDS.toNanos(PROBE_AGE_SECONDS_MAX)) {
                obstacle = obstacle == null ? tooSlow(made) : obstacle;
            } else if (obstacle != null && !isLate) {
                repeatProbe(running, own, sent);
                askWhenDue();
                return;
            } else if (obstacle != null && askWithMoreTime(made)) {
                return;
            }
        }
        if (obstacle == null) {
            allowed.run();
        } else {
            refused.accept(obstacle);
        }
        cancel();
    }

    private void askWhenDue() {
        if (probe == null || operations.isOver(askedNanos + POLL_NANOS)) {
            askedNanos = operations.now();
            operations.survey(TIMEOUTS_NANOS.get(timeoutIndex), fresh -> survey = fresh);
        }
    }

    /** Asks again if a silent member may only have lacked the time. Returns whether it does. */
    private boolean askWithMoreTime(CatalogSurvey made) {
        if (made.silences().isEmpty() || timeoutIndex == TIMEOUTS_NANOS.size() - 1) {
            return false;
        }
        timeoutIndex++;
        askWhenDue();
        return true;
    }

    private void sendProbe(Replica running, GroupView own, CatalogSurvey first) {
        long index =
                first.groups()
                        .mapToLong(GroupView::storedIndex)
                        .reduce(own.storedIndex(), Math::max);
        GroupView leader = leader(own, first);
        probedNanos = operations.now();
        probe = new Probe(index, leader == null ? 0 : leader.replicaId(), probedNanos);
        running.probe();
        askWhenDue();
    }

    private void repeatProbe(Replica running, GroupView own, Probe sent) {
        long now = operations.now();
        if (own.storedIndex() <= sent.index()
                && now - probedNanos >= REPEAT_NANOS
                && now - sent.sentNanos() < PROBE_NANOS) {
            probedNanos = now;
            running.probe();
        }
    }

    /**
     * A replica that is cut off or has stalled may be unable to get a probe into the log, and would
     * wait forever in an idle group. If it still lacks what was committed before, or has stalled
     * and lacks the probe although the leader has stayed, it is in no quorum. Its end costs
     * nothing, so the others need not have stored the probe.
     */
    private @Nullable String obstacleAfterProbe(
            Replica running, GroupView own, CatalogSurvey made, Probe sent, boolean isLate) {
        if (isLate && own.storedIndex() < sent.index()) {
            // No other check counts this replica, so two would wait for each other if it yielded.
            return obstacle(running, own, made, sent.index(), /* yields= */ false);
        }
        GroupView leader = leader(own, made);
        boolean cannotProbe =
                isLate
                        && running.isStalled()
                        && own.storedIndex() == sent.index()
                        && leader != null
                        && leader.replicaId() == sent.leaderId();
        return obstacle(
                running, own, made, sent.index() + (cannotProbe ? 0 : 1), /* yields= */ true);
    }

    /**
     * Why the other voters that have stored this index are too few; null if they are enough.
     *
     * @param yields whether to leave out the replicas that stop before this one
     */
    private @Nullable String obstacle(
            Replica running, GroupView own, CatalogSurvey made, long index, boolean yields) {
        // A stalled replica misses later changes of the voters.
        Set<Long> voters = requireNonNullElse(leader(own, made), own).voters();
        List<Long> working = new ArrayList<>();
        List<String> reasons = new ArrayList<>(made.silences());
        for (CatalogReport report : made.reports()) {
            GroupView other = report.group();
            if (other == null) {
                continue;
            }
            long id = other.replicaId();
            // A report can be seconds old, and its replica may have stopped for the same reason.
            if (own.voters().contains(id) && !running.isInContact(id)) {
                reasons.add(describe(id) + " is not connected");
            } else if (!hasStored(other, index)) {
                reasons.add(describe(id) + " is catching up, or cannot store entries");
            } else if (yields && report.wantsEnd() && id < own.replicaId()) {
                reasons.add(describe(id) + " has to stop its replica first");
            } else {
                working.add(id);
            }
        }
        if (new ReplicaRemovalRules(voters, working::contains).isDispensable(own.replicaId())) {
            return null;
        }
        reasons.addFirst("too few other replicas work");
        return String.join("; ", reasons);
    }

    private static String tooSlow(CatalogSurvey made) {
        List<String> reasons = new ArrayList<>(made.silences());
        reasons.addFirst("asking the other members took more than " + PROBE_AGE_SECONDS_MAX + " s");
        return String.join("; ", reasons);
    }

    private static @Nullable GroupView leader(GroupView own, CatalogSurvey made) {
        return Stream.concat(made.groups(), Stream.of(own))
                .filter(group -> group.leaderId() == group.replicaId())
                .findFirst()
                .orElse(null);
    }

    /** Release 0.4.0 does not tell. Waiting for it would block all repairs during an upgrade. */
    private static boolean hasStored(GroupView replica, long index) {
        return replica.storedIndex() == GroupView.UNKNOWN_INDEX || replica.storedIndex() >= index;
    }

    private String describe(long replicaId) {
        for (ClusterMember member : context.main().members().list()) {
            if (ReplicaIds.isOn(replicaId, member.id())) {
                return CatalogSurvey.describe(member);
            }
        }
        return "a removed member";
    }
}
