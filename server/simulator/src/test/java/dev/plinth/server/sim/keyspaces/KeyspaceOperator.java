package dev.plinth.server.sim.keyspaces;

import dev.plinth.api.etcdserverpb.AlarmRequest;
import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.local.KeyspaceControl;
import dev.plinth.server.sim.SimulatedMember;
import dev.plinth.server.sim.SimulationOptions;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** Creates, changes, restores, deletes and repairs keyspaces, through any member. */
final class KeyspaceOperator {
    /** Any put exceeds it. */
    static final long TINY_QUOTA = 1;

    private static final int NAMES = 4;
    private static final int FIRST_PORT = 2400;
    private static final long KEEP_MILLIS_MAX = 10_000;
    private static final long PAUSE_NANOS_MAX = 2 * SimulationOptions.SECOND;

    private final World world;
    private final ReplicaNemesis nemesis;
    private final RandomGenerator random;
    private boolean isOver;

    KeyspaceOperator(World world, ReplicaNemesis nemesis) {
        this.world = world;
        this.nemesis = nemesis;
        this.random = world.newRandom();
    }

    void start() {
        if (isOver) {
            return;
        }
        act();
        world.time.after(random.nextLong(PAUSE_NANOS_MAX), this::start);
    }

    /** Begins nothing new. */
    void stop() {
        isOver = true;
    }

    private void act() {
        List<Keyspace> all = world.catalog().keyspaces();
        List<Tenant> active = world.active();
        if (active.isEmpty() || (active.size() < 2 && random.nextBoolean())) {
            create(anyName(), null);
            return;
        }
        Tenant tenant = pick(active);
        CheckedStore store = random.nextInt(5) == 0 ? world.main : tenant.store;
        List<Keyspace> deleted = world.keyspaces(Keyspace.State.DELETED);
        switch (random.nextInt(13)) {
            case 0 -> create(anyName(), null);
            case 1 -> store.save(saved -> create(anyName(), saved));
            case 2 -> store.save(saved -> restore(tenant.name, saved));
            case 3, 4 -> delete(pick(all));
            case 5, 6 -> undelete(pick(deleted.isEmpty() ? all : deleted));
            case 7 -> repair(SimulatedMember.any(world.machines, random), tenant);
            case 8 -> update(tenant, random.nextBoolean() ? TINY_QUOTA : 0);
            case 9 -> store.addUser();
            case 10 -> {
                var _ = world.main.alarm(AlarmRequest.AlarmAction.ACTIVATE, 1);
            }
            default -> tidy();
        }
    }

    private <T> T pick(List<T> from) {
        return from.get(random.nextInt(from.size()));
    }

    private String anyName() {
        return "k" + random.nextInt(NAMES);
    }

    private Address anyAddress() {
        return new Address(FIRST_PORT + random.nextInt(10 * NAMES), List.of(), List.of());
    }

    private long anyKeepMillis() {
        return random.nextInt(3) == 0
                ? TimeUnit.HOURS.toMillis(1)
                : random.nextLong(KEEP_MILLIS_MAX);
    }

    void create(String name, CheckedStore.@Nullable Saved from) {
        call(
                from == null ? "create" : "create from",
                name,
                (process, control) ->
                        control.create(
                                        name,
                                        anyAddress(),
                                        0,
                                        from == null ? null : upload(process, from))
                                .thenAccept(made -> world.promises.created(made.clusterId())));
    }

    private void restore(String name, CheckedStore.Saved from) {
        long keepMillis = anyKeepMillis();
        call(
                "restore",
                name,
                (process, control) -> {
                    world.promises.restoring(
                            name, process.machine.clock().wallMillis() + keepMillis);
                    Keyspace former = world.catalog().byName(name);
                    return control.restore(name, upload(process, from), keepMillis)
                            .thenRun(() -> {
                                if (former != null) {
                                    world.promises.deleted(former.clusterId());
                                }
                            });
                });
    }

    private Path upload(KeyspaceProcess process, CheckedStore.Saved saved) throws IOException {
        Path file = Path.of("/uploads/" + world.nextNumber());
        process.disk.putDurableFile(file, saved.file().toByteArray());
        world.saved(file, saved.content());
        return file;
    }

    private void delete(Keyspace keyspace) {
        long clusterId = keyspace.clusterId();
        long keepMillis = anyKeepMillis();
        call(
                "delete",
                world.tenant(clusterId).toString(),
                (process, control) -> {
                    world.promises.deleting(
                            clusterId, process.machine.clock().wallMillis() + keepMillis);
                    return control.delete(clusterId, keepMillis)
                            .thenRun(() -> world.promises.deleted(clusterId));
                });
    }

    private void undelete(Keyspace keyspace) {
        world.promises.undeleting(keyspace.clusterId());
        call(
                "undelete",
                world.tenant(keyspace.clusterId()).toString(),
                (_, control) -> control.undelete(keyspace.clusterId()));
    }

    void update(Tenant tenant, long quotaBytes) {
        Address before =
                Objects.requireNonNull(world.catalog().byClusterId(tenant.clusterId)).address();
        Address after = isOver ? before : anyAddress();
        call(
                "update",
                tenant + " to the quota " + quotaBytes,
                (_, control) -> control.update(tenant.name, before, after, quotaBytes));
    }

    private void repair(SimulatedMember machine, Tenant tenant) {
        call(
                machine,
                "repair",
                tenant.toString(),
                (_, control) -> {
                    CompletableFuture<Void> ended = new CompletableFuture<>();
                    tenant.repairs(1);
                    var _ = ended.thenRun(() -> tenant.repairs(-1));
                    machine.onEnd(() -> ended.complete(null));
                    return control.repair(tenant.clusterId)
                            .whenComplete((_, _) -> ended.complete(null));
                });
    }

    /** Does what the members ask an operator for: it raises quotas, disarms alarms, and repairs. */
    void tidy() {
        disarm(world.main);
        for (Keyspace keyspace : world.keyspaces(Keyspace.State.ACTIVE)) {
            Tenant tenant = world.tenant(keyspace.clusterId());
            if (keyspace.quotaBytes() == TINY_QUOTA) {
                update(tenant, 0);
            }
            disarm(tenant.store);
            for (KeyspaceProcess process : world.processes()) {
                String trouble = process.view().trouble(tenant.clusterId);
                if (trouble != null && trouble.contains("keyspace repair")) {
                    repair(process.machine, tenant);
                }
            }
        }
    }

    private static void disarm(CheckedStore store) {
        for (long memberId : store.alarms()) {
            var _ = store.alarm(AlarmRequest.AlarmAction.DEACTIVATE, memberId);
        }
    }

    private interface Call {
        CompletionStage<?> send(KeyspaceProcess process, KeyspaceControl control)
                throws IOException;
    }

    private void call(String verb, String object, Call call) {
        call(SimulatedMember.any(world.machines, random), verb, object, call);
    }

    private void call(SimulatedMember machine, String verb, String object, Call call) {
        KeyspaceProcess process = world.process(machine);
        if (process == null) {
            return;
        }
        world.time.tell(
                () -> "operator: %s %s, by member %d".formatted(verb, object, machine.index()));
        nemesis.interfere(machine);
        process.run(() -> {
            var _ =
                    call.send(process, process.parts().control())
                            .whenComplete((_, failure) -> {
                                if (failure == null) {
                                    world.count(verb);
                                }
                                world.time.tell(() ->
                                        "operator: %s %s: %s"
                                                .formatted(
                                                        verb,
                                                        object,
                                                        failure == null
                                                                ? "done"
                                                                : failure.getMessage()));
                            });
        });
    }
}
