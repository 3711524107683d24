package dev.plinth.server.boot;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.mvccpb.KeyValue;
import dev.plinth.server.harness.ServerProcess;
import dev.plinth.walio.peers.Sizes;
import io.grpc.ManagedChannel;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.NettyChannelBuilder;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Kills the server at random times under load and checks the data after the restart.
 *
 * <p>Each of sixteen clients writes transactions of two puts, {@code CLIENT/NUMBER/a} and {@code
 * …/b}, one after the other. Every transaction takes exactly one revision. So after a restart, each
 * acknowledged transaction must exist at its acknowledged revision, no transaction may exist in
 * part, and the revisions of all transactions must be 2, 3, 4 … without a gap, up to the current
 * one.
 *
 * <p>{@code -Dplinth.kills=50} runs the long campaign. {@code -Dplinth.seed=N} repeats the times of
 * a run.
 */
@Tag("main")
class KillIT {
    private static final int CLIENTS = 16;
    private static final int KILLS = Integer.getInteger("plinth.kills", Sizes.of(1, 3));
    private static final long SEED = Long.getLong("plinth.seed", 1);
    private static final ByteString VALUE = ByteString.copyFrom(new byte[300]);

    @TempDir Path dir;

    private final Map<String, Long> acknowledged = new ConcurrentHashMap<>();

    @Test
    void acknowledgedTransactionsSurviveAndNoneIsPartial() {
        Random random = new Random(SEED);
        int[] next = new int[CLIENTS];
        for (int kill = 0; kill <= KILLS; kill++) {
            try (ServerProcess server =
                    ServerProcess.plinth(dir.resolve("data"), "--snapshot-count=500")) {
                check(server, kill);
                if (kill < KILLS) {
                    loadUntilKilled(server, random.nextInt(1_000), next);
                }
            }
        }
        assertThat(acknowledged).as("writes acknowledged in %d rounds", KILLS).isNotEmpty();
        System.out.printf(
                "%d kills, seed %d: %d acknowledged transactions, all there%n",
                KILLS, SEED, acknowledged.size());
    }

    private void loadUntilKilled(ServerProcess server, int millis, int[] next) {
        ManagedChannel channel = channel(server);
        List<Thread> clients = new ArrayList<>();
        CompletableFuture<Long> firstWrite = new CompletableFuture<>();
        for (int client = 0; client < CLIENTS; client++) {
            int number = client;
            clients.add(Thread.ofVirtual().start(() -> write(channel, number, next, firstWrite)));
        }
        assertThat(firstWrite).succeedsWithin(Duration.ofSeconds(60));
        LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(100 + millis));
        server.kill();
        channel.shutdownNow();
        for (Thread client : clients) {
            join(client);
        }
    }

    /** Writes until a call fails. Never reuses a transaction number. */
    private void write(
            ManagedChannel channel, int client, int[] next, CompletableFuture<Long> firstWrite) {
        KVGrpc.KVBlockingStub kv = KVGrpc.newBlockingStub(channel);
        try {
            while (true) {
                String name = client + "/" + next[client]++;
                long revision =
                        kv.withDeadlineAfter(20, TimeUnit.SECONDS)
                                .txn(
                                        TxnRequest.newBuilder()
                                                .addSuccess(put(name + "/a"))
                                                .addSuccess(put(name + "/b"))
                                                .build())
                                .getHeader()
                                .getRevision();
                acknowledged.put(name, revision);
                firstWrite.complete(revision);
            }
        } catch (StatusRuntimeException _) {
            // The server was killed. The next check finds out whether this transaction exists.
        }
    }

    private static RequestOp put(String key) {
        return RequestOp.newBuilder()
                .setRequestPut(
                        PutRequest.newBuilder()
                                .setKey(ByteString.copyFromUtf8(key))
                                .setValue(VALUE))
                .build();
    }

    private void check(ServerProcess server, int kill) {
        ManagedChannel channel = channel(server);
        try {
            RangeResponse all =
                    KVGrpc.newBlockingStub(channel)
                            .withMaxInboundMessageSize(Integer.MAX_VALUE)
                            .range(
                                    RangeRequest.newBuilder()
                                            .setKey(ByteString.copyFrom(new byte[1]))
                                            .setRangeEnd(ByteString.copyFrom(new byte[1]))
                                            .build());
            Map<String, Long> revisions = new HashMap<>();
            Map<String, Integer> halves = new HashMap<>();
            Set<Long> seen = new TreeSet<>();
            for (KeyValue pair : all.getKvsList()) {
                String key = pair.getKey().toStringUtf8();
                String name = key.substring(0, key.lastIndexOf('/'));
                assertThat(pair.getValue()).as("value of %s", key).isEqualTo(VALUE);
                halves.merge(name, 1, Integer::sum);
                Long other = revisions.put(name, pair.getModRevision());
                assertThat(other == null || other == pair.getModRevision())
                        .as("both puts of %s at one revision", name)
                        .isTrue();
                seen.add(pair.getModRevision());
            }
            assertThat(halves.values()).as("after kill %d", kill).allMatch(n -> n == 2);
            assertThat(revisions).as("after kill %d", kill).containsAllEntriesOf(acknowledged);
            long last = all.getHeader().getRevision();
            assertThat(seen).as("revisions after kill %d", kill).hasSize((int) last - 1);
            assertThat(revisions).hasSameSizeAs(seen);
        } finally {
            channel.shutdownNow();
        }
    }

    private static ManagedChannel channel(ServerProcess server) {
        return NettyChannelBuilder.forTarget("dns:///" + server.endpoint()).usePlaintext().build();
    }

    private static void join(Thread thread) {
        try {
            thread.join();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new AssertionError(e);
        }
    }
}
