package dev.plinth.server.sim.steward;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.plinth.api.etcdserverpb.AlarmRequest;
import dev.plinth.api.etcdserverpb.AlarmType;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.raft.ProgressStatus;
import dev.plinth.raft.ReplicationState;
import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.sim.Violation;
import dev.plinth.server.state.apply.AlarmStore;
import java.util.Collections;
import java.util.List;

/**
 * Gives one member wrong keys that no checksum shows, and raises the alarm CORRUPT as a comparison
 * of the members would.
 *
 * <p>A record in the member's database stands for the wrong keys, so a snapshot carries it along
 * while the clients' history can still be checked. The record appears with the alarm, because
 * nothing can protect the cluster before then. It disappears when the operator disarms the alarm.
 */
final class WrongKeys {
    private static final byte[] KEY = "wrongKeysOf".getBytes(US_ASCII);

    private final StewardSimulation world;

    /** The member with the wrong keys; 0 before the first alarm. */
    private long wrongId;

    WrongKeys(StewardSimulation world) {
        this.world = world;
    }

    /**
     * Proposes the alarm, unless there is one. The proposal may be lost.
     *
     * @param isNamed false if no majority tells who is wrong
     */
    void strike(SimulatedPod victim, boolean isNamed) {
        if (!victim.slot.isUp() || isRaised()) {
            return;
        }
        wrongId = victim.slot.memberId();
        world.time.tell(() -> victim.name + ": has wrong keys" + (isNamed ? "" : ", unnamed"));
        victim.alarm(AlarmRequest.AlarmAction.ACTIVATE, AlarmType.CORRUPT, isNamed ? wrongId : 0);
    }

    boolean isRaised() {
        return world.pods.stream().anyMatch(WrongKeys::knowsOfAlarm);
    }

    /**
     * Whether the alarm still stands at the member with the wrong keys, and the others are no
     * majority. That member may then lead, and nobody can disarm the alarm without its snapshot. An
     * alarm that names nobody can put any leader into that state.
     */
    boolean needsOperator() {
        return world.pods.stream()
                .filter(WrongKeys::knowsOfAlarm)
                .anyMatch(pod ->
                        (isAccused(pod) && !world.hasIntactMajorityWithout(pod))
                                || (pod.slot.opened().alarms().isActive(AlarmType.CORRUPT, 0)
                                        && needsSnapshotForQuorum(pod)));
    }

    /** A later strike can replace {@link #wrongId} while all who know of the alarm are down. */
    private boolean isAccused(SimulatedPod pod) {
        return pod.volumeId == wrongId
                || pod.slot.opened().alarms().isActive(AlarmType.CORRUPT, pod.volumeId);
    }

    private static boolean needsSnapshotForQuorum(SimulatedPod pod) {
        List<ReplicationState> voters =
                pod.slot.member().progress().values().stream()
                        .filter(progress -> !progress.learner())
                        .map(ProgressStatus::state)
                        .toList();
        return voters.contains(ReplicationState.SNAPSHOT)
                && 2 * Collections.frequency(voters, ReplicationState.REPLICATE) <= voters.size();
    }

    private static boolean knowsOfAlarm(SimulatedPod pod) {
        return pod.slot.isUp() && pod.slot.opened().alarms().isActive(AlarmType.CORRUPT);
    }

    /** Whether a member has wrong keys, and a pod has applied the alarm for them. */
    boolean isKnownWrong(SimulatedPod by, long id) {
        if (id != wrongId || !by.slot.isUp()) {
            return false;
        }
        return hasApplied(by, id) && !isDisarmedAfter(by);
    }

    /** A pod that a damaged page has stalled keeps an alarm that has ended for the others. */
    private boolean isDisarmedAfter(SimulatedPod stalled) {
        long applied = stalled.slot.member().appliedIndex();
        return world.pods.stream()
                .anyMatch(pod ->
                        pod.slot.isUp()
                                && pod.slot.member().appliedIndex() > applied
                                && !knowsOfAlarm(pod));
    }

    private static boolean hasApplied(SimulatedPod by, long id) {
        AlarmStore alarms = by.slot.opened().alarms();
        return alarms.isActive(AlarmType.CORRUPT, id) || alarms.isActive(AlarmType.CORRUPT, 0);
    }

    /** Call this at each start of a member. */
    void attach(SimulatedPod pod) {
        OpenedMember member = pod.slot.opened();
        pod.slot
                .up()
                .wrapApplier(applier ->
                        (data, offset, length, isNewer) -> {
                            boolean wasRaised = member.alarms().isActive(AlarmType.CORRUPT);
                            applier.apply(data, offset, length, isNewer);
                            boolean isRaised = member.alarms().isActive(AlarmType.CORRUPT);
                            if (isRaised
                                    && !wasRaised
                                    && pod.slot.memberId() == wrongId
                                    && hasApplied(pod, wrongId)) {
                                member.backend()
                                        .get()
                                        .put(
                                                SchemaBucket.CLUSTER,
                                                KEY,
                                                Long.toString(wrongId).getBytes(US_ASCII));
                            } else if (wasRaised && !isRaised) {
                                member.backend().get().delete(SchemaBucket.CLUSTER, KEY);
                            }
                            if (isRaised) {
                                // The network then takes a snapshot that is refused for a failed
                                // transfer.
                                pod.slot.expectDamage();
                            }
                        });
    }

    /** Checks that the wrong keys have not spread. Call this often. */
    void look() {
        for (SimulatedPod pod : world.pods) {
            if (!knowsOfAlarm(pod)) {
                continue;
            }
            pod.slot.expectDamage();
            long origin = origin(pod);
            if (origin != 0 && origin != pod.slot.memberId()) {
                throw new Violation(
                        "wrong keys", "%s has got the keys of %x".formatted(pod.name, origin));
            }
        }
    }

    private static long origin(SimulatedPod pod) {
        try {
            byte[] id = pod.slot.up().backend().get(SchemaBucket.CLUSTER, KEY);
            return id == null ? 0 : Long.parseLong(new String(id, US_ASCII));
        } catch (DatabaseException.Corrupted | DatabaseException.NotOpen _) {
            return 0;
        }
    }
}
