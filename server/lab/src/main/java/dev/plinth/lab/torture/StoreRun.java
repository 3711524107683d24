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
import dev.plinth.lab.torture.traffic.CrossMemberTraffic;
import dev.plinth.lab.torture.traffic.EndpointPicker;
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
 * {@link #awaitRecovery}, {@link #checkFinalState}, {@link #close} and {@link #checkHistory}, in
 * this order.
 */
final class StoreRun implements AutoCloseable {
    /** The deadline for half of the clients, which give up early as most programs do. */
    private static final Duration SHORT_DEADLINE = Duration.ofSeconds(2);

    /**
     * The deadline for the other half of the clients. It is longer than a member's own timeout, so
     * that they get late responses.
     */
    private static final Duration LONG_DEADLINE = Duration.ofSeconds(20);

    /** How long a member may take to recover on a busy machine. */
    static final Duration RECOVERY_TIMEOUT = Duration.ofMinutes(3);

    private static final long PAUSE_AFTER_FAILURE_MILLIS = 20;

    /**
     * What the stores of a round have in common.
     *
     * @param faultLog the faults that have been injected
     * @param clock nanoseconds since the start of the round
     * @param lastClientId numbers the clients of all stores, so that no two clients write the same
     *     value
     * @param rate steps per second of all clients of a store together; 0 for no limit
     * @param onBug gets an exception that shows a bug in this tool, not in a member
     */
    record Shared(
            MemberLimits limits,
            FaultLog faultLog,
            LongSupplier clock,
            AtomicInteger lastClientId,
            int rate,
            Consumer<RuntimeException> onBug) {}

    /**
     * How many clients a store has.
     *
     * @param pinned the clients that always call the same member
     * @param roamers the clients that switch to another member after each call
     * @param crossMember the clients that run the {@link CrossMemberTraffic}; they also switch
     *     between members
     */
    record ClientCounts(int pinned, int roamers, int crossMember) {}

    private final List<StoreAccess> members;
    private final Shared shared;
    private final LongSupplier clock;
    private final Violations violations;
    private final SplittableRandom random;
    private final ChangeLog changeLog;
    private final TrafficContext context;
    private final List<RecordingClient> recordingClients = new ArrayList<>();
    private final List<PlinthClient> connections = new ArrayList<>();
    private final List<ChangeWatcher> watchers = new ArrayList<>();
    private final List<Thread> threads = new ArrayList<>();
    private final Traffic traffic;
    private final Traffic leaseTraffic;
    private final CountDownLatch stopped = new CountDownLatch(1);

    /** The mean pause of a client before each step. */
    private long meanPauseNanos;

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
        this.changeLog = new ChangeLog(violations);
        this.context =
                new TrafficContext(
                        members,
                        shared.limits(),
                        changeLog,
                        violations,
                        shared.faultLog(),
                        clock,
                        this::newRecordingClient);
        this.traffic = trafficKind.newTraffic(context);
        // Every kind of traffic has clients with leases beside it, because leases must hold under
        // any load.
        this.leaseTraffic = new LeaseTraffic(context, LeaseTraffic.Usage.STEADY);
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
            int roaming = members.size() > 1 ? counts.roamers() + counts.crossMember() : 0;
            meanPauseNanos =
                    TimeUnit.SECONDS.toNanos(counts.pinned() + members.size() + roaming)
                            / shared.rate();
        }
        for (StoreAccess member : members) {
            watchers.add(new ChangeWatcher(member, changeLog, violations, clock));
        }
        startPinnedClients(traffic, counts.pinned());
        startPinnedClients(leaseTraffic, members.size());
        if (members.size() > 1) {
            List<EndpointPicker.Endpoint> endpoints = new ArrayList<>();
            for (StoreAccess member : members) {
                endpoints.add(
                        new EndpointPicker.Endpoint(
                                member.name(), connect(member, SHORT_DEADLINE)));
            }
            startRoamers(endpoints, traffic, counts.roamers());
            startRoamers(endpoints, new CrossMemberTraffic(context), counts.crossMember());
        }
        return threads.size();
    }

    private void startPinnedClients(Traffic traffic, int count) {
        for (int i = 0; i < count; i++) {
            StoreAccess member = members.get(i % members.size());
            // Each pass through the members alternates between the two deadlines.
            PlinthClient client =
                    connect(member, i / members.size() % 2 == 0 ? SHORT_DEADLINE : LONG_DEADLINE);
            RecordingClient caller = newRecordingClient(member, client);
            threads.add(Thread.ofVirtual().start(() -> runClient(caller, traffic)));
        }
    }

    private void startRoamers(List<EndpointPicker.Endpoint> endpoints, Traffic traffic, int count) {
        for (int i = 0; i < count; i++) {
            RecordingClient caller = newRecordingClient(endpoints);
            threads.add(Thread.ofVirtual().start(() -> runClient(caller, traffic)));
        }
    }

    private PlinthClient connect(StoreAccess member, Duration deadline) {
        PlinthClient client =
                member.clientBuilder().retry(RetryPolicy.NONE).defaultDeadline(deadline).build();
        connections.add(client);
        return client;
    }

    private RecordingClient newRecordingClient(StoreAccess member, PlinthClient client) {
        return newRecordingClient(List.of(new EndpointPicker.Endpoint(member.name(), client)));
    }

    private synchronized RecordingClient newRecordingClient(
            List<EndpointPicker.Endpoint> endpoints) {
        RecordingClient caller =
                new RecordingClient(
                        shared.lastClientId().incrementAndGet(),
                        new EndpointPicker(endpoints),
                        random.split(),
                        clock);
        recordingClients.add(caller);
        return caller;
    }

    /** The loop of one client: it takes steps of its traffic until the run is stopped. */
    private void runClient(RecordingClient caller, Traffic traffic) {
        try {
            while (!stopped.await(
                    meanPauseNanos == 0 ? 0 : caller.random().nextLong(2 * meanPauseNanos),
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
        return new MaintenanceTraffic(members, changeLog, defragments, random.split());
    }

    /** Tells the clients to stop after their current step. */
    void stop() {
        stopped.countDown();
    }

    /** Waits for the last calls, and until all members serve. Returns false if one does not. */
    boolean awaitRecovery() throws InterruptedException {
        for (Thread thread : threads) {
            thread.join();
        }
        for (StoreAccess member : members) {
            if (!member.awaitServing(RECOVERY_TIMEOUT)) {
                context.reportViolation(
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
    boolean checkFinalState(boolean leaderMayMove) throws InterruptedException {
        StoreAccess first = members.getFirst();
        for (Traffic each : List.of(traffic, leaseTraffic)) {
            each.settle(newRecordingClient(first, first.client()));
        }
        // Read all keys once more, through each member. An empty Optional means that the read has
        // failed. If the leader may move, a failed read is tried once more.
        long lastRevision = 0;
        for (StoreAccess member : members) {
            PlinthClient client =
                    member.client().with(CallOptions.DEFAULT.withDeadline(RECOVERY_TIMEOUT));
            RecordingClient caller = newRecordingClient(member, client);
            if (caller.list("").isEmpty() && (!leaderMayMove || caller.list("").isEmpty())) {
                violations.add(
                        "every member comes back",
                        "it did not answer although all faults were over",
                        caller.history().getLast());
                return false;
            }
            lastRevision = Math.max(lastRevision, caller.history().getLast().revision());
        }
        boolean isComplete = true;
        for (StoreAccess member : members) {
            if (!changeLog.await(member.name(), lastRevision, RECOVERY_TIMEOUT.toMillis())) {
                violations.addAt(
                        clock.getAsLong(),
                        "a watch reports every change once, in order",
                        String.format(
                                Locale.ROOT,
                                "the watcher at %s reported changes up to revision %d; the store is at %d",
                                member,
                                changeLog.position(member.name()),
                                lastRevision));
                isComplete = false;
            }
        }
        compareHashes(lastRevision);
        if (isComplete) {
            traffic.check();
            leaseTraffic.check();
        }
        return isComplete;
    }

    private void compareHashes(long revision) {
        List<String> hashes = new ArrayList<>();
        for (StoreAccess member : members) {
            try {
                int hash =
                        member.client()
                                .with(CallOptions.DEFAULT.withDeadline(RECOVERY_TIMEOUT))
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
     * @param lateWriteNanosMax the longest delay of such a write
     */
    record Statistics(
            List<Operation> operations, long revisions, int lateWrites, long lateWriteNanosMax) {}

    /**
     * Checks the history. Call it after {@link #close}.
     *
     * @param mayBeFull whether writes may be refused for lack of space without a fault
     */
    Statistics checkHistory(boolean mayBeFull) {
        List<Operation> operations = new ArrayList<>();
        recordingClients.forEach(caller -> operations.addAll(caller.history()));
        StoreCheck check = new StoreCheck(changeLog, operations, violations);
        check.run();
        new ErrorCheck(shared.faultLog(), violations, mayBeFull).run(operations);
        return new Statistics(
                operations,
                changeLog.lastRevision(),
                check.lateWrites(),
                check.lateWriteNanosMax());
    }

    @Override
    public void close() {
        stop();
        traffic.close();
        watchers.forEach(ChangeWatcher::close);
        connections.forEach(PlinthClient::close);
    }
}
