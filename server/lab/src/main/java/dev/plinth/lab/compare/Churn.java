package dev.plinth.lab.compare;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.lab.load.ClosedLoop;
import dev.plinth.lab.load.PacedPuts;
import dev.plinth.lab.load.Workload;
import dev.plinth.tools.load.Latencies;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.Locale;
import java.util.SplittableRandom;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;

/**
 * The case {@code churn} of {@code bench scale}, which shows whether the database file keeps
 * growing. It updates objects of 1 to 100 KB at a steady rate. Like Kubernetes, it compacts the
 * history after each interval, up to the revision at which that interval began.
 */
final class Churn {
    private static final int BYTES_MIN = 1000;
    private static final int BYTES_MAX = 100_000;
    private static final int LOAD_CLIENTS = 16;

    /** The mean size of an object. Sizes are spread evenly on a logarithmic scale. */
    static final long MEAN_BYTES =
            (long) ((BYTES_MAX - BYTES_MIN) / Math.log((double) BYTES_MAX / BYTES_MIN));

    /**
     * The state of the store at one moment.
     *
     * @param liveBytes the size of all objects, without their history
     * @param writtenBytes the size of all puts until then
     */
    private record StoreState(long revision, long liveBytes, long writtenBytes) {}

    private final PeerCluster cluster;
    private final Workload.Requests objects;
    private final RandomGenerator random = new SplittableRandom(1);

    /** The current bytes of each object, including its key. */
    private final int[] sizes;

    private long liveBytes;
    private long writtenBytes;

    Churn(PeerCluster cluster, int objectCount) {
        this.cluster = cluster;
        this.objects = Workload.Requests.of(objectCount, BYTES_MAX);
        this.sizes = new int[objectCount];
    }

    /**
     * Creates the objects and updates them. Prints a line for each interval, with the sizes just
     * before its compaction.
     */
    void run(int perSecond, Duration interval, int intervals, Consumer<String> lines)
            throws IOException, InterruptedException {
        try (ClosedLoop admin = new ClosedLoop(cluster.leaderEndpoint(), /* connections= */ 1)) {
            admin.run(
                            KVGrpc.getPutMethod(),
                            number -> nextPut((int) number),
                            LOAD_CLIENTS,
                            sizes.length)
                    .requireNoFailure();
            lines.accept(
                    "  interval  file, MB  keys and history, MB  file to them  p50, ms  p99, ms  p99.9, ms  failed");
            StoreState atLastCompaction = currentState();
            StoreState atIntervalStart = atLastCompaction;
            try (PacedPuts puts =
                    new PacedPuts(
                            cluster.leaderEndpoint(),
                            perSecond,
                            _ -> nextPut(random.nextInt(sizes.length)))) {
                long start = System.nanoTime();
                for (int i = 1; i <= intervals; i++) {
                    PeerMeasurement.sleep(
                            interval.multipliedBy(i).minusNanos(System.nanoTime() - start));
                    Latencies times = puts.finishPhase();
                    StoreState now = currentState();
                    // The store has to keep the objects as of the last compaction, and all puts
                    // since.
                    long neededBytes =
                            atLastCompaction.liveBytes
                                    + now.writtenBytes
                                    - atLastCompaction.writtenBytes;
                    long fileBytes = Files.size(cluster.leadingMember().databaseFile());
                    lines.accept(
                            String.format(
                                    Locale.ROOT,
                                    "%10d%,10.0f%,22.0f%14.2f%9.2f%9.2f%11.2f%8d",
                                    i,
                                    fileBytes / 1e6,
                                    neededBytes / 1e6,
                                    (double) fileBytes / neededBytes,
                                    times.percentileMillis(50),
                                    times.percentileMillis(99),
                                    times.percentileMillis(99.9),
                                    times.failures()));
                    if (atIntervalStart.revision > atLastCompaction.revision && i < intervals) {
                        admin.compact(atIntervalStart.revision);
                    }
                    atLastCompaction = atIntervalStart;
                    atIntervalStart = now;
                }
            }
        }
    }

    private StoreState currentState() throws IOException {
        long revision = cluster.status().getHeader().getRevision();
        synchronized (this) {
            return new StoreState(revision, liveBytes, writtenBytes);
        }
    }

    /** Creates a put that gives an object a new random size, and counts its bytes. */
    private synchronized PutRequest nextPut(int object) {
        int valueBytes =
                (int) (BYTES_MIN * Math.pow((double) BYTES_MAX / BYTES_MIN, random.nextDouble()));
        ByteString key = objects.key(object);
        int bytes = key.size() + valueBytes;
        liveBytes += bytes - sizes[object];
        writtenBytes += bytes;
        sizes[object] = bytes;
        return PutRequest.newBuilder()
                .setKey(key)
                .setValue(objects.value().substring(0, valueBytes))
                .build();
    }
}
