package dev.plinth.lab.torture;

import dev.plinth.client.CallOptions;
import dev.plinth.client.EtcdException;
import dev.plinth.client.PlinthClient;
import dev.plinth.client.RetryPolicy;
import dev.plinth.lab.torture.cluster.MemberLimits;
import dev.plinth.lab.torture.cluster.StoreAccess;
import dev.plinth.lab.torture.faults.ErrorCheck;
import dev.plinth.lab.torture.faults.FaultLog;
import dev.plinth.lab.torture.history.ChangeLog;
import dev.plinth.lab.torture.history.Operation;
import dev.plinth.lab.torture.history.StoreCheck;
import dev.plinth.lab.torture.history.Violations;
import dev.plinth.lab.torture.traffic.ChangeWatcher;
import dev.plinth.lab.torture.traffic.EndpointPicker;
import dev.plinth.lab.torture.traffic.HandoverTraffic;
import dev.plinth.lab.torture.traffic.LeaseTraffic;
import dev.plinth.lab.torture.traffic.MaintenanceTraffic;
import dev.plinth.lab.torture.traffic.RecordingClient;
import dev.plinth.lab.torture.traffic.Traffic;
import dev.plinth.lab.torture.traffic.TrafficContext;
import dev.plinth.lab.torture.traffic.TrafficKind;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.SplittableRandom;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/**
 * Runs the clients and watchers of one store during a torture round, and checks what they saw. The
 * store is the main store or a keyspace. {@link TortureRound} calls {@link #start}, {@link #stop},
 * {@link #awaitQuiet}, {@link #settle}, {@link #close} and {@link #checkHistory}, in this order.
 */
final class StoreRun implements AutoCloseable {
    /** The deadline for half of the clients, which give up early as most programs do. */
    private static final Duration CALL_LIMIT = Duration.ofSeconds(2);

    /**
     * The deadline for the other half of the clients. It is longer than a member's own timeout, so
     * that they get late responses.
     */
    private static final Duration PATIENT_LIMIT = Duration.ofSeconds(20);

    /** How long a member may take to recover on a busy machine. */
    static final Duration QUIET_LIMIT = Duration.ofMinutes(3);

    private static final long PAUSE_AFTER_FAILURE_MILLIS = 20;

    /**
     * What the stores of a round have in common.
     *
     * @param disturbances the faults that have been injected
     * @param clock nanoseconds since the start of the round
     * @param callers counts the clients of all stores, so that no two clients write the same value
     * @param rate steps per second of all clients of a store together; 0 for no limit
     * @param onBug gets an exception that shows a bug in this tool, not in a member
     */
    record Shared(
            MemberLimits limits,
            FaultLog disturbances,
            LongSupplier clock,
            AtomicInteger callers,
            int rate,
            Consumer<RuntimeException> onBug) {}

    /**
     * How many clients a store has.
     *
     * @param steady the clients that stay with one member
     * @param roamers the clients that change members after each call
     * @param handovers the clients that run the {@link HandoverTraffic}, which also change members
     */
    record ClientCounts(int steady, int roamers, int handovers) {}

    private final List<StoreAccess> members;
    private final Shared shared;
    private final LongSupplier clock;
    private final Violations violations;
    private final SplittableRandom random;
    private final ChangeLog log;
    private final TrafficContext context;
    private final List<RecordingClient> callers = new ArrayList<>();
    private final List<PlinthClient> clients = new ArrayList<>();
    private final List<ChangeWatcher> watchers = new ArrayList<>();
    private final List<Thread> threads = new ArrayList<>();
    private final Traffic traffic;
    private final Traffic leases;
    private final CountDownLatch stopped = new CountDownLatch(1);

    /** The mean pause of a client before each step. */
    private long pauseNanos;

    StoreRun(
            List<StoreAccess> members,
            TrafficKind trafficKind,
            Shared shared,
            Violations violations,
            SplittableRandom random) {
        this.members = members;
        this.shared = shared;
        this.clock = shared.clock();
        this.violations = violations;
        this.random = random;
        this.log = new ChangeLog(violations);
        this.context =
                new TrafficContext(
                        members,
                        shared.limits(),
                        log,
                        violations,
                        shared.disturbances(),
                        clock,
                        this::newCaller);
        this.traffic = trafficKind.traffic(context);
        // Every kind of traffic has clients with leases beside it, because leases must hold under
        // any load.
        this.leases = new LeaseTraffic(context, LeaseTraffic.Usage.STEADY);
    }

    TrafficContext context() {
        return context;
    }

    Traffic traffic() {
        return traffic;
    }

    /** Starts the watchers and the clients. Returns the number of clients. */
    int start(ClientCounts counts) {
        if (shared.rate() > 0) {
            // Divide the rate among all clients. Besides those in counts, each member has one
            // client for leases.
            int roaming = members.size() > 1 ? counts.roamers() + counts.handovers() : 0;
            pauseNanos =
                    TimeUnit.SECONDS.toNanos(counts.steady() + members.size() + roaming)
                            / shared.rate();
        }
        for (StoreAccess member : members) {
            watchers.add(new ChangeWatcher(member, log, violations, clock));
        }
        startCallers(traffic, counts.steady());
        startCallers(leases, members.size());
        if (members.size() > 1) {
            List<EndpointPicker.Endpoint> endpoints = new ArrayList<>();
            for (StoreAccess member : members) {
                endpoints.add(
                        new EndpointPicker.Endpoint(member.name(), connect(member, CALL_LIMIT)));
            }
            startRoamers(endpoints, traffic, counts.roamers());
            startRoamers(endpoints, new HandoverTraffic(context), counts.handovers());
        }
        return threads.size();
    }

    private void startCallers(Traffic traffic, int count) {
        for (int i = 0; i < count; i++) {
            StoreAccess member = members.get(i % members.size());
            // Each pass through the members alternates between the two deadlines.
            PlinthClient client =
                    connect(member, i / members.size() % 2 == 0 ? CALL_LIMIT : PATIENT_LIMIT);
            RecordingClient caller = newCaller(member, client);
            threads.add(Thread.ofVirtual().start(() -> runClient(caller, traffic)));
        }
    }

    private void startRoamers(List<EndpointPicker.Endpoint> endpoints, Traffic traffic, int count) {
        for (int i = 0; i < count; i++) {
            RecordingClient caller = newCaller(endpoints);
            threads.add(Thread.ofVirtual().start(() -> runClient(caller, traffic)));
        }
    }

    private PlinthClient connect(StoreAccess member, Duration deadline) {
        PlinthClient client =
                member.clientBuilder().retry(RetryPolicy.NONE).defaultDeadline(deadline).build();
        clients.add(client);
        return client;
    }

    private RecordingClient newCaller(StoreAccess member, PlinthClient client) {
        return newCaller(List.of(new EndpointPicker.Endpoint(member.name(), client)));
    }

    private synchronized RecordingClient newCaller(List<EndpointPicker.Endpoint> endpoints) {
        RecordingClient caller =
                new RecordingClient(
                        shared.callers().incrementAndGet(),
                        new EndpointPicker(endpoints),
                        random.split(),
                        clock);
        callers.add(caller);
        return caller;
    }

    /** The loop of one client: it takes steps of its traffic until the run is stopped. */
    private void runClient(RecordingClient caller, Traffic traffic) {
        try {
            while (!stopped.await(
                    pauseNanos == 0 ? 0 : caller.random().nextLong(2 * pauseNanos),
                    TimeUnit.NANOSECONDS)) {
                if (!traffic.step(caller)) {
                    Thread.sleep(PAUSE_AFTER_FAILURE_MILLIS);
                }
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        } catch (RuntimeException e) {
            shared.onBug().accept(e);
        }
    }

    synchronized MaintenanceTraffic startMaintenance(boolean defragments) {
        return new MaintenanceTraffic(members, log, defragments, random.split());
    }

    /** Tells the clients to stop after their current step. */
    void stop() {
        stopped.countDown();
    }

    /** Waits for the last calls, and until all members serve. Returns false if one does not. */
    boolean awaitQuiet() throws InterruptedException {
        for (Thread thread : threads) {
            thread.join();
        }
        for (StoreAccess member : members) {
            if (!member.awaitServing(QUIET_LIMIT)) {
                context.broken(
                        "every member comes back",
                        "%s does not serve although all faults are over; its log ends with\n%s"
                                .formatted(member, member.member().endOfLog()));
                return false;
            }
        }
        return true;
    }

    /**
     * Waits until all watchers have reported the last revision, compares the members' data, and
     * runs the traffic's own checks.
     *
     * @param leaderMayMove whether the leader can change even without a fault, which can fail one
     *     read
     * @return whether every member has answered, and its watcher has reported all changes
     */
    boolean settle(boolean leaderMayMove) throws InterruptedException {
        StoreAccess first = members.getFirst();
        for (Traffic each : List.of(traffic, leases)) {
            each.settle(newCaller(first, first.client()));
        }
        // Read all keys once more, through each member. An empty result means that the call has
        // failed. If the leader may move, it gets a second try.
        long last = 0;
        for (StoreAccess member : members) {
            PlinthClient client =
                    member.client().with(CallOptions.DEFAULT.withDeadline(QUIET_LIMIT));
            RecordingClient caller = newCaller(member, client);
            if (caller.list("").isEmpty() && (!leaderMayMove || caller.list("").isEmpty())) {
                violations.add(
                        "every member comes back",
                        "it did not answer although all faults were over",
                        caller.history().getLast());
                return false;
            }
            last = Math.max(last, caller.history().getLast().revision());
        }
        boolean isComplete = true;
        for (StoreAccess member : members) {
            if (!log.await(member.name(), last, QUIET_LIMIT.toMillis())) {
                violations.addAt(
                        clock.getAsLong(),
                        "a watch reports every change once, in order",
                        String.format(
                                Locale.ROOT,
                                "the watcher at %s reported changes up to revision %d; the store is at %d",
                                member,
                                log.position(member.name()),
                                last));
                isComplete = false;
            }
        }
        compareHashes(last);
        if (isComplete) {
            traffic.check();
            leases.check();
        }
        return isComplete;
    }

    private void compareHashes(long revision) {
        List<String> hashes = new ArrayList<>();
        for (StoreAccess member : members) {
            try {
                int hash =
                        member.client()
                                .with(CallOptions.DEFAULT.withDeadline(QUIET_LIMIT))
                                .maintenance()
                                .hash(revision);
                hashes.add(Integer.toUnsignedString(hash));
            } catch (EtcdException e) {
                hashes.add(String.valueOf(e.getMessage()));
            }
        }
        if (hashes.stream().distinct().count() != 1) {
            violations.addAt(
                    clock.getAsLong(),
                    "all members have the same data",
                    String.format(Locale.ROOT, "hashes at revision %d: %s", revision, hashes));
        }
    }

    /**
     * The figures that {@link #checkHistory} returns for the report.
     *
     * @param lateWrites how many writes took effect after their timeout
     * @param latestNanos the longest delay of such a write
     */
    record Verdict(List<Operation> operations, long revisions, int lateWrites, long latestNanos) {}

    /**
     * Checks the history. Call it after {@link #close}.
     *
     * @param mayBeFull whether writes may be refused for lack of space without a fault
     */
    Verdict checkHistory(boolean mayBeFull) {
        List<Operation> operations = new ArrayList<>();
        callers.forEach(caller -> operations.addAll(caller.history()));
        StoreCheck check = new StoreCheck(log, operations, violations);
        check.run();
        new ErrorCheck(shared.disturbances(), violations, mayBeFull).run(operations);
        return new Verdict(operations, log.last(), check.lateWrites(), check.latestNanos());
    }

    @Override
    public void close() {
        stop();
        traffic.close();
        watchers.forEach(ChangeWatcher::close);
        clients.forEach(PlinthClient::close);
    }
}
