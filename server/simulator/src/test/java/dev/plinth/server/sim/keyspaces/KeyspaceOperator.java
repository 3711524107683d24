package dev.plinth.server.sim.keyspaces;

import dev.plinth.api.etcdserverpb.AlarmRequest;
import dev.plinth.keyspaces.catalog.AccessPolicy.Decision;
import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.local.KeyspaceControl;
import dev.plinth.server.sim.OpenCalls;
import dev.plinth.server.sim.SimulatedMember;
import dev.plinth.server.sim.SimulationOptions;
import dev.plinth.server.state.cluster.MemberIds;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** Creates, changes, restores, deletes and repairs keyspaces, and says who may use them. */
final class KeyspaceOperator {
    /** Any put exceeds it. */
    static final long TINY_QUOTA = 1;

    /** The clients soon exceed it, unless the database is defragmented. */
    private static final long TIGHT_QUOTA = 96 << 10;

    private static final int NAMES = 4;
    private static final int FIRST_PORT = 2400;
    private static final long KEEP_MILLIS_MAX = 10_000;
    private static final long PAUSE_NANOS_MAX = 2 * SimulationOptions.SECOND;

    final Advice advice;

    private final World world;
    private final ReplicaNemesis nemesis;
    private final RandomGenerator random;
    private final OpenCalls calls = new OpenCalls();
    private boolean isOver;
    private boolean isRemoving;

    KeyspaceOperator(World world, ReplicaNemesis nemesis) {
        this.world = world;
        this.nemesis = nemesis;
        this.random = world.newRandom();
        this.advice = new Advice(world, this);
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

    /** Whether all its calls have ended. */
    boolean isIdle() {
        return calls.isEmpty();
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
        switch (random.nextInt(16)) {
            case 0 -> create(anyName(), null);
            case 1 -> store.save(saved -> create(anyName(), saved));
            case 2 -> store.save(saved -> restore(this::anyMember, tenant.name, saved));
            case 3, 4 -> delete(pick(all));
            case 5, 6 -> undelete(pick(deleted.isEmpty() ? all : deleted));
            case 7 -> {
                if (!world.injuries.endanger(tenant)) {
                    repair(anyMember(), tenant);
                }
            }
            case 8, 11 -> update(tenant, pick(List.of(0L, TINY_QUOTA, TIGHT_QUOTA)));
            case 12 -> listForMain();
            case 13 -> decide(random.nextBoolean() ? Decision.ADMIT_ALL : Decision.ADMIT_LISTED);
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

    private SimulatedMember anyMember() {
        return SimulatedMember.any(world.machines, random);
    }

    private SimulatedMember anyVoter() {
        List<Long> learners = world.members().confState().learners();
        return SimulatedMember.any(
                Arrays.stream(world.machines)
                        .filter(each -> !(each.isEnrolled() && learners.contains(each.memberId())))
                        .toArray(SimulatedMember[]::new),
                random);
    }

    private String anyName() {
        return "k" + random.nextInt(NAMES);
    }

    private Address anyAddress() {
        List<String> clients = random.nextBoolean() ? someClients() : List.of();
        int number = random.nextInt(10 * NAMES);
        return switch (random.nextInt(clients.isEmpty() ? 3 : 4)) {
            case 0, 1 -> new Address(FIRST_PORT + number, List.of(), clients);
            case 2 -> new Address(0, List.of("host" + number + ".test"), clients);
            default -> new Address(0, List.of(), clients);
        };
    }

    private List<String> someClients() {
        return AccessCheck.CLIENTS.stream().filter(_ -> random.nextInt(3) == 0).toList();
    }

    /** The list decides where a certificate leads, so its clients may gain any store. */
    private void listForMain() {
        Address before = world.catalog().mainAddress();
        Address after = new Address(0, List.of(), someClients());
        call(
                "list",
                after.clientNames() + " for the main store",
                (_, control) ->
                        world.access.granting(
                                access ->
                                        before.clientNames().contains(access.client())
                                                || after.clientNames().contains(access.client()),
                                () -> control.update(Catalog.MAIN, before, after, 0)));
    }

    private void decide(Decision decision) {
        call(
                "decide",
                decision.name(),
                (_, control) ->
                        world.access.granting(
                                access ->
                                        !decision.restricts()
                                                && access.store().equals(Catalog.MAIN),
                                () -> control.changeAccessPolicy(decision)));
    }

    private long anyKeepMillis() {
        return random.nextInt(3) == 0
                ? TimeUnit.HOURS.toMillis(1)
                : random.nextLong(KEEP_MILLIS_MAX);
    }

    void create(String name, CheckedStore.@Nullable Saved from) {
        Address address = anyAddress();
        call(
                from == null ? "create" : "create from",
                name + " at " + address,
                (process, control) -> {
                    Path snapshot = from == null ? null : upload(process, from);
                    return world.access
                            .granting(
                                    AccessCheck.grantOf(name, address),
                                    () -> control.create(name, address, 0, snapshot))
                            .thenAccept(made -> world.promises.created(made.clusterId()));
                });
    }

    /**
     * Restores a keyspace from a snapshot of one of its replicas. The call goes to a voter, as a
     * learner's refusal would advise.
     */
    void restore(Tenant tenant) {
        tenant.store.save(saved -> restore(this::anyVoter, tenant.name, saved));
    }

    private void restore(Supplier<SimulatedMember> by, String name, CheckedStore.Saved from) {
        long keepMillis = anyKeepMillis();
        call(
                by.get(),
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
                (_, control) ->
                        world.access.granting(
                                access -> access.store().equals(keyspace.name()),
                                () -> control.undelete(keyspace.clusterId())));
    }

    void update(Tenant tenant, long quotaBytes) {
        Address before =
                Objects.requireNonNull(world.catalog().byClusterId(tenant.clusterId)).address();
        Address wanted = isOver ? before : anyAddress();
        // The command refuses to take away the last client name until the policy is in force.
        boolean mayOpen =
                before.clientNames().isEmpty() || world.catalog().policy().refusesOlderMembers();
        Address after = mayOpen || !wanted.clientNames().isEmpty() ? wanted : before;
        call(
                "update",
                tenant + " to " + after + " and the quota " + quotaBytes,
                (_, control) ->
                        world.access.granting(
                                AccessCheck.grantOf(tenant.name, after),
                                () -> control.update(tenant.name, before, after, quotaBytes)));
    }

    /** Removes a member from the cluster, unless such a call is under way. */
    void remove(long memberId) {
        SimulatedMember machine = anyMember();
        if (isRemoving || !machine.isUp() || machine.member().isLearner()) {
            return;
        }
        isRemoving = true;
        machine.onEnd(() -> isRemoving = false);
        call(
                machine,
                "remove",
                "member " + MemberIds.text(memberId),
                (_, _) ->
                        machine.up()
                                .cluster()
                                .remove(memberId)
                                .whenComplete((_, _) -> isRemoving = false));
    }

    void repair(SimulatedMember machine, Tenant tenant) {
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

    /**
     * Raises quotas and follows the members' advice. It leaves to the autopilot what that can do.
     */
    void tidy() {
        disarm(world.main);
        for (Keyspace keyspace : world.keyspaces(Keyspace.State.ACTIVE)) {
            Tenant tenant = world.tenant(keyspace.clusterId());
            if (keyspace.quotaBytes() != 0) {
                update(tenant, 0);
            }
            if (!world.plan.hasSteward()) {
                disarm(tenant.store);
            }
            for (KeyspaceProcess process : world.processes()) {
                String trouble = process.view().whyNotServing(tenant.clusterId);
                if (trouble != null) {
                    advice.follow(process.machine, trouble);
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
        call(anyMember(), verb, object, call);
    }

    private void call(SimulatedMember machine, String verb, String object, Call call) {
        KeyspaceProcess process = world.process(machine);
        if (process == null) {
            return;
        }
        world.time.tell(
                () -> "operator: %s %s, by member %d".formatted(verb, object, machine.index()));
        nemesis.interfere(machine);
        Runnable ended = calls.begin(machine);
        process.run(() -> {
            var _ =
                    call.send(process, process.parts().control())
                            .whenComplete((_, failure) -> {
                                ended.run();
                                if (failure == null) {
                                    world.count(verb);
                                } else {
                                    world.time.after(
                                            0,
                                            () ->
                                                    advice.follow(
                                                            machine,
                                                            String.valueOf(failure.getMessage())));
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
