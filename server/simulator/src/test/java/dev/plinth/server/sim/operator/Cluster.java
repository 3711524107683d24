package dev.plinth.server.sim.operator;

import static dev.plinth.server.sim.SimulationOptions.SECOND;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.replication.maintenance.InternalProposer;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.MemberIds;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** A cluster as its operator means it to be, and the commands that the operator sends to it. */
final class Cluster {
    static final String KEYSPACE = "shop";

    /** How long the operator waits for members to serve. It exceeds a request's timeout. */
    static final long PATIENCE_NANOS = 10 * SECOND;

    private static final int ATTEMPTS = 6;

    /** A command has failed, also when it was repeated. */
    static final class CommandFailure extends RuntimeException {
        private static final long serialVersionUID = 1L;

        CommandFailure(String message) {
            super(message);
        }
    }

    final World world;
    final String site;

    /** The machines that should run its members. */
    final List<Machine> machines = new ArrayList<>();

    /** The flags that all members have. */
    final SortedMap<String, String> usualFlags = new TreeMap<>();

    /** The members that should have no vote. */
    final List<Machine> learners = new ArrayList<>();

    /** The keys that it must have, by the name of their store. */
    final SortedMap<String, SortedSet<String>> required = new TreeMap<>();

    private int machineNumber;

    /**
     * @param firstNumber from which the names and URLs of its machines follow
     */
    Cluster(World world, String site, int firstNumber, Map<String, String> flags) {
        this.world = world;
        this.site = site;
        machineNumber = firstNumber;
        usualFlags.putAll(flags);
        required.put(Catalog.MAIN, new TreeSet<>());
    }

    /** Sets up a machine that does not belong to the cluster yet. */
    Machine newMachine() {
        Machine machine = world.newMachine(site, machineNumber++);
        configure(machine);
        return machine;
    }

    /** Sets up the machines of the first members, and starts none. */
    void plan(int size) {
        for (int i = 0; i < size; i++) {
            machines.add(newMachine());
        }
        machines.forEach(this::configure);
    }

    /** Gives a machine the usual flags, as one of the cluster's founders. */
    void configure(Machine machine) {
        machine.flags.clear();
        machine.flags.putAll(usualFlags);
        machine.flags.put("name", machine.name);
        machine.flags.put("initial-advertise-peer-urls", machine.url);
        machine.flags.put("initial-cluster", listOf(machines));
    }

    static String listOf(List<Machine> members) {
        return members.stream()
                .map(each -> each.name + "=" + each.url)
                .collect(Collectors.joining(","));
    }

    /** Changes a flag of all members, for their next start. */
    void setFlag(String name, String value) {
        usualFlags.put(name, value);
        machines.forEach(machine -> machine.flags.put(name, value));
    }

    List<String> stores() {
        return List.copyOf(required.keySet());
    }

    List<Machine> voters() {
        return machines.stream().filter(each -> !learners.contains(each)).toList();
    }

    /** A copy of the keys that it must have now. */
    SortedMap<String, SortedSet<String>> copyRequired() {
        SortedMap<String, SortedSet<String>> copy = new TreeMap<>();
        required.forEach((store, keys) -> copy.put(store, new TreeSet<>(keys)));
        return copy;
    }

    void require(SortedMap<String, SortedSet<String>> keys) {
        required.clear();
        keys.forEach((store, some) -> required.put(store, new TreeSet<>(some)));
    }

    /** Whether a member serves all stores, with all keys that they must have. */
    boolean hasItsKeys(Machine machine) {
        return machine.isReady()
                && stores().stream()
                        .allMatch(name -> {
                            OpenedMember store = machine.process().store(name);
                            return store != null
                                    && StoreContent.of(store)
                                            .keys()
                                            .keySet()
                                            .containsAll(required.get(name));
                        });
    }

    /** Waits until each of these members serves all stores or has ended. */
    void awaitStart(List<Machine> started) {
        var _ =
                world.await(
                        PATIENCE_NANOS,
                        () -> started.stream().allMatch(each -> !each.isUp() || isOpen(each)));
    }

    private boolean isOpen(Machine machine) {
        return machine.isReady()
                && stores().stream()
                        .allMatch(name ->
                                machine.process().store(name) != null
                                        || (!name.equals(Catalog.MAIN)
                                                && machine.process()
                                                                .keyspaces()
                                                                .catalog()
                                                                .byName(name)
                                                        == null));
    }

    // --- keys ---

    /** Writes some keys to each store, which the cluster must keep from now on. */
    void write(int count) {
        for (int i = 0; i < count; i++) {
            for (String store : stores()) {
                required.get(store).add(write(store));
            }
        }
    }

    private String write(String store) {
        return command(
                "put into " + store,
                () -> {
                    List<Machine> open =
                            voters().stream()
                                    .filter(each ->
                                            each.isReady() && each.process().store(store) != null)
                                    .toList();
                    return open.isEmpty()
                            ? CompletableFuture.failedStage(new IOException("no member serves"))
                            : put(world.pick(open), store);
                });
    }

    /** Lets clients write wherever a member serves. The cluster need not keep these keys. */
    void writeAnywhere() {
        List<CompletableFuture<String>> puts = new ArrayList<>();
        for (Machine machine : machines) {
            for (String store : stores()) {
                if (machine.isReady() && machine.process().store(store) != null) {
                    puts.add(put(machine, store).toCompletableFuture());
                }
            }
        }
        var _ = world.await(SECOND, () -> puts.stream().allMatch(CompletableFuture::isDone));
    }

    private CompletionStage<String> put(Machine machine, String store) {
        String key = site + "/" + world.nextNumber();
        return new InternalProposer(machine.process().store(store).consensus().member())
                .proposeAsync(
                        InternalRaftRequest.PUT_FIELD_NUMBER,
                        PutRequest.newBuilder().setKey(ByteString.copyFromUtf8(key)).build())
                .thenApply(_ -> key);
    }

    void createKeyspace() {
        var _ =
                command(
                        "keyspace create",
                        () ->
                                world.pick(voters())
                                        .process()
                                        .keyspaces()
                                        .control()
                                        .create(
                                                KEYSPACE,
                                                new Address(0, List.of(), List.of("tenant")),
                                                /* quotaBytes= */ 0,
                                                /* snapshot= */ null));
        required.put(KEYSPACE, new TreeSet<>());
        awaitStart(machines);
    }

    void repairKeyspace(Machine machine) {
        long id = machine.process().keyspaces().catalog().byName(KEYSPACE).clusterId();
        var _ =
                command(
                        "keyspace repair",
                        machine,
                        process -> process.keyspaces().control().repair(id));
    }

    // --- members ---

    /** The member that a serving member lists with a machine's URL; null if there is none. */
    static @Nullable ClusterMember listed(Machine asked, Machine wanted) {
        return asked.process().member().members().stream()
                .filter(member -> member.peerUrls().contains(wanted.url))
                .findAny()
                .orElse(null);
    }

    /** Returns the list of members that the command prints for {@code --initial-cluster}. */
    String addLearner(Machine via, Machine added) {
        return command(
                        "member add --learner " + added.name,
                        via,
                        process -> process.membershipCalls().add(List.of(added.url), true))
                .members()
                .stream()
                .map(member ->
                        (member.peerUrls().contains(added.url) ? added.name : nameOf(member))
                                + "="
                                + member.peerUrls().getFirst())
                .collect(Collectors.joining(","));
    }

    private static String nameOf(ClusterMember member) {
        return member.name().isEmpty() ? MemberIds.text(member.id()) : member.name();
    }

    static void prepareToJoin(Machine machine, String initialCluster) {
        machine.flags.put("initial-cluster-state", "existing");
        machine.flags.put("initial-cluster", initialCluster);
    }

    void promote(Machine via, Machine learner) {
        long id = idOf(via, learner);
        var _ =
                command(
                        "member promote " + learner.name,
                        via,
                        process -> leaderOf(process).membershipCalls().promoteAsLeader(id));
    }

    /** Stands for the request with which a follower passes a promotion on. */
    private MemberProcess leaderOf(MemberProcess asked) {
        return world.processes().stream()
                .filter(other ->
                        other.isListening()
                                && other.member().memberId() == asked.member().leaderId()
                                && asked.links().reaches(other))
                .findAny()
                .orElse(asked);
    }

    void remove(Machine via, Machine removed) {
        remove(via, idOf(via, removed));
    }

    void remove(Machine via, long id) {
        var _ =
                command(
                        "member remove " + MemberIds.text(id),
                        via,
                        process -> process.membershipCalls().remove(id));
    }

    private long idOf(Machine via, Machine wanted) {
        var _ = command("member list", via, Cluster::readBarrier);
        ClusterMember member = listed(via, wanted);
        if (member == null) {
            throw failure(wanted.name + " is not a member");
        }
        return member.id();
    }

    static CompletionStage<Void> readBarrier(MemberProcess process) {
        return new InternalProposer(process.member()).readBarrier();
    }

    /** Adds a machine with an empty directory, by the manual. */
    void add(Machine via, Machine added) {
        added.replaceDirectory(DirectoryCopy.empty());
        prepareToJoin(added, addLearner(via, added));
        added.start();
        awaitStart(List.of(added));
        if (!learners.contains(added)) {
            promote(via, added);
        }
    }

    // --- commands ---

    private <T> T command(
            String text, Machine via, Function<MemberProcess, CompletionStage<T>> send) {
        return command(
                text + " at " + via,
                () ->
                        via.isReady()
                                ? send.apply(via.process())
                                : CompletableFuture.failedStage(new IOException("no response")));
    }

    /** Sends a command. An error may be due to an election, so it is repeated a few times. */
    private <T> T command(String text, Supplier<CompletionStage<T>> send) {
        world.tell("operator: " + text);
        String error = "";
        for (int i = 0; i < ATTEMPTS; i++) {
            CompletableFuture<T> result = send.get().toCompletableFuture();
            boolean isDone = world.await(4 * PATIENCE_NANOS, result::isDone);
            if (isDone && !result.isCompletedExceptionally()) {
                return result.resultNow();
            }
            error = isDone ? String.valueOf(result.exceptionNow().getMessage()) : "no response";
            world.show("  | " + error);
            if (!isDone || (world.hasSlipped() && i > 0 && error.contains("timed out"))) {
                break;
            }
            world.pass(SECOND);
        }
        throw failure(text + ": " + error);
    }

    private CommandFailure failure(String message) {
        world.refused(message);
        return new CommandFailure(message);
    }
}
