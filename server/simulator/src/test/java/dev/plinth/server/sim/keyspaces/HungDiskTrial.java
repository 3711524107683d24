package dev.plinth.server.sim.keyspaces;

import dev.plinth.server.sim.SimulationOptions;
import dev.plinth.server.state.storage.DamagedReads;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.random.RandomGenerator;

/**
 * Hangs the disks of a minority of an idle keyspace's voters, and gives another voter a reason to
 * stop its replica. The replicas whose disks work are a majority only with that one, so it has to
 * wait until the disks recover.
 *
 * <p>Only followers get such a disk. The simulated log writer hangs before its write begins, so a
 * leader would not notice it and hand over.
 */
final class HungDiskTrial {
    final Tenant tenant;

    private final World world;
    private final KeyspaceOperator operator;
    private final List<ReplicaSlot> hung;
    private final ReplicaSlot victim;
    private final long victimId;

    /** Whether the reason is a damaged page that no write needs, or else an operator's request. */
    private final boolean isDamage;

    /**
     * @param tenant must be whole, and have at least three voters
     */
    HungDiskTrial(World world, KeyspaceOperator operator, Tenant tenant) {
        this.world = world;
        this.operator = operator;
        this.tenant = tenant;
        RandomGenerator random = SimulationOptions.generator(world.options.seed(), 15);
        List<ReplicaSlot> voters = new ArrayList<>(tenant.present());
        voters.removeIf(slot -> slot.member().isLearner());
        Collections.shuffle(voters, random);
        hung =
                voters.stream()
                        .filter(slot -> slot.member().leaderId() != slot.member().memberId())
                        .limit((voters.size() - 1) / 2)
                        .toList();
        voters.removeAll(hung);
        victim = voters.get(random.nextInt(voters.size()));
        victimId = victim.member().memberId();
        isDamage = random.nextBoolean();
    }

    void begin() {
        hung.forEach(slot -> world.setDiskHung(slot.machine, true));
        if (isDamage) {
            world.time.tell(
                    () -> "member %d: a read of %s meets damage".formatted(victim.index(), tenant));
            tenant.damaged(victimId);
            DamagedReads.meet(victim.opened().pageDamage(), 7);
        } else {
            operator.repair(victim.machine, tenant);
        }
    }

    void healDisks() {
        hung.forEach(slot -> world.setDiskHung(slot.machine, false));
    }

    /** Lets the operator do its part, which writes nothing. Returns whether the repair is over. */
    boolean finishRepair() {
        operator.tidy();
        if (!tenant.isWhole()) {
            return false;
        }
        if (isDamage) {
            // The file is intact, so a scrub may have cleared the suspicion.
            return victim.opened().pageDamage().pageCount() == 0;
        }
        if (victim.member().memberId() != victimId) {
            return true;
        }
        operator.repair(victim.machine, tenant);
        return false;
    }
}
