package dev.plinth.server.sim.keyspaces;

import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.replica.Replica;
import dev.plinth.mvcc.lease.Lessor;
import dev.plinth.server.boot.engine.MemberCore;
import dev.plinth.server.boot.engine.OpenedStorage;
import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.clients.api.lease.LocalLeases;
import dev.plinth.server.lifecycle.RunningParts;
import dev.plinth.server.replication.member.LeaseCalls;
import dev.plinth.server.sim.LogRecord;
import dev.plinth.server.sim.MemberObserver;
import dev.plinth.server.sim.SimulatedMember;
import dev.plinth.server.sim.SimulatedNetwork;
import dev.plinth.server.sim.StoreSlot;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** One member's replica of a keyspace, across restarts and repairs. */
final class ReplicaSlot implements StoreSlot {
    private static final int REQUEST_BYTES_MAX = 1 << 20;

    private record Running(
            KeyspaceProcess process, Replica replica, MemberObserver observer, LeaseCalls leases) {}

    final SimulatedMember machine;

    private final World world;
    private final Tenant tenant;
    private final List<Runnable> onEnd = new ArrayList<>();
    private final List<Runnable> afterTurn = new ArrayList<>();
    private @Nullable Lessor lessor;
    private @Nullable LogRecord record;
    private @Nullable Running running;
    private @Nullable ReplicaTransport transport;
    private int life;

    ReplicaSlot(World world, Tenant tenant, SimulatedMember machine) {
        this.world = world;
        this.tenant = tenant;
        this.machine = machine;
    }

    // --- the steps of a start ---

    void filesOpened(OpenedStorage engine, RunningParts parts) {
        LogRecord log = tenant.starting(engine.membership().localId());
        log.found(engine.openedLog().entries());
        if (tenant.store.committed.lastIndex() == 0) {
            tenant.store.committed.foundedWith(engine.backend().get().consistentIndex(), log);
        }
        record = log;
        lessor = engine.lessor();
        parts.onClose("slot", this::closed);
    }

    void attached(MemberCore core, ReplicaTransport newTransport) {
        transport = newTransport;
        core.consensus()
                .walWriter()
                .wrapLog(log -> Objects.requireNonNull(record).view(log, _ -> {}, () -> {}));
    }

    void started(KeyspaceProcess process, Replica replica) {
        OpenedMember opened = replica.opened();
        running =
                new Running(
                        process,
                        replica,
                        new MemberObserver(
                                index(),
                                opened,
                                lessor(),
                                Objects.requireNonNull(record),
                                tenant.store.committed,
                                world.time,
                                machine.clock(),
                                world.options),
                        new LocalLeases(
                                opened.consensus().member(),
                                lessor(),
                                REQUEST_BYTES_MAX,
                                replica.services().threads().background(),
                                machine.clock()));
    }

    private void closed() {
        if (running != null) {
            // A turn that never ends may have acknowledged entries.
            observer()
                    .recordApplied(Math.max(member().appliedIndex(), backend().consistentIndex()));
        }
        running = null;
        transport = null;
        life++;
        afterTurn.clear();
        runAll(onEnd);
    }

    private static void runAll(List<Runnable> actions) {
        List<Runnable> due = List.copyOf(actions);
        actions.clear();
        due.forEach(Runnable::run);
    }

    /** Call this after each piece of the process's work. */
    void look() {
        if (running != null) {
            observer().look();
            runAll(afterTurn);
        }
    }

    /** Null unless the replica is open. */
    @Nullable ReplicaTransport transport() {
        return transport;
    }

    String state() {
        KeyspaceProcess process = world.process(machine);
        String trouble = process == null ? "down" : process.view().whyNotServing(tenant.clusterId);
        return running == null
                ? "%s, member %d: closed, %s".formatted(tenant, index(), trouble)
                : "%s, %s, %s, %s"
                        .formatted(
                                tenant,
                                observer().state(),
                                opened().membership().view().confState(),
                                trouble);
    }

    private Running running() {
        return Objects.requireNonNull(running);
    }

    /** As for the front end, which leads no client to a replica before that. */
    @Override
    public boolean isUp() {
        Running now = running;
        if (now == null || !now.replica().isAnnounced() || now.replica().stopReason() != null) {
            return false;
        }
        Keyspace keyspace = now.process().catalog().get(tenant.clusterId);
        return keyspace != null && keyspace.state() == Keyspace.State.ACTIVE;
    }

    @Override
    public void call(int forLife, SimulatedNetwork.Work work) {
        if (running != null) {
            running.process()
                    .run(() -> {
                        if (forLife == life && running().replica().stopReason() == null) {
                            work.run();
                        }
                    });
        }
    }

    @Override
    public int index() {
        return machine.index();
    }

    @Override
    public boolean isEnrolled() {
        return machine.isEnrolled();
    }

    @Override
    public int life() {
        return life;
    }

    @Override
    public boolean isDamageExpected() {
        return running != null && tenant.isDamaged(running.replica().id());
    }

    @Override
    public void onEnd(Runnable action) {
        onEnd.add(action);
    }

    @Override
    public void afterTurn(Runnable action) {
        afterTurn.add(action);
    }

    @Override
    public MemberObserver observer() {
        return running().observer();
    }

    @Override
    public OpenedMember opened() {
        return running().replica().opened();
    }

    @Override
    public Lessor lessor() {
        return Objects.requireNonNull(lessor);
    }

    @Override
    public LeaseCalls leases() {
        return running().leases();
    }
}
