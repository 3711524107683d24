package dev.plinth.server.sim.steward;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.plinth.api.etcdserverpb.AlarmRequest;
import dev.plinth.api.etcdserverpb.AlarmType;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.raft.ReplicationState;
import dev.plinth.server.replication.consensus.ApplyLoop.EntryApplier;
import dev.plinth.server.sim.Violation;
import dev.plinth.server.state.apply.AlarmStore;
import dev.plinth.server.state.cluster.ClusterMember;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * Raises the alarm CORRUPT as a comparison of the members would, and takes each member that it
 * suspects to have wrong keys that no checksum shows.
 *
 * <p>A record in the member's database stands for the wrong keys, so a snapshot carries it along
 * while the clients' history can still be checked. The record appears with the alarm, because
 * nothing can protect the cluster before then. It disappears when the operator disarms the alarm.
 */
final class WrongKeys {
    private static final byte[] KEY = "wrongKeysOf".getBytes(US_ASCII);

    private final StewardSimulation world;

    /** The voters that have had no name during this alarm, and so may get a suspect's snapshot. */
    private final Set<Long> newVoters = new HashSet<>();

    /** The highest index after which a member was seen to have no alarm. */
    private long disarmedIndex;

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
        world.time.tell(() -> victim.name + ": has wrong keys" + (isNamed ? "" : ", unnamed"));
        long named = isNamed ? victim.slot.memberId() : 0;
        victim.alarm(AlarmRequest.AlarmAction.ACTIVATE, AlarmType.CORRUPT, named);
    }

    boolean isRaised() {
        return world.pods.stream().anyMatch(WrongKeys::knowsOfAlarm);
    }

    /**
     * Whether a suspect leads, and the quorum needs a voter that lacks its snapshot. Nobody can
     * even disarm the alarm then.
     */
    boolean needsOperator() {
        return world.pods.stream()
                .anyMatch(pod ->
                        pod.slot.isLeader()
                                && pod.slot.opened().alarms().mayBeCorrupt(pod.volumeId)
                                && needsSnapshotForQuorum(pod));
    }

    private boolean needsSnapshotForQuorum(SimulatedPod leader) {
        // A leader keeps the last state of a voter that is down.
        List<ReplicationState> running =
                world.pods.stream()
                        .filter(pod -> pod.slot.isUp())
                        .map(pod -> leader.slot.member().progress().get(pod.volumeId))
                        .filter(progress -> progress != null && !progress.learner())
                        .map(progress -> progress.state())
                        .toList();
        long following = running.stream().filter(ReplicationState.REPLICATE::equals).count();
        return running.contains(ReplicationState.SNAPSHOT)
                && 2 * following <= leader.slot.up().view().confState().voters().size();
    }

    private static boolean knowsOfAlarm(SimulatedPod pod) {
        return pod.slot.isUp() && pod.slot.opened().alarms().isActive(AlarmType.CORRUPT);
    }

    /** Call this when a pod makes its report, from which others learn that an alarm has ended. */
    void reports(SimulatedPod pod) {
        if (pod.slot.isUp() && !knowsOfAlarm(pod)) {
            disarmedIndex = Math.max(disarmedIndex, pod.slot.member().appliedIndex());
        }
    }

    /**
     * Whether a pod has applied an alarm that suspects a member. One that a damaged page has
     * stalled keeps an alarm that has ended for the others.
     */
    boolean isKnownWrong(SimulatedPod by, long id) {
        return by.slot.isUp()
                && by.slot.opened().alarms().mayBeCorrupt(id)
                && by.slot.member().appliedIndex() >= disarmedIndex;
    }

    /** Call this at each start of a member. */
    void attach(SimulatedPod pod) {
        pod.slot.up().wrapApplier(applier -> withRecord(pod, applier));
    }

    private static EntryApplier withRecord(SimulatedPod pod, EntryApplier applier) {
        AlarmStore alarms = pod.slot.opened().alarms();
        long id = pod.slot.memberId();
        return (data, offset, length, isNewer) -> {
            boolean wasRaised = alarms.isActive(AlarmType.CORRUPT);
            boolean wasSuspect = alarms.mayBeCorrupt(id);
            applier.apply(data, offset, length, isNewer);
            boolean isRaised = alarms.isActive(AlarmType.CORRUPT);
            boolean isSuspect = alarms.mayBeCorrupt(id);
            Backend backend = pod.slot.up().backend();
            if (isSuspect && !wasSuspect) {
                backend.put(SchemaBucket.CLUSTER, KEY, Long.toString(id).getBytes(US_ASCII));
            } else if ((wasSuspect && !isSuspect) || (wasRaised && !isRaised)) {
                backend.delete(SchemaBucket.CLUSTER, KEY);
            }
            if (isRaised) {
                // The network then takes a snapshot that is refused for a failed transfer.
                pod.slot.expectDamage();
            }
        };
    }

    /** Checks that the wrong keys have not spread. Call this often. */
    void look() {
        if (!isRaised()) {
            // A member that is down may still have the alarm.
            world.pods.stream()
                    .filter(pod -> pod.slot.isUp())
                    .forEach(pod -> newVoters.remove(pod.volumeId));
            return;
        }
        for (ClusterMember member : world.cluster().list()) {
            if (!member.isLearner() && member.name().isEmpty()) {
                newVoters.add(member.id());
            }
        }
        for (SimulatedPod pod : world.pods) {
            if (knowsOfAlarm(pod)) {
                pod.slot.expectDamage();
                // A read that meets a damaged page writes a mark, and a fault may end the member.
                pod.slot.run(pod.slot.life(), () -> requireOwnKeys(pod));
            }
        }
    }

    private void requireOwnKeys(SimulatedPod pod) {
        long origin = origin(pod);
        if (origin != 0 && origin != pod.volumeId && !newVoters.contains(pod.volumeId)) {
            throw new Violation(
                    "wrong keys", "%s has got the keys of %x".formatted(pod.name, origin));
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
