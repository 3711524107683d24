package dev.plinth.server.process.hostile;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.util.concurrent.Futures;
import com.google.common.util.concurrent.ListenableFuture;
import com.google.protobuf.ByteString;
import com.google.protobuf.util.JsonFormat;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.LeaseGrantRequest;
import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.etcdserverpb.SnapshotRequest;
import dev.plinth.api.etcdserverpb.SnapshotResponse;
import dev.plinth.api.mvccpb.KeyValue;
import io.grpc.ManagedChannel;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.NettyChannelBuilder;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Runs each {@link HostileLoad} against a member with little memory. The member must keep serving a
 * normal client and must not use more memory afterwards than before. Prints a table of the results.
 *
 * <p>A load lasts {@code plinth.hostile.seconds}. By default it lasts half a second, and the test
 * skips the latency of puts, which depends on what else the machine does. Programs other than
 * Plinth (see {@link LoadedProgram}) are measured but not checked.
 */
@Timeout(value = 240, unit = TimeUnit.SECONDS)
class HostileLoadIT {
    private static final int SECONDS = Integer.getInteger("plinth.hostile.seconds", 0);
    private static final int MILLIS = SECONDS > 0 ? 1000 * SECONDS : 500;

    /** A regular expression that selects loads by name. */
    private static final String LOADS = System.getProperty("plinth.hostile.loads", ".*");

    /** How many times longer than a load the puts before the first load take. */
    private static final long WARM_UP = 10;

    /** By what factor the 99th percentile of put latency may rise. */
    private static final int SLOWER_MAX = 10;

    /** Latencies below this are noise, so the check uses at least this baseline. */
    private static final long NORMAL_MICROS_MIN = 1000;

    /** The heap, the same amount off-heap, and the program itself. */
    private static final long RESIDENT_BYTES_MAX = 1200L << 20;

    /** Allows for the history of the normal client's puts and for caches that fill once. */
    private static final long KEPT_BYTES_MAX = 48L << 20;

    /** One megabyte each, which is several times an eighth of the heap. */
    private static final int MANY_READS = 300;

    /** How long to wait for memory to return. Only Plinth must return it. */
    private static final long SETTLE_NANOS =
            TimeUnit.SECONDS.toNanos(LoadedProgram.isPlinth() ? 60 : 5);

    @TempDir private static Path dir;
    private static final List<String> ROWS = new ArrayList<>();
    private static LoadedProgram program;
    private static NormalClient other;
    private static HostileProcess clients;

    /** Memory that the program held after the previous load. */
    private static long heldBytes;

    @BeforeAll
    static void start() throws IOException {
        program = new LoadedProgram(Files.createTempDirectory(dir, "data"));
        other = new NormalClient(program.process());
        clients = program.clients();
        ManagedChannel channel = slowChannel();
        try {
            var _ =
                    LeaseGrpc.newBlockingStub(channel)
                            .leaseGrant(
                                    LeaseGrantRequest.newBuilder().setID(1).setTTL(10_000).build());
            LoadedKeys.put(KVGrpc.newBlockingStub(channel));
        } finally {
            channel.shutdownNow();
        }
        // A new member is slow by itself, and would hide how much a load disturbs it.
        var _ = other.putMicros(WARM_UP * MILLIS);
        heldBytes = program.heldBytes();
    }

    /** A channel with a small window, which reads responses in many small steps. */
    private static ManagedChannel slowChannel() {
        return NettyChannelBuilder.forTarget(program.process().endpoint())
                .usePlaintext()
                .flowControlWindow(65_535)
                .build();
    }

    @AfterAll
    static void stop() {
        if (clients != null) {
            clients.close();
        }
        if (other != null) {
            other.close();
        }
        if (program != null) {
            program.close();
        }
    }

    @AfterAll
    static void printTable() {
        System.out.println(LoadFigures.heading() + "\n" + String.join("\n", ROWS));
    }

    static Stream<HostileLoad> loads() {
        return Arrays.stream(HostileLoad.values()).filter(load -> load.name().matches(LOADS));
    }

    @ParameterizedTest
    @MethodSource("loads")
    void otherClientsAreNotAffected(HostileLoad load) throws IOException {
        if (LoadedProgram.isPlinth()) {
            judge(measure(load));
            return;
        }
        try {
            var _ = measure(load);
        } catch (StatusRuntimeException | AssertionError e) {
            ROWS.add(
                    "%-31s failed at %d MiB: %s"
                            .formatted(load, program.takePeakBytes() >> 20, e.getMessage()));
            stop();
            start();
        }
    }

    private static LoadFigures measure(HostileLoad load) {
        long before = program.residentBytes();
        long normalMicros = other.putMicros(MILLIS / 5);
        long micros;
        long peak;
        long sent;
        var _ = program.takePeakBytes();
        clients.start(load);
        try {
            micros = other.putMicros(MILLIS);
            peak = program.takePeakBytes();
        } finally {
            sent = clients.stop();
        }
        long held = program.heldBytes();
        for (long start = System.nanoTime();
                held - heldBytes > KEPT_BYTES_MAX && System.nanoTime() - start < SETTLE_NANOS; ) {
            var _ = other.putMicros(MILLIS);
            held = program.heldBytes();
        }
        long kept = held - heldBytes;
        heldBytes = held;
        LoadFigures figures =
                new LoadFigures(
                        load,
                        sent,
                        normalMicros,
                        micros,
                        before,
                        peak,
                        program.residentBytes(),
                        kept);
        ROWS.add(figures.row());
        return figures;
    }

    private static void judge(LoadFigures figures) {
        assertThat(program.process().log())
                .as("log lines about exhausted memory")
                .noneMatch(line -> line.contains("Cannot reserve") || line.contains("OutOfMemory"));
        assertThat(figures.keptBytes()).as("bytes kept").isLessThan(KEPT_BYTES_MAX);
        assertThat(figures.bytesDuring()).as("resident bytes").isLessThan(RESIDENT_BYTES_MAX);
        if (SECONDS > 0) {
            assertThat(figures.microsDuring())
                    .as("p99 of puts in µs")
                    .isLessThan(SLOWER_MAX * Math.max(NORMAL_MICROS_MIN, figures.microsBefore()));
        }
    }

    /**
     * A client that requests a lot at once and reads it slowly still gets everything: many large
     * values and a snapshot stream on the same connection.
     */
    @Test
    void slowClientGetsAllItsResponses() {
        ManagedChannel channel = slowChannel();
        try {
            Iterator<SnapshotResponse> snapshot =
                    MaintenanceGrpc.newBlockingStub(channel)
                            .snapshot(SnapshotRequest.getDefaultInstance());
            KVGrpc.KVFutureStub keys =
                    KVGrpc.newFutureStub(channel).withDeadlineAfter(120, TimeUnit.SECONDS);
            List<ListenableFuture<RangeResponse>> responses = new ArrayList<>();
            for (int i = 0; i < MANY_READS; i++) {
                responses.add(keys.range(LoadedKeys.LARGE_ONE));
            }
            SnapshotResponse part = snapshot.next();
            ByteString value = LoadedKeys.value(0);
            for (ListenableFuture<RangeResponse> response : responses) {
                assertThat(Futures.getUnchecked(response).getKvs(0).getValue().equals(value))
                        .isTrue();
                part = snapshot.hasNext() ? snapshot.next() : part;
            }
            while (snapshot.hasNext()) {
                part = snapshot.next();
            }
            assertThat(part.getRemainingBytes()).as("left of the snapshot").isZero();
        } finally {
            channel.shutdownNow();
        }
    }

    /** Each value is larger than the chunk that the member reads at once for such a client. */
    @Test
    void listOverHttpIsComplete() throws Exception {
        String json;
        try (HttpClient client = HttpClient.newHttpClient()) {
            URI uri = URI.create("http://" + program.process().endpoint() + "/v3/kv/range");
            var body = HttpRequest.BodyPublishers.ofString(LoadedKeys.JSON_ALL);
            json =
                    client.send(
                                    HttpRequest.newBuilder(uri).POST(body).build(),
                                    HttpResponse.BodyHandlers.ofString())
                            .body();
        }
        RangeResponse.Builder list = RangeResponse.newBuilder();
        JsonFormat.parser().merge(json, list);
        assertThat(list.getKvsCount()).isEqualTo(LoadedKeys.LARGE_COUNT);
        for (KeyValue pair : list.getKvsList()) {
            int number = Integer.parseInt(pair.getKey().toStringUtf8().replaceAll("\\D", ""));
            assertThat(pair.getValue().equals(LoadedKeys.value(number)))
                    .as("value %d", number)
                    .isTrue();
        }
    }
}
