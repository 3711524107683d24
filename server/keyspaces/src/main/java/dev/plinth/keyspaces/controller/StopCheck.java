package dev.plinth.keyspaces.controller;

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
import org.jspecify.annotations.Nullable;

/**
 * Finds out whether a keyspace can do without this member's running replica, before that stops for
 * damage, a full disk or an operator's repair.
 *
 * <p>A hung disk shows in no report of an idle group. So after a first survey, the replica writes a
 * probe, and later surveys only count the voters that have stored an entry since the first.
 */
final class StopCheck {
    /** How long the others have to store the probe. */
    private static final long PROBE_NANOS = SECONDS.toNanos(3);

    private static final long POLL_NANOS = MILLISECONDS.toNanos(100);

    /** A process that was paused must not act on an old probe. Silent members take far less. */
    private static final long PROBE_AGE_NANOS_MAX = SECONDS.toNanos(20);

    /**
     * @param index the last committed entry that any replica had stored in the first survey
     */
    private record Probe(long index, long sentNanos) {}

    private final ControllerContext context;
    private final PendingOperations operations;
    private @Nullable Probe probe;
    private @Nullable CatalogSurvey survey;

    /** When the last survey began. */
    private long askedNanos;

    StopCheck(ControllerContext context, PendingOperations operations) {
        this.context = context;
        this.operations = operations;
    }

    /** Whether a step has begun a check that has no result yet. */
    boolean isUnderWay() {
        return probe != null || operations.isWaiting();
    }

    void cancel() {
        probe = null;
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
        CatalogSurvey made = survey;
        survey = null;
        if (made == null) {
            askWhenDue();
            return;
        }
        GroupView own = context.state().group(running);
        Probe sent = probe;
        // If too few replicas even serve, it is not worth waking the group.
        String obstacle = obstacle(running, own, made, 0);
        if (obstacle == null) {
            if (sent == null || operations.now() - sent.sentNanos() > PROBE_AGE_NANOS_MAX) {
                sendProbe(running, own, made);
                return;
            }
            boolean isLate = askedNanos - sent.sentNanos() >= PROBE_NANOS;
            boolean needsProbe = !(isLate && isOfNoUse(running, own, sent));
            obstacle = obstacle(running, own, made, sent.index() + (needsProbe ? 1 : 0));
            if (obstacle != null && !isLate) {
                askWhenDue();
                return;
            }
        }
        probe = null;
        if (obstacle == null) {
            allowed.run();
        } else {
            refused.accept(obstacle);
        }
    }

    private void askWhenDue() {
        if (probe == null || operations.isOver(askedNanos + POLL_NANOS)) {
            askedNanos = operations.now();
            operations.survey(fresh -> survey = fresh);
        }
    }

    private void sendProbe(Replica running, GroupView own, CatalogSurvey first) {
        long index =
                first.groups()
                        .mapToLong(GroupView::storedIndex)
                        .reduce(own.storedIndex(), Math::max);
        probe = new Probe(index, operations.now());
        running.probe();
        askWhenDue();
    }

    /**
     * A replica that is cut off or has stalled may be unable to get a probe into the log, and would
     * wait forever in an idle group. If it still lacks what was committed before, or has stalled
     * and lacks the probe, it is in no quorum, and its end costs nothing.
     */
    private static boolean isOfNoUse(Replica running, GroupView own, Probe sent) {
        return own.storedIndex() < sent.index() + (running.isStalled() ? 1 : 0);
    }

    /** Why the other voters that have stored this index are too few; null if they are enough. */
    private @Nullable String obstacle(
            Replica running, GroupView own, CatalogSurvey made, long index) {
        // A stalled replica misses later changes of the voters.
        Set<Long> voters =
                made.groups()
                        .filter(group -> group.leaderId() == group.replicaId())
                        .findFirst()
                        .orElse(own)
                        .voters();
        List<Long> working = new ArrayList<>();
        List<String> reasons = new ArrayList<>(made.silences());
        for (GroupView other : made.groups().toList()) {
            long id = other.replicaId();
            // A report can be seconds old, and its replica may have stopped for the same reason.
            if (own.voters().contains(id) && !running.isInContact(id)) {
                reasons.add(describe(id) + " is not connected");
            } else if (!hasStored(other, index)) {
                reasons.add(describe(id) + " is catching up, or cannot store entries");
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
