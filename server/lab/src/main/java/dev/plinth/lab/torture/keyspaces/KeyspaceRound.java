package dev.plinth.lab.torture.keyspaces;

import dev.plinth.keyspaces.admin.KeyspaceEntry;
import dev.plinth.keyspaces.admin.MemberReport;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.lab.torture.cluster.ActiveKeyspace;
import dev.plinth.lab.torture.cluster.Eventually;
import dev.plinth.lab.torture.cluster.KeyspaceApi;
import dev.plinth.lab.torture.cluster.ProcessReaper;
import dev.plinth.lab.torture.cluster.TortureMember;
import dev.plinth.lab.torture.faults.FaultLog;
import dev.plinth.lab.torture.history.Violations;
import dev.plinth.server.sockets.FreePorts;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Runs and checks the keyspaces in a round of {@code plinth torture --keyspaces}. Some keyspaces
 * last for the whole round and get traffic like the main store. Others belong to {@link Tenant}s,
 * which keep creating, changing and deleting them.
 */
public final class KeyspaceRound implements AutoCloseable {
    /** The number of tenants is the number of long-lived keyspaces plus this. */
    private static final int EXTRA_TENANTS = 2;

    private static final int LOG_LINES_MAX = 5;
    private static final String RECOVERY_PROMISE = "every keyspace serves on every member";

    private final int longLivedCount;
    private final List<TortureMember> members;
    private final Path folder;
    private final LongSupplier clock;
    private final TenantActivityLog activityLog;
    private final FreePorts ports;
    private final List<ActiveKeyspace> longLived = new ArrayList<>();
    private final Map<TortureMember, MemberResources> resourcesBefore = new HashMap<>();
    private final List<Tenant> tenants = new ArrayList<>();
    private final List<Thread> threads = new ArrayList<>();
    private final CountDownLatch stopSignal = new CountDownLatch(1);

    /**
     * Reserves the ports, and creates no keyspace yet.
     *
     * @param longLivedCount how many keyspaces last for the whole round
     * @param clock nanoseconds since the start of the round
     */
    public KeyspaceRound(
            int longLivedCount,
            List<TortureMember> members,
            Path folder,
            Violations violations,
            LongSupplier clock)
            throws IOException {
        this.longLivedCount = longLivedCount;
        this.members = members;
        this.folder = folder;
        this.clock = clock;
        this.activityLog = new TenantActivityLog(folder, violations, clock);
        this.ports =
                FreePorts.reserve(longLivedCount + (longLivedCount + EXTRA_TENANTS) * Tenant.PORTS);
    }

    /**
     * Creates the keyspaces that last for the whole round, and returns when they serve.
     *
     * @throws IOException if they do not
     */
    public List<ActiveKeyspace> createLongLived() throws IOException, InterruptedException {
        for (int i = 0; i < longLivedCount; i++) {
            String name = "lasting" + (i + 1);
            int port = ports.get(i);
            String problem = Eventually.awaitNoProblem(() -> tryCreate(name, port));
            problem = problem == null ? longLived.getLast().awaitAllReplicas() : problem;
            if (problem != null) {
                throw new IOException("cannot create keyspace " + name + ": " + problem);
            }
        }
        for (TortureMember member : members) {
            resourcesBefore.put(member, MemberResources.of(member));
        }
        return List.copyOf(longLived);
    }

    /**
     * Makes one attempt for {@link Eventually}. If the keyspace is active, adds it to {@code
     * longLived} and returns null. Otherwise requests its creation and returns a problem, so that
     * another attempt follows.
     */
    private @Nullable String tryCreate(String name, int port) throws IOException {
        KeyspaceApi api = new KeyspaceApi(members.getFirst());
        for (KeyspaceEntry entry : api.currentReport().keyspaces()) {
            if (entry.name().equals(name) && entry.state() == Keyspace.State.ACTIVE) {
                longLived.add(new ActiveKeyspace(entry, members));
                return null;
            }
        }
        var _ = api.create(name, port);
        return "it is not listed";
    }

    /**
     * Starts the tenants.
     *
     * @param launcher the path of {@code plinth}
     * @param onBug gets an exception that shows a bug in this tool, not in a member
     */
    public void start(
            String launcher,
            ProcessReaper reaper,
            SplittableRandom random,
            Consumer<RuntimeException> onBug) {
        SnapshotCommands commands = new SnapshotCommands(launcher, reaper);
        for (int i = 0; i < longLivedCount + EXTRA_TENANTS; i++) {
            int port = ports.get(longLivedCount + i * Tenant.PORTS);
            Tenant tenant =
                    new Tenant(i + 1, port, members, commands, folder, activityLog, random.split());
            tenants.add(tenant);
            threads.add(Thread.ofVirtual().start(() -> run(tenant, onBug)));
        }
    }

    private void run(Tenant tenant, Consumer<RuntimeException> onBug) {
        try {
            boolean isOver = false;
            while (!isOver) {
                // A step returns how long to pause before the next.
                isOver = stopSignal.await(tenant.step().toMillis(), TimeUnit.MILLISECONDS);
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        } catch (RuntimeException e) {
            onBug.accept(e);
        }
    }

    /** Stops the tenants, and waits until each has ended its current step. */
    public void stop() throws InterruptedException {
        stopSignal.countDown();
        for (Thread thread : threads) {
            thread.join();
        }
    }

    /** Checks all keyspaces, once all faults are over. Returns whether they serve. */
    public boolean checkFinalState() throws InterruptedException {
        for (Tenant tenant : tenants) {
            if (!checkPromise(RECOVERY_PROMISE, Eventually.awaitNoProblem(tenant::tryFinalCheck))) {
                return false;
            }
        }
        List<KeyspaceEntry> active = new ArrayList<>();
        if (!checkPromise(
                RECOVERY_PROMISE, Eventually.awaitNoProblem(() -> tryCollectActive(active)))) {
            return false;
        }
        for (KeyspaceEntry entry : active) {
            if (!checkPromise(
                    RECOVERY_PROMISE, new EndCheck(new ActiveKeyspace(entry, members)).run())) {
                return false;
            }
        }
        return true;
    }

    /**
     * Adds the active keyspaces to {@code active} and returns null, or returns what is still wrong
     * with the list.
     */
    private @Nullable String tryCollectActive(List<KeyspaceEntry> active) throws IOException {
        List<KeyspaceEntry> listed = listKeyspaces();
        if (listed.stream().anyMatch(each -> each.state() == Keyspace.State.CREATING)) {
            return "a creation does not end: " + listed;
        }
        if (!longLived.stream().map(ActiveKeyspace::entry).allMatch(listed::contains)) {
            return "a lasting keyspace is missing or has changed: " + listed;
        }
        listed.stream().filter(each -> !each.isDeleted()).forEach(active::add);
        return null;
    }

    private List<KeyspaceEntry> listKeyspaces() throws IOException {
        return new KeyspaceApi(members.getFirst()).currentReport().keyspaces();
    }

    /**
     * Deletes the tenants' keyspaces, and checks that the members free their files, descriptors and
     * threads. The round's clients must be closed before.
     */
    public void checkLeaks() throws InterruptedException {
        String problem =
                Eventually.awaitNoProblem(() -> {
                    if (listKeyspaces().size() > longLived.size()) {
                        for (Tenant tenant : tenants) {
                            tenant.purgeKeyspaces();
                        }
                    }
                    return findLeak();
                });
        var _ = checkPromise("a member frees what it no longer needs", problem);
    }

    private @Nullable String findLeak() throws IOException {
        List<String> ids = longLived.stream().map(each -> each.entry().id()).toList();
        for (Map.Entry<TortureMember, MemberResources> before : resourcesBefore.entrySet()) {
            String leak =
                    MemberResources.of(before.getKey())
                            .findLeakSince(before.getValue(), ids, members.size());
            if (leak != null) {
                return before.getKey() + ": " + leak;
            }
        }
        return null;
    }

    /** Reports the errors in the members' logs that no fault explains. */
    public void checkLogs(FaultLog faultLog) throws IOException {
        LogCheck check = new LogCheck(Instant.now().minusNanos(clock.getAsLong()), faultLog.all());
        for (TortureMember member : members) {
            // Read as ISO 8859-1, which accepts any byte, because a killed process may have left
            // half a UTF-8 character.
            try (Stream<String> lines =
                    Files.lines(member.logFile(), StandardCharsets.ISO_8859_1)) {
                lines.filter(line -> check.isUnexpected(member.name(), line))
                        .limit(LOG_LINES_MAX)
                        .forEach(line ->
                                activityLog.reportViolation(
                                        "a member logs no error without a reason",
                                        member + ": " + line));
            }
        }
    }

    /** Reports a violation of the promise if there is a problem. Returns true if there is none. */
    private boolean checkPromise(String promise, @Nullable String problem) {
        if (problem != null) {
            activityLog.reportViolation(promise, problem);
        }
        return problem == null;
    }

    /**
     * Saves the evidence that would be lost with the processes: what each member knows about the
     * keyspaces, and the stacks of its threads.
     */
    public void keepEvidence() throws IOException, InterruptedException {
        for (TortureMember member : members) {
            member.logThreads();
            try {
                MemberReport report = new KeyspaceApi(member).report(MemberReport.Detail.PROOF);
                activityLog.note(member + " is " + report.member() + " among " + report.members());
                report.keyspaces().forEach(each -> activityLog.note(member + " lists " + each));
                report.replicas().forEach(each -> activityLog.note(member + " runs " + each));
            } catch (IOException e) {
                activityLog.note("no report: " + e.getMessage());
            }
        }
    }

    /** Returns a line for the report that counts the tenants' changes. */
    public String summary() {
        return activityLog.summary();
    }

    @Override
    public void close() {
        stopSignal.countDown();
        threads.forEach(Thread::interrupt);
        ports.close();
    }
}
