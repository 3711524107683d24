package dev.plinth.server.sim.keyspaces;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import dev.plinth.api.authpb.UserAddOptions;
import dev.plinth.api.etcdserverpb.AlarmMember;
import dev.plinth.api.etcdserverpb.AlarmRequest;
import dev.plinth.api.etcdserverpb.AlarmType;
import dev.plinth.api.etcdserverpb.AuthUserAddRequest;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.server.replication.maintenance.InternalProposer;
import dev.plinth.server.sim.CommittedLog;
import dev.plinth.server.sim.History;
import dev.plinth.server.sim.HistoryCheck;
import dev.plinth.server.sim.LeaseCheck;
import dev.plinth.server.sim.MemberCheck;
import dev.plinth.server.sim.SimulatedClient;
import dev.plinth.server.sim.SimulatedMember;
import dev.plinth.server.sim.SimulatedWatcher;
import dev.plinth.server.sim.SimulationOptions;
import dev.plinth.server.sim.StoreModel;
import dev.plinth.server.sim.StoreSlot;
import dev.plinth.server.sim.WatchCheck;
import dev.plinth.server.sim.Workload;
import dev.plinth.server.state.snapshot.SavedSnapshot;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;

/** The main store or a keyspace, with its clients and the checks of all that they have seen. */
final class CheckedStore {
    private static final int CLIENTS = 2;
    private static final long BURST_NANOS_MAX = 3 * SimulationOptions.SECOND;

    /** Bounds the cost of seeds with fast clients. */
    private static final int BURST_REQUESTS_MAX = 40;

    /** After the faults, the bursts are this many times shorter. */
    private static final int CALM_FACTOR = 4;

    /** A consistent copy of the database with its checksum, as from {@code snapshot save}. */
    record Saved(ByteString file, Supplier<StoreModel> content) {}

    final CommittedLog committed;

    private final World world;
    private final int number;
    private final StoreSlot[] slots;
    private final Supplier<StoreModel> initial;
    private final RandomGenerator random;
    private final History history;
    private final Workload workload;
    private final SimulatedWatcher watcher;
    private final List<SimulatedClient> clients = new ArrayList<>();
    private boolean isStopped;

    /**
     * @param number makes its values, leases and users differ from those of all other stores
     * @param initial makes a model of what it was founded with
     */
    CheckedStore(
            World world,
            int number,
            StoreSlot[] slots,
            CommittedLog committed,
            Supplier<StoreModel> initial) {
        this.world = world;
        this.number = number;
        this.slots = slots;
        this.committed = committed;
        this.initial = initial;
        random = world.newRandom();
        history = new History(committed);
        workload = new Workload(world.options, history).numbered(number);
        watcher =
                new SimulatedWatcher(world.nextNumber(), world.time, world.options, slots, history);
    }

    /**
     * Starts clients, which pause often enough for the group to quiesce.
     *
     * @param isWanted whether they have a reason to call now
     */
    void start(BooleanSupplier isWanted) {
        watcher.start();
        burst(isWanted);
    }

    private void burst(BooleanSupplier isWanted) {
        if (isStopped) {
            return;
        }
        long longest = Math.min(BURST_NANOS_MAX, BURST_REQUESTS_MAX * world.options.pauseNanos());
        long nanos = random.nextLong(world.isCalm() ? longest / CALM_FACTOR : longest);
        for (int i = 0; i < CLIENTS && isWanted.getAsBoolean(); i++) {
            SimulatedClient client =
                    new SimulatedClient(
                            world.nextNumber(),
                            world.time,
                            world.options,
                            slots,
                            workload,
                            history,
                            false);
            clients.add(client);
            client.start();
            world.time.after(nanos, client::stop);
        }
        world.time.after(nanos + random.nextLong(BURST_NANOS_MAX), () -> burst(isWanted));
    }

    void stop() {
        isStopped = true;
        clients.forEach(SimulatedClient::stop);
        watcher.steady();
    }

    /** A model of what it was founded with. */
    StoreModel newModel() {
        return initial.get();
    }

    int answered() {
        return history.answered();
    }

    private List<StoreSlot> present() {
        return Arrays.stream(slots).filter(StoreSlot::isEnrolled).toList();
    }

    // --- calls of the operator; each goes to a random member, and may get no response ---

    CompletableFuture<Boolean> put() {
        return propose(
                InternalRaftRequest.PUT_FIELD_NUMBER,
                PutRequest.newBuilder().setKey(ByteString.copyFromUtf8("probe" + number)).build());
    }

    CompletableFuture<Boolean> txn(TxnRequest request) {
        return propose(InternalRaftRequest.TXN_FIELD_NUMBER, request);
    }

    void addUser() {
        var _ =
                propose(
                        InternalRaftRequest.AUTH_USER_ADD_FIELD_NUMBER,
                        AuthUserAddRequest.newBuilder()
                                .setName("user-%d-%d".formatted(number, world.nextNumber()))
                                .setOptions(UserAddOptions.newBuilder().setNoPassword(true))
                                .build());
    }

    CompletableFuture<Boolean> alarm(AlarmRequest.AlarmAction action, long memberId) {
        return propose(
                InternalRaftRequest.ALARM_FIELD_NUMBER,
                AlarmRequest.newBuilder()
                        .setAction(action)
                        .setAlarm(AlarmType.NOSPACE)
                        .setMemberID(memberId)
                        .build());
    }

    /** The alarms NOSPACE that any member shows, by the IDs of those that have raised them. */
    List<Long> alarms() {
        return present().stream()
                .filter(StoreSlot::isUp)
                .flatMap(slot -> slot.opened().alarms().active().stream())
                .map(AlarmMember::getMemberID)
                .distinct()
                .toList();
    }

    private CompletableFuture<Boolean> propose(int field, MessageLite request) {
        CompletableFuture<Boolean> isDone = new CompletableFuture<>();
        StoreSlot slot = SimulatedMember.any(slots, random);
        if (!slot.isUp()) {
            return CompletableFuture.completedFuture(false);
        }
        slot.onEnd(() -> isDone.complete(false));
        slot.call(
                slot.life(),
                () ->
                        new InternalProposer(slot.member())
                                .propose(
                                        field,
                                        request,
                                        refusal -> isDone.complete(refusal == null)));
        return isDone;
    }

    /** Does nothing if the member that it asks may have a damaged page. */
    void save(Consumer<Saved> done) {
        List<StoreSlot> up = present().stream().filter(StoreSlot::isUp).toList();
        if (up.isEmpty()) {
            return;
        }
        StoreSlot slot = up.get(random.nextInt(up.size()));
        slot.call(
                slot.life(),
                () -> {
                    if (world.injuries.isHurt(slot)) {
                        return;
                    }
                    try {
                        slot.backend().forceCommit();
                    } catch (DatabaseException.Failed | UncheckedIOException e) {
                        // The fault was meant for the store's own threads. A checkpoint writes the
                        // database and then, if one is due, a snapshot file.
                        if (InjectedFaults.caused(e)) {
                            return;
                        }
                        throw e;
                    }
                    long index = slot.backend().durableConsistentIndex();
                    byte[] database =
                            world.machines[slot.index()]
                                    .disk()
                                    .content(slot.opened().context().dir().database());
                    ByteString file =
                            ByteString.copyFrom(database)
                                    .concat(
                                            ByteString.copyFrom(
                                                    SavedSnapshot.sha256().digest(database)));
                    world.time.after(
                            0,
                            () ->
                                    done.accept(
                                            new Saved(
                                                    file,
                                                    () ->
                                                            committed.restored(
                                                                    initial.get(), index))));
                });
    }

    // --- the end ---

    /**
     * Whether nothing is under way, and every member and the watcher have all that is committed.
     */
    boolean isQuiet() {
        return clients.stream().allMatch(SimulatedClient::isIdle)
                && present().stream().allMatch(this::isInStep)
                && watcher.hasReached(present().getFirst().store().currentRevision());
    }

    private boolean isInStep(StoreSlot slot) {
        return slot.isUp()
                && slot.lessor().leases().isEmpty()
                && slot.member().appliedIndex() == committed.lastIndex()
                && slot.member().committedIndex() == committed.lastIndex();
    }

    /**
     * Compares everything with a model that only knows this store's log. So whatever has come from
     * another store is found, too.
     *
     * @param isRunning whether there are stores to compare, or only responses
     */
    void check(boolean isRunning) {
        StoreModel model = initial.get();
        new HistoryCheck(model, committed, history.operations()).check();
        new WatchCheck(model).check(watcher);
        var _ = new LeaseCheck(world.options, committed, history.operations()).check();
        if (isRunning) {
            present().forEach(slot -> new MemberCheck(slot, model).check());
            MemberCheck.checkHashes(present(), model);
        }
    }
}
