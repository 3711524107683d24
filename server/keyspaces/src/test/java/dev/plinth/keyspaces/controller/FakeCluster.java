package dev.plinth.keyspaces.controller;

import static java.util.Objects.requireNonNull;
import static org.junit.jupiter.api.Assertions.assertEquals;

import com.google.protobuf.ByteString;
import dev.plinth.keyspaces.catalog.CatalogStore;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.catalog.MemoryRows;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.LogLevel;
import dev.plinth.server.observability.LogSink;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.walio.io.Clock;
import java.io.IOException;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/** Members around one log. A seed decides the order of all steps; time passes only without any. */
final class FakeCluster implements Clock {
    private static final long TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(7);
    private static final int STEPS_MAX = 200_000;

    /** Ends the step of a member that has crashed. */
    static final class Crash extends RuntimeException {
        private static final long serialVersionUID = 1L;

        Crash() {
            super(null, null, false, false);
        }
    }

    record Entry(
            @Nullable ByteString change,
            @Nullable ClusterView members,
            FakeMember.@Nullable Life proposer,
            CompletableFuture<Void> done,
            long deadlineNanos) {}

    private record Arrival(long nanos, CompletableFuture<Void> done) {}

    final SplittableRandom random;
    final Log log =
            new Log(
                    new LogSink(
                            InstantSource.system(),
                            ZoneOffset.UTC,
                            new LogSink.Settings(LogLevel.FATAL, LogSink.Format.JSON, List.of())),
                    "");
    final List<FakeMember> members = new ArrayList<>();
    final List<Entry> entries = new ArrayList<>();
    final Map<Long, FakeGroup> groups = new TreeMap<>();
    long clusterId = 77;
    boolean hasQuorum = true;
    int lossPercent;

    /** The number of the step at which its member crashes. */
    long crashAt = -1;

    long steps;

    private final List<Entry> proposed = new ArrayList<>();
    private final List<Entry> awaited = new ArrayList<>();
    private final List<Runnable> requests = new ArrayList<>();
    private final List<Arrival> arrivals = new ArrayList<>();
    private final List<FakeMember> crashed = new ArrayList<>();
    private final List<String> violations = new ArrayList<>();
    private final Set<Long> expired = new HashSet<>();
    private ClusterView view;

    /** Has applied the whole log. */
    private CatalogStore truth;

    private MemoryRows trueRows = new MemoryRows(Map.of());
    private long nanos;

    FakeCluster(long seed, int size) {
        random = new SplittableRandom(seed);
        view = new ClusterView(new TreeMap<>(), Set.of(), null, null);
        truth = new CatalogStore(trueRows, clusterId, () -> view, new ControllerEvents());
        for (int id = 1; id <= size; id++) {
            members.add(new FakeMember(this, id, view));
        }
        announce();
        members.forEach(FakeMember::start);
        run(0);
    }

    /** Puts the members, with their present IDs, into the log. */
    void announce() {
        TreeMap<Long, ClusterMember> all = new TreeMap<>();
        for (FakeMember each : members) {
            all.put(
                    each.id,
                    new ClusterMember(
                            each.id,
                            "m" + each.id,
                            List.of("http://" + each.id),
                            List.of(),
                            false));
        }
        view = new ClusterView(all, Set.of(), null, null);
        entries.add(new Entry(null, view, null, new CompletableFuture<>(), 0));
    }

    /** Restores the main store into a cluster with other IDs, on the same disks. */
    void restoreMain() throws IOException {
        clusterId++;
        truth = new CatalogStore(trueRows, clusterId, () -> view, new ControllerEvents());
        truth.load();
        for (FakeMember each : members) {
            each.saveCheckpoint();
            each.kill();
            each.id += 100;
        }
        members.forEach(FakeMember::start);
    }

    CatalogStore truth() {
        return truth;
    }

    FakeGroup group(long id) {
        return requireNonNull(groups.get(id));
    }

    boolean hasExpired(long id) {
        return expired.contains(id);
    }

    /** The controller would take an exception for a failure of the disk. */
    void check(boolean holds, String violation) {
        if (!holds) {
            violations.add(violation);
        }
    }

    void mayCrash(FakeMember member) {
        if (steps++ == crashAt) {
            member.kill();
            crashed.add(member);
            throw new Crash();
        }
    }

    CompletionStage<Void> propose(FakeMember.Life proposer, @Nullable ByteString change) {
        Entry entry =
                new Entry(change, null, proposer, new CompletableFuture<>(), nanos + TIMEOUT_NANOS);
        awaited.add(entry);
        if (random.nextInt(100) >= lossPercent) {
            proposed.add(entry);
        }
        return entry.done();
    }

    CompletionStage<CatalogPeers.Response> ask(String url, long keyspace) {
        CompletableFuture<CatalogPeers.Response> response = new CompletableFuture<>();
        requests.add(() -> {
            for (FakeMember each : members) {
                if (url.equals("http://" + each.id) && each.life != null) {
                    if (each.isSilent) {
                        return;
                    }
                    response.complete(
                            each.isOld
                                    ? new CatalogPeers.Response(404, "404 page not found")
                                    : each.report(keyspace));
                }
            }
            response.completeExceptionally(new IOException("connection refused"));
        });
        for (FakeMember each : members) {
            if (url.equals("http://" + each.id) && each.latencyMillis > 0) {
                CompletableFuture<Void> arrived = new CompletableFuture<>();
                arrivals.add(
                        new Arrival(
                                nanos + TimeUnit.MILLISECONDS.toNanos(each.latencyMillis),
                                arrived));
                return arrived.thenCompose(_ -> response);
            }
        }
        return response;
    }

    private void commit(Entry entry) {
        entries.add(entry);
        try {
            if (entry.change() != null) {
                truth.apply(entry.change());
            }
        } catch (RefusedException _) {
            // Its proposer gets the same result.
        }
        truth.catalog().keyspaces().stream()
                .filter(Keyspace::isExpired)
                .forEach(each -> expired.add(each.clusterId()));
    }

    void run(long seconds) {
        var _ = runUntil(() -> false, seconds);
    }

    /** Returns whether the condition has come true. */
    boolean runUntil(BooleanSupplier condition, long seconds) {
        long end = nanos + TimeUnit.SECONDS.toNanos(seconds);
        for (int count = 0; !condition.getAsBoolean(); count++) {
            check(count < STEPS_MAX, "the members never come to rest");
            assertEquals(List.of(), violations, () -> "crash at step " + crashAt);
            List<Runnable> possible = possibleSteps();
            if (!possible.isEmpty()) {
                possible.get(random.nextInt(possible.size())).run();
            } else if (nanos == end) {
                return false;
            } else {
                passTime(end);
            }
        }
        return true;
    }

    private List<Runnable> possibleSteps() {
        List<Runnable> possible = new ArrayList<>();
        members.forEach(each -> each.addSteps(possible));
        if (hasQuorum && !proposed.isEmpty()) {
            possible.add(() -> commit(proposed.remove(random.nextInt(proposed.size()))));
        }
        if (!requests.isEmpty()) {
            possible.add(() -> requests.remove(random.nextInt(requests.size())).run());
        }
        if (!crashed.isEmpty()) {
            possible.add(() -> crashed.removeFirst().start());
        }
        for (FakeGroup group : groups.values()) {
            Runnable step = group.nextStep();
            if (step != null) {
                possible.add(step);
            }
        }
        return possible;
    }

    private void passTime(long end) {
        awaited.removeIf(entry -> entry.done().isDone());
        long pass =
                awaited.isEmpty()
                        ? end - nanos
                        : Math.min(end, awaited.getFirst().deadlineNanos()) - nanos;
        for (FakeMember each : members) {
            if (each.life != null && !each.isOld) {
                pass = Math.min(pass, each.up().controller.idleNanosMax());
            }
        }
        for (Arrival each : arrivals) {
            pass = Math.min(pass, each.nanos() - nanos);
        }
        nanos += pass;
        List<Arrival> due = arrivals.stream().filter(each -> each.nanos() == nanos).toList();
        arrivals.removeAll(due);
        due.forEach(each -> each.done().complete(null));
        for (Entry entry : List.copyOf(awaited)) {
            if (entry.deadlineNanos() <= nanos) {
                entry.done().completeExceptionally(RefusedException.of(EtcdError.TIMEOUT));
            }
        }
    }

    @Override
    public long monotonicNanos() {
        return nanos;
    }

    @Override
    public long wallMillis() {
        return 1_000_000 + TimeUnit.NANOSECONDS.toMillis(nanos);
    }
}
