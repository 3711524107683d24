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
    private static final double P99_FACTOR_MAX = 5;

    private static final int CONNECTIONS = 4;
    private static final int SMALL_PUT_CLIENTS = 2000;
    private static final int JSON_CLIENTS = 256;
    private static final int MEDIUM_BYTES = 20_000;
    private static final int LARGE_PUT_CLIENTS = 64;
    private static final int LARGE_BYTES = 400_000;
    private static final int LIST_CLIENTS = 64;
    private static final int LISTED_KEYS = 500;

    /**
     * Before each compaction, this many revisions are written for each second of {@link
     * #phaseLength}.
     */
    private static final int REVISIONS_PER_PHASE_SECOND = 20_000;

    private static final int COMPACTIONS = 3;
    private static final Requests SMALL = Requests.of(/* keyCount= */ 1000, PacedPuts.VALUE_BYTES);

    private final SharedCluster cluster;

    /** The number of the keyspace that is restored, compacted and flooded. */
    private final int busyKeyspace;

    private final Duration phaseLength;
    private final Consumer<String> progress;
    private final PacedPuts politeClient;

    /** Starts the polite client in the first keyspace. The newest keyspace will be the busy one. */
    Neighbours(SharedCluster cluster, Duration phaseLength, Consumer<String> progress) {
        this.cluster = cluster;
        this.busyKeyspace = cluster.keyspaceCount() - 1;
        this.phaseLength = phaseLength;
        this.progress = progress;
        this.politeClient = new PacedPuts(cluster.endpoint(0), PUTS_PER_SECOND, SMALL.value());
    }

    KeyspacesReport measure() throws IOException, InterruptedException {
        progress.accept("neighbour: alone");
        // Warm up first. Otherwise the p99 alone would be large, and the target too easy.
        PeerMeasurement.sleep(phaseLength);
        var _ = politeClient.finishPhase();
        politeClient.startPhase();
        PeerMeasurement.sleep(phaseLength);
        Latencies alone = politeClient.finishPhase();
        KeyspacesReport report =
                new KeyspacesReport(
                        PUTS_PER_SECOND + " puts a second in one keyspace, while another one is",
                        "beside it",
                        "alone");
        // Each phase makes the busy keyspace larger, so the restores go first.
        addComparison(report, "restored", measureDuringRestores(), alone);
        Requests large = Requests.of(LARGE_PUT_CLIENTS, LARGE_BYTES);
        try (ClosedLoop load = new ClosedLoop(cluster.endpoint(busyKeyspace), CONNECTIONS)) {
            measureFlood(report, "lists", () -> lists(load), alone);
            addComparison(report, "compacted", measureDuringCompactions(load), alone);
            measureFlood(report, "small puts", () -> puts(load, SMALL, SMALL_PUT_CLIENTS), alone);
            measureFlood(report, "400 KB puts", () -> puts(load, large, LARGE_PUT_CLIENTS), alone);
        }
        measureJsonFlood(
                report,
                "JSON lists",
                jsonLoop("range", Neighbours::listRequest),
                LIST_CLIENTS,
                alone);
        measureJsonFlood(
                report, "small JSON puts", jsonLoop("put", SMALL::put), JSON_CLIENTS, alone);
        Requests medium = Requests.of(LARGE_PUT_CLIENTS, MEDIUM_BYTES);
        measureJsonFlood(
                report, "20 KB JSON puts", jsonLoop("put", medium::put), JSON_CLIENTS, alone);
        measureJsonFlood(
                report, "400 KB JSON puts", jsonLoop("put", large::put), LARGE_PUT_CLIENTS, alone);
        return report;
    }

    private static void addComparison(
            KeyspacesReport report, String what, Latencies disturbed, Latencies alone) {
        report.ratioAtMost(
                        what + ": p99, ms",
                        disturbed.percentileMillis(99),
                        alone.percentileMillis(99),
                        P99_FACTOR_MAX)
                .figure("  p50, ms", disturbed.percentileMillis(50), alone.percentileMillis(50))
                .figure("  puts measured", (double) disturbed.count())
                .atMost("  puts that failed", (double) disturbed.failures(), /* limit= */ 0);
    }

    private Latencies measureDuringRestores() throws IOException, InterruptedException {
        progress.accept("neighbour: restores");
        KeyspaceAdminClient operator = cluster.operator(busyKeyspace);
        KeyspaceAdminClient.Snapshot snapshot = operator.save(SharedCluster.name(busyKeyspace));
        politeClient.startPhase();
        long begin = System.nanoTime();
        do {
            operator.restore(SharedCluster.name(busyKeyspace), snapshot);
        } while (System.nanoTime() - begin < phaseLength.toNanos());
        return politeClient.finishPhase();
    }

    /**
     * Writes history and compacts it, several times. Returns the polite client's latencies during
     * the compactions only.
     */
    private Latencies measureDuringCompactions(ClosedLoop load)
            throws IOException, InterruptedException {
        Latencies all = new Latencies();
        try (PlinthClient client = PlinthClient.builder(cluster.endpoint(busyKeyspace)).build()) {
            for (int round = 1; round <= COMPACTIONS; round++) {
                progress.accept("neighbour: compaction " + round + " of " + COMPACTIONS);
                load.bulkPut(SMALL, REVISIONS_PER_PHASE_SECOND * phaseLength.toSeconds());
                Bytes key = Bytes.of("compacted");
                long revision = client.kv().put(key, key).header().revision();
                politeClient.startPhase();
                load.compact(revision);
                all.add(politeClient.finishPhase());
            }
        }
        return all;
    }

    private interface Flood {
        LoadResult run() throws IOException, InterruptedException;
    }

    private void measureFlood(KeyspacesReport report, String calls, Flood flood, Latencies alone)
            throws IOException, InterruptedException {
        String what = "flooded with " + calls;
        progress.accept("neighbour: " + what);
        politeClient.startPhase();
        LoadResult result = flood.run();
        addComparison(report, what, politeClient.finishPhase(), alone);
        report.figure("  the flood, calls/s", result.perSecond())
                .figure("  the flood, calls in error", (double) result.latencies().failures());
    }

    private JsonLoop jsonLoop(String method, LongFunction<Message> requests) throws IOException {
        return new JsonLoop(cluster.endpoint(busyKeyspace), "/v3/kv/" + method, requests);
    }

    private void measureJsonFlood(
            KeyspacesReport report, String calls, JsonLoop load, int clients, Latencies alone)
            throws IOException, InterruptedException {
        measureFlood(report, calls, () -> load.runFor(clients, phaseLength), alone);
    }

    private LoadResult puts(ClosedLoop load, Requests requests, int clients)
            throws IOException, InterruptedException {
        return load.runFor(KVGrpc.getPutMethod(), requests::put, clients, phaseLength);
    }

    private LoadResult lists(ClosedLoop load) throws IOException, InterruptedException {
        return load.runFor(
                KVGrpc.getRangeMethod(), Neighbours::listRequest, LIST_CLIENTS, phaseLength);
    }

    private static Message listRequest(long number) {
        return SMALL.range(number, LISTED_KEYS);
    }

    @Override
    public void close() {
        politeClient.close();
    }
}
