package dev.plinth.server.sim.keyspaces;

import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.server.sim.SimulatedMember;
import dev.plinth.server.sim.SimulatedMember.End;
import dev.plinth.server.sim.SimulationOptions;
import dev.plinth.server.sim.StoreSlot;
import dev.plinth.server.sim.files.FileDamage;
import dev.plinth.server.state.storage.DamageException;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.walio.io.sim.PowerLossException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Damages files in a way that their store need not notice at once, and knows when that is over.
 * Nothing survives the loss of a majority, so there is only one such loss at a time.
 */
final class Injuries {
    private static final long RETRY_NANOS = 500 * SimulationOptions.MILLI;

    /**
     * Damage to the files of one raft ID.
     *
     * @param tenant null for the main store
     * @param passes the clean scrubs that this life of the store had made before
     */
    private record Injury(@Nullable Tenant tenant, StoreSlot slot, long id, int life, long passes) {
        static Injury of(@Nullable Tenant tenant, StoreSlot slot) {
            return new Injury(
                    tenant, slot, slot.member().memberId(), slot.life(), cleanScrubs(slot));
        }

        /**
         * Writes may have replaced all damaged pages. A whole scrub without a finding shows that.
         */
        boolean isOver() {
            return !slot.isEnrolled()
                    || (slot.isUp()
                            && (slot.member().memberId() != id
                                    || cleanScrubs(slot) > (slot.life() == life ? passes + 1 : 0)));
        }

        private static long cleanScrubs(StoreSlot slot) {
            return slot.opened()
                    .context()
                    .metrics()
                    .counter("plinth_scrub_passes_total", "")
                    .value();
        }
    }

    private final World world;
    private final RandomGenerator random;
    private final List<Injury> open = new ArrayList<>();
    private final Set<SimulatedMember> touched = new HashSet<>();
    private boolean hasHurtMember;

    Injuries(World world) {
        this.world = world;
        this.random = world.newRandom();
    }

    /** Hurts one member and one replica, as soon as the cluster can bear it after a random time. */
    void start() {
        tryAfter(random.nextLong(world.options.faultNanos()), this::hurtMember);
        tryAfter(random.nextLong(world.options.faultNanos()), this::hurtReplica);
    }

    private void tryAfter(long nanos, BooleanSupplier attempt) {
        world.time.after(
                nanos,
                () -> {
                    if (!world.isCalm() && !attempt.getAsBoolean()) {
                        tryAfter(RETRY_NANOS, attempt);
                    }
                });
    }

    /** Whether every damaged store that should run has been replaced, or has proved sound. */
    boolean areHealed() {
        open.removeIf(Injury::isOver);
        return open.stream().allMatch(each -> each.tenant() != null && !each.tenant().isActive());
    }

    /** Whether a keyspace could lose its majority to damage that nobody has noticed yet. */
    boolean endanger(Tenant tenant) {
        open.removeIf(Injury::isOver);
        return open.stream()
                .anyMatch(each -> each.tenant() == null || tenant.equals(each.tenant()));
    }

    /** Whether a store may still have damage in the files that it uses. */
    boolean isHurt(StoreSlot slot) {
        open.removeIf(Injury::isOver);
        return open.stream().anyMatch(each -> each.slot().equals(slot));
    }

    /** Whether a store on this machine may have met a damaged page. */
    boolean explain(SimulatedMember machine, Throwable failure) {
        return touched.contains(machine) && DamageException.findDatabaseDamage(failure) != null;
    }

    /** Returns whether it has, now or before. A member that is replaced loses all its replicas. */
    boolean hurtMember() {
        SimulatedMember victim = SimulatedMember.any(world.machines, random);
        if (hasHurtMember
                || !victim.isUp()
                || !world.active().stream().allMatch(Tenant::canLoseReplica)
                || !world.catalog().keyspaces().stream().allMatch(this::hasAllVoters)) {
            return hasHurtMember;
        }
        hasHurtMember = true;
        Injury injury = Injury.of(null, victim);
        DataDir dir = victim.opened().context().dir();
        int kind = random.nextInt(4);
        if (kind < 2) {
            victim.end(End.STOP);
        }
        victim.expectDamage();
        hurt(victim, injury, dir, kind == 0);
        return true;
    }

    /** Also a deleted keyspace needs its majority, since it may come back. */
    private boolean hasAllVoters(Keyspace keyspace) {
        return keyspace.isExpired()
                || (keyspace.state() != Keyspace.State.CREATING
                        && keyspace.lifecycle().unconfirmed().isEmpty()
                        && (keyspace.state() == Keyspace.State.ACTIVE
                                || keyspace.assignments().values().stream()
                                        .noneMatch(world.tenant(keyspace.clusterId())::isDamaged)));
    }

    /** Returns whether it has. */
    boolean hurtReplica() {
        List<Tenant> able = world.active().stream().filter(Tenant::canLoseReplica).toList();
        if (able.isEmpty()) {
            return false;
        }
        Tenant tenant = able.get(random.nextInt(able.size()));
        SimulatedMember victim = SimulatedMember.any(world.machines, random);
        ReplicaSlot slot = tenant.slot(victim);
        tenant.damaged(slot.member().memberId());
        hurt(victim, Injury.of(tenant, slot), slot.opened().context().dir(), false);
        return true;
    }

    private void hurt(SimulatedMember victim, Injury injury, DataDir dir, boolean isLog) {
        world.time.tell(() ->
                "member %d: damage to %s"
                        .formatted(victim.index(), isLog ? dir.wal() : dir.database()));
        open.add(injury);
        touched.add(victim);
        try {
            if (isLog) {
                FileDamage.toLog(victim.disk(), dir);
            } else {
                FileDamage.toPages(victim.disk(), dir, random);
            }
        } catch (IOException | PowerLossException _) {
            // Another fault was planned for this disk, and has come first.
            victim.end(End.POWER_LOSS);
        }
    }
}
