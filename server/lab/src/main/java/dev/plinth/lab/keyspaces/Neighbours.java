package dev.plinth.lab.keyspaces;

import com.google.protobuf.Message;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.client.Bytes;
import dev.plinth.client.PlinthClient;
import dev.plinth.lab.compare.PeerMeasurement;
import dev.plinth.lab.load.ClosedLoop;
import dev.plinth.lab.load.JsonLoop;
import dev.plinth.lab.load.PacedPuts;
import dev.plinth.lab.load.Workload.Requests;
import dev.plinth.tools.load.Latencies;
import dev.plinth.tools.load.LoadResult;
import java.io.IOException;
import java.time.Duration;
import java.util.function.Consumer;
import java.util.function.LongFunction;

/**
 * The case {@code neighbour} of {@code bench keyspaces}. It measures the latency of a
 * <em>polite</em> client, which makes a few puts at a steady rate in one keyspace, while another
 * keyspace is restored, compacted or flooded with calls.
 */
final class Neighbours implements AutoCloseable {
    /** Enough for a p99 within a few seconds. */
    private static final int PUTS_PER_SECOND = 200;

    /** The target: the p99 beside the busy keyspace is at most this many times the p99 alone. */
    private static final double P99_TIMES_MAX = 5;

    private static final int CONNECTIONS = 4;
    private static final int SMALL_CLIENTS = 2000;
    private static final int JSON_CLIENTS = 256;
    private static final int MEDIUM_BYTES = 20_000;
    private static final int LARGE_CLIENTS = 64;
    private static final int LARGE_BYTES = 400_000;
    private static final int LIST_CLIENTS = 64;
    private static final int LISTED_KEYS = 500;

    /** Each compaction removes about this many old values for each second of a phase. */
    private static final int REVISIONS_PER_SECOND = 20_000;

    private static final int COMPACTIONS = 3;
    private static final Requests SMALL = Requests.of(/* keySpace= */ 1000, PacedPuts.VALUE_BYTES);

    private final SharedCluster cluster;

    /** The number of the keyspace that is restored, compacted and flooded. */
    private final int busy;

    private final Duration time;
    private final Consumer<String> progress;
    private final PacedPuts polite;

    /**
     * Starts the polite client in the first keyspace. The newest keyspace will be the busy one.
     *
     * @param time the length of each phase
     */
    Neighbours(SharedCluster cluster, Duration time, Consumer<String> progress) {
        this.cluster = cluster;
        this.busy = cluster.size() - 1;
        this.time = time;
        this.progress = progress;
        this.polite = new PacedPuts(cluster.endpoint(0), PUTS_PER_SECOND, SMALL.value());
    }

    Report measure() throws IOException, InterruptedException {
        progress.accept("neighbour: alone");
        // Warm up first. Otherwise the p99 alone would be large, and the target too easy.
        PeerMeasurement.runFor(time);
        var _ = polite.nextPhase();
        polite.startPhase();
        PeerMeasurement.runFor(time);
        Latencies alone = polite.nextPhase();
        Report report =
                new Report(
                        PUTS_PER_SECOND + " puts a second in one keyspace, while another one is",
                        "beside it",
                        "alone");
        // Each phase makes the busy keyspace larger, so the restores go first.
        add(report, "restored", restores(), alone);
        Requests large = Requests.of(LARGE_CLIENTS, LARGE_BYTES);
        try (ClosedLoop load = new ClosedLoop(cluster.endpoint(busy), CONNECTIONS)) {
            flood(report, "lists", () -> lists(load), alone);
            add(report, "compacted", compactions(load), alone);
            flood(report, "small puts", () -> puts(load, SMALL, SMALL_CLIENTS), alone);
            flood(report, "400 KB puts", () -> puts(load, large, LARGE_CLIENTS), alone);
        }
        jsonFlood(report, "JSON lists", json("range", Neighbours::list), LIST_CLIENTS, alone);
        jsonFlood(report, "small JSON puts", json("put", SMALL::put), JSON_CLIENTS, alone);
        Requests medium = Requests.of(LARGE_CLIENTS, MEDIUM_BYTES);
        jsonFlood(report, "20 KB JSON puts", json("put", medium::put), JSON_CLIENTS, alone);
        jsonFlood(report, "400 KB JSON puts", json("put", large::put), LARGE_CLIENTS, alone);
        return report;
    }

    private static void add(Report report, String what, Latencies beside, Latencies alone) {
        report.ratioAtMost(
                        what + ": p99, ms", beside.millisAt(99), alone.millisAt(99), P99_TIMES_MAX)
                .figure("  p50, ms", beside.millisAt(50), alone.millisAt(50))
                .figure("  puts measured", (double) beside.count())
                .atMost("  puts that failed", (double) beside.failures(), /* limit= */ 0);
    }

    private Latencies restores() throws IOException, InterruptedException {
        progress.accept("neighbour: restores");
        Operator operator = cluster.operator(busy);
        Operator.Snapshot snapshot = operator.save(SharedCluster.name(busy));
        polite.startPhase();
        long begin = System.nanoTime();
        do {
            operator.restore(SharedCluster.name(busy), snapshot);
        } while (System.nanoTime() - begin < time.toNanos());
        return polite.nextPhase();
    }

    /**
     * Writes history and compacts it, several times. Returns the polite client's latencies during
     * the compactions only.
     */
    private Latencies compactions(ClosedLoop load) throws IOException, InterruptedException {
        Latencies all = new Latencies();
        try (PlinthClient client = PlinthClient.builder(cluster.endpoint(busy)).build()) {
            for (int round = 1; round <= COMPACTIONS; round++) {
                progress.accept("neighbour: compaction " + round + " of " + COMPACTIONS);
                load.load(SMALL, REVISIONS_PER_SECOND * time.toSeconds());
                Bytes key = Bytes.of("compacted");
                long revision = client.kv().put(key, key).header().revision();
                polite.startPhase();
                load.compact(revision);
                all.add(polite.nextPhase());
            }
        }
        return all;
    }

    private interface Flood {
        LoadResult run() throws IOException, InterruptedException;
    }

    private void flood(Report report, String calls, Flood flood, Latencies alone)
            throws IOException, InterruptedException {
        String what = "flooded with " + calls;
        progress.accept("neighbour: " + what);
        polite.startPhase();
        LoadResult result = flood.run();
        add(report, what, polite.nextPhase(), alone);
        report.figure("  the flood, calls/s", result.perSecond())
                .figure("  the flood, calls in error", (double) result.latencies().failures());
    }

    private JsonLoop json(String method, LongFunction<Message> requests) throws IOException {
        return new JsonLoop(cluster.endpoint(busy), "/v3/kv/" + method, requests);
    }

    private void jsonFlood(Report report, String calls, JsonLoop load, int clients, Latencies alone)
            throws IOException, InterruptedException {
        flood(report, calls, () -> load.runFor(clients, time), alone);
    }

    private LoadResult puts(ClosedLoop load, Requests requests, int clients)
            throws IOException, InterruptedException {
        return load.runFor(KVGrpc.getPutMethod(), requests::put, clients, time);
    }

    private LoadResult lists(ClosedLoop load) throws IOException, InterruptedException {
        return load.runFor(KVGrpc.getRangeMethod(), Neighbours::list, LIST_CLIENTS, time);
    }

    private static Message list(long number) {
        return SMALL.range(number, LISTED_KEYS);
    }

    @Override
    public void close() {
        polite.close();
    }
}
