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
    /** How many more tenants there are than lasting keyspaces. */
    private static final int MORE_TENANTS = 2;

    private static final int LOG_LINES_MAX = 5;
    private static final String RECOVERS = "every keyspace serves on every member";

    private final int lastingCount;
    private final List<TortureMember> members;
    private final Path folder;
    private final LongSupplier clock;
    private final OperatorLog operatorLog;
    private final FreePorts ports;
    private final List<ActiveKeyspace> lasting = new ArrayList<>();
    private final Map<TortureMember, MemberResources> resourcesBefore = new HashMap<>();
    private final List<Tenant> tenants = new ArrayList<>();
    private final List<Thread> threads = new ArrayList<>();
    private final CountDownLatch stop = new CountDownLatch(1);

    /**
     * Reserves the ports, and creates no keyspace yet.
     *
     * @param lastingCount how many keyspaces last for the whole round
     * @param clock nanoseconds since the start of the round
     */
    public KeyspaceRound(
            int lastingCount,
            List<TortureMember> members,
            Path folder,
            Violations violations,
            LongSupplier clock)
            throws IOException {
        this.lastingCount = lastingCount;
        this.members = members;
        this.folder = folder;
        this.clock = clock;
        this.operatorLog = new OperatorLog(folder, violations, clock);
        this.ports = FreePorts.reserve(lastingCount + (lastingCount + MORE_TENANTS) * Tenant.PORTS);
    }

    /**
     * Creates the keyspaces that last, and returns when they serve.
     *
     * @throws IOException if they do not
     */
    public List<ActiveKeyspace> create() throws IOException, InterruptedException {
        for (int i = 0; i < lastingCount; i++) {
            String name = "lasting" + (i + 1);
            int port = ports.get(i);
            String complaint = Eventually.await(() -> create(name, port));
            complaint = complaint == null ? lasting.getLast().awaitWhole() : complaint;
            if (complaint != null) {
                throw new IOException("cannot create keyspace " + name + ": " + complaint);
            }
        }
        for (TortureMember member : members) {
            resourcesBefore.put(member, MemberResources.of(member));
        }
        return List.copyOf(lasting);
    }

    /**
     * Makes one attempt for {@link Eventually}. If the keyspace is active, it adds it to {@code
     * lasting} and returns null. Otherwise it asks for the creation and returns a complaint, so
     * that the next attempt looks again.
     */
    private @Nullable String create(String name, int port) throws IOException {
        KeyspaceApi api = new KeyspaceApi(members.getFirst());
        for (KeyspaceEntry entry : api.currentReport().keyspaces()) {
            if (entry.name().equals(name) && entry.state() == Keyspace.State.ACTIVE) {
                lasting.add(new ActiveKeyspace(entry, members));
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
        for (int i = 0; i < lastingCount + MORE_TENANTS; i++) {
            int port = ports.get(lastingCount + i * Tenant.PORTS);
            Tenant tenant =
                    new Tenant(i + 1, port, members, commands, folder, operatorLog, random.split());
            tenants.add(tenant);
            threads.add(Thread.ofVirtual().start(() -> run(tenant, onBug)));
        }
    }

    private void run(Tenant tenant, Consumer<RuntimeException> onBug) {
        try {
            boolean isOver = false;
            while (!isOver) {
                // A step returns how long to pause before the next.
                isOver = stop.await(tenant.step().toMillis(), TimeUnit.MILLISECONDS);
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        } catch (RuntimeException e) {
            onBug.accept(e);
        }
    }

    /** Stops the tenants, and waits until each has ended its current step. */
    public void stop() throws InterruptedException {
        stop.countDown();
        for (Thread thread : threads) {
            thread.join();
        }
    }

    /** Checks all keyspaces, once all faults are over. Returns whether they serve. */
    public boolean settle() throws InterruptedException {
        for (Tenant tenant : tenants) {
            if (!checkPromise(RECOVERS, Eventually.await(tenant::finish))) {
                return false;
            }
        }
        List<KeyspaceEntry> active = new ArrayList<>();
        if (!checkPromise(RECOVERS, Eventually.await(() -> listActive(active)))) {
            return false;
        }
        for (KeyspaceEntry entry : active) {
            if (!checkPromise(RECOVERS, new EndCheck(new ActiveKeyspace(entry, members)).run())) {
                return false;
            }
        }
        return true;
    }

    /**
     * Adds the active keyspaces to {@code active} and returns null, or returns what is still wrong
     * with the list.
     */
    private @Nullable String listActive(List<KeyspaceEntry> active) throws IOException {
        List<KeyspaceEntry> listed = listed();
        if (listed.stream().anyMatch(each -> each.state() == Keyspace.State.CREATING)) {
            return "a creation does not end: " + listed;
        }
        if (!lasting.stream().map(ActiveKeyspace::entry).allMatch(listed::contains)) {
            return "a lasting keyspace is missing or has changed: " + listed;
        }
        listed.stream().filter(each -> !each.isDeleted()).forEach(active::add);
        return null;
    }

    private List<KeyspaceEntry> listed() throws IOException {
        return new KeyspaceApi(members.getFirst()).currentReport().keyspaces();
    }

    /**
     * Deletes the tenants' keyspaces, and checks that the members free their files, descriptors and
     * threads. The round's clients must be closed before.
     */
    public void checkLeaks() throws InterruptedException {
        String complaint =
                Eventually.await(() -> {
                    if (listed().size() > lasting.size()) {
                        for (Tenant tenant : tenants) {
                            tenant.leave();
                        }
                    }
                    return findLeak();
                });
        var _ = checkPromise("a member frees what it no longer needs", complaint);
    }

    private @Nullable String findLeak() throws IOException {
        List<String> ids = lasting.stream().map(each -> each.entry().id()).toList();
        for (Map.Entry<TortureMember, MemberResources> before : resourcesBefore.entrySet()) {
            String leak =
                    MemberResources.of(before.getKey())
                            .leakSince(before.getValue(), ids, members.size());
            if (leak != null) {
                return before.getKey() + ": " + leak;
            }
        }
        return null;
    }

    /** Reports the errors in the members' logs that no fault explains. */
    public void checkLogs(FaultLog disturbances) throws IOException {
        LogCheck check =
                new LogCheck(Instant.now().minusNanos(clock.getAsLong()), disturbances.all());
        for (TortureMember member : members) {
            // Read as ISO 8859-1, which accepts any byte, because a killed process may have left
            // half a UTF-8 character.
            try (Stream<String> lines =
                    Files.lines(member.logFile(), StandardCharsets.ISO_8859_1)) {
                lines.filter(line -> check.isUnexpected(member.name(), line))
                        .limit(LOG_LINES_MAX)
                        .forEach(line ->
                                operatorLog.broken(
                                        "a member logs no error without a reason",
                                        member + ": " + line));
            }
        }
    }

    /**
     * Reports a violation of the promise if there is a complaint. Returns true if there is none.
     */
    private boolean checkPromise(String promise, @Nullable String complaint) {
        if (complaint != null) {
            operatorLog.broken(promise, complaint);
        }
        return complaint == null;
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
                operatorLog.note(member + " is " + report.member() + " among " + report.members());
                report.keyspaces().forEach(each -> operatorLog.note(member + " lists " + each));
                report.replicas().forEach(each -> operatorLog.note(member + " runs " + each));
            } catch (IOException e) {
                operatorLog.note("no report: " + e.getMessage());
            }
        }
    }

    /** Returns a line for the report that counts the tenants' changes. */
    public String summary() {
        return operatorLog.summary();
    }

    @Override
    public void close() {
        stop.countDown();
        threads.forEach(Thread::interrupt);
        ports.close();
    }
}
