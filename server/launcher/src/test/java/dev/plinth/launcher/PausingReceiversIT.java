package dev.plinth.launcher;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.SnapshotRequest;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.api.mvccpb.Event;
import dev.plinth.api.mvccpb.KeyValue;
import dev.plinth.client.engine.TlsFiles;
import dev.plinth.server.harness.ClusterNode;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.harness.PausingRelay;
import dev.plinth.server.testing.TestAuthority;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.client.ClientSettings;
import dev.plinth.tools.client.EtcdClient;
import dev.plinth.walio.peers.Sizes;
import io.grpc.Deadline;
import io.grpc.StatusException;
import io.grpc.TlsChannelCredentials;
import io.grpc.stub.BlockingClientCall;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Sends random values of all sizes through a cluster in which each connection has TLS and a {@link
 * PausingRelay}. Compares every byte of the responses, the events, the replicated entries and both
 * kinds of snapshot. TLS does not notice a sender that reorders or overwrites bytes before it
 * encrypts them, and such faults show only while a socket is full.
 *
 * <p>The seed determines the requests and the pauses, but not how the threads interleave.
 */
class PausingReceiversIT {
    private static final long SEED = Long.getLong("plinth.seed", 1);
    private static final int WRITERS = 12;
    private static final int KEYS_PER_WRITER = 3;
    private static final int PUTS_PER_PHASE = Sizes.of(15, 100);
    private static final long CALL_MINUTES = 3;
    private static final int TLS_RECORD_BYTES = 16 << 10;
    private static final ByteString ZERO = ByteString.copyFrom(new byte[1]);

    /**
     * The total size of the values that only make the snapshot long. A member can queue several
     * megabytes of a snapshot before the handshake ends, and its socket takes as many more. Only
     * the rest can be written while TLS holds earlier bytes, so it must fill the socket many times.
     */
    private static final int PADDING_MEBIBYTES = 32;

    /** Sorts after the writers' keys. */
    private static final String PADDING_PREFIX = "padding/";

    private static final Pattern BROKEN_CONNECTION =
            Pattern.compile("lost TCP streaming|malformed request|failed to save");

    @TempDir Path dir;

    private final Random seeds = new Random(SEED);
    private final List<AutoCloseable> parts = new ArrayList<>();
    private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();

    /** The pair that each revision must contain. */
    private final Map<Long, KeyValue> history = new ConcurrentSkipListMap<>();

    /** The port of the relay through which clients reach each member. */
    private final Map<ClusterNode, Integer> clientPorts = new HashMap<>();

    private TestAuthority authority;
    private TestAuthority.Identity identity;

    @BeforeEach
    void issueCertificates() throws Exception {
        authority = new TestAuthority(dir, "all");
        identity = authority.issue("all", "member", "127.0.0.1");
    }

    @AfterEach
    void stop() throws Exception {
        threads.shutdownNow();
        for (AutoCloseable part : parts) {
            part.close();
        }
    }

    @Test
    void everyByteArrivesAsItWasSent() throws Exception {
        List<ClusterNode> all = List.of(node("a"), node("b"), node("late"));
        List<ClusterNode> first = all.subList(0, 2);
        ClusterNode late = all.getLast();
        for (ClusterNode node : first) {
            start(node, all);
        }
        first.forEach(node -> node.process().awaitReady());
        List<PutRequest> padding = putPadding(first.getFirst());
        List<Writer> writers = new ArrayList<>();
        for (int i = 0; i < WRITERS; i++) {
            writers.add(new Writer(i));
        }
        List<Future<List<Event>>> watchers = new ArrayList<>();
        for (ClusterNode node : first) {
            watchers.add(threads.submit(() -> watchAllRevisions(node)));
        }

        forEach(writers, writer -> writer.putAndRead(first));
        start(late, all);
        late.process().awaitStartLine("peer became active");
        readUntilReady(late, writers, first);
        late.process().awaitLine("applied snapshot");
        // This watcher reads first what the snapshot has brought, and then what entries bring.
        watchers.add(threads.submit(() -> watchAllRevisions(late)));
        forEach(writers, writer -> writer.putAndRead(all));

        for (Future<List<Event>> watcher : watchers) {
            assertMatchesHistory(watcher.get(CALL_MINUTES, TimeUnit.MINUTES));
        }
        assertHasPadding(late, padding);
        assertSnapshotIsWhole(late);
        assertCtlReads(writers, late);
        all.forEach(PausingReceiversIT::assertNoConnectionBroke);
    }

    /** Members repeat what a broken connection has lost, so the data alone would not show it. */
    private static void assertNoConnectionBroke(ClusterNode node) {
        assertThat(node.process().log().stream().filter(BROKEN_CONNECTION.asPredicate()))
                .as("broken connections of %s, with seed %d", node, SEED)
                .isEmpty();
    }

    private List<PutRequest> putPadding(ClusterNode node) {
        Random random = new Random(seeds.nextLong());
        byte[] value = new byte[1 << 20];
        List<PutRequest> puts = new ArrayList<>();
        for (int i = 0; i < PADDING_MEBIBYTES; i++) {
            random.nextBytes(value);
            PutRequest put =
                    PutRequest.newBuilder()
                            .setKey(ByteString.copyFromUtf8(PADDING_PREFIX + i))
                            .setValue(ByteString.copyFrom(value))
                            .build();
            var _ = node.keys().withDeadline(deadline()).withWaitForReady().put(put);
            puts.add(put);
        }
        return puts;
    }

    private static void assertHasPadding(ClusterNode node, List<PutRequest> puts) {
        for (PutRequest put : puts) {
            RangeRequest get = RangeRequest.newBuilder().setKey(put.getKey()).build();
            KeyValue pair = node.keys().withDeadline(deadline()).range(get).getKvs(0);
            assertThat(pair.getValue().equals(put.getValue()))
                    .as("the value of %s, with seed %d", put.getKey().toStringUtf8(), SEED)
                    .isTrue();
        }
    }

    private ClusterNode node(String name) {
        ClusterNode node = ClusterNode.plinth(name, dir).withSecurePeers();
        parts.add(node);
        return node;
    }

    /** Starts a member behind two relays, one for its clients and one for its peers. */
    private void start(ClusterNode node, List<ClusterNode> all) throws IOException {
        int peerPort = LoopbackPorts.free();
        int clientPort = LoopbackPorts.free();
        int relayPort = LoopbackPorts.free();
        parts.add(
                new PausingRelay(URI.create(node.peerUrl()).getPort(), peerPort, seeds.nextLong()));
        parts.add(new PausingRelay(relayPort, clientPort, seeds.nextLong()));
        clientPorts.put(node, relayPort);
        node.callWithTls(
                relayPort,
                TlsChannelCredentials.newBuilder()
                        .trustManager(authority.certificate().toFile())
                        .keyManager(identity.certificate().toFile(), identity.key().toFile())
                        .build());
        List<String> flags = new ArrayList<>();
        flags.add("--listen-peer-urls=https://127.0.0.1:" + peerPort);
        flags.add(
                "--listen-client-urls=http://%s,https://127.0.0.1:%s"
                        .formatted(node.endpoint(), clientPort));
        for (String side : List.of("--", "--peer-")) {
            flags.add(side + "cert-file=" + identity.certificate());
            flags.add(side + "key-file=" + identity.key());
            flags.add(side + "trusted-ca-file=" + authority.certificate());
        }
        // Heartbeats wait behind the large values, and the late member must need a snapshot.
        flags.add("--election-timeout=5000");
        flags.add("--snapshot-catchup-bytes=" + (2 << 20));
        // Even on a busy machine, silence must not end a connection.
        flags.add("--raft-read-timeout=2m");
        flags.add("--raft-write-timeout=2m");
        // A member reports a malformed request of a peer only at this level.
        flags.add("--log-level=debug");
        // Unpaced, a snapshot fills its socket too.
        flags.add("--snapshot-send-rate=0");
        node.start(ClusterNode.cluster(all), "new", flags);
    }

    /** Runs the work for all writers at once. */
    private void forEach(List<Writer> writers, Consumer<Writer> work) throws Exception {
        List<Future<?>> running = new ArrayList<>();
        for (Writer writer : writers) {
            running.add(threads.submit(() -> work.accept(writer)));
        }
        for (Future<?> each : running) {
            var _ = each.get();
        }
    }

    /**
     * Keeps the event loops busy while a member gets its snapshot. The thread that sends it then
     * gets ahead of its loop, which finds several pieces to write at once.
     */
    private void readUntilReady(ClusterNode node, List<Writer> writers, List<ClusterNode> members)
            throws Exception {
        Future<?> ready = threads.submit(() -> node.process().awaitReady());
        forEach(
                writers,
                writer -> {
                    while (!ready.isDone()) {
                        writer.read(members);
                        // If each attempt to send the snapshot breaks, the member is never ready.
                        assertNoConnectionBroke(node);
                    }
                });
        var _ = ready.get();
    }

    /** A client with keys of its own, so that it knows what each response must contain. */
    private final class Writer {
        private final Random random = new Random(seeds.nextLong());
        private final Map<String, KeyValue> pairs = new TreeMap<>();
        private final String prefix;

        Writer(int number) {
            prefix = number + "/";
        }

        void putAndRead(List<ClusterNode> members) {
            for (int i = 0; i < PUTS_PER_PHASE; i++) {
                put(keysOfAny(members), prefix + random.nextInt(KEYS_PER_WRITER));
                read(members);
            }
        }

        void read(List<ClusterNode> members) {
            assertEqual(keysOfAny(members).range(ownKeys()).getKvsList(), pairs.values());
        }

        RangeRequest ownKeys() {
            return RangeRequest.newBuilder()
                    .setKey(ByteString.copyFromUtf8(prefix))
                    .setRangeEnd(ByteString.copyFromUtf8(prefix + "~"))
                    .build();
        }

        private KVGrpc.KVBlockingStub keysOfAny(List<ClusterNode> members) {
            return members.get(random.nextInt(members.size()))
                    .keys()
                    .withDeadline(deadline())
                    .withWaitForReady();
        }

        private void put(KVGrpc.KVBlockingStub keys, String key) {
            PutRequest put =
                    PutRequest.newBuilder()
                            .setKey(ByteString.copyFromUtf8(key))
                            .setValue(nextValue())
                            .setPrevKv(random.nextBoolean())
                            .build();
            var response = keys.put(put);
            KeyValue before = pairs.getOrDefault(key, KeyValue.getDefaultInstance());
            if (put.getPrevKv()) {
                assertEqual(List.of(response.getPrevKv()), List.of(before));
            }
            long revision = response.getHeader().getRevision();
            KeyValue pair =
                    KeyValue.newBuilder()
                            .setKey(put.getKey())
                            .setValue(put.getValue())
                            .setVersion(before.getVersion() + 1)
                            .setCreateRevision(
                                    before.getVersion() == 0
                                            ? revision
                                            : before.getCreateRevision())
                            .setModRevision(revision)
                            .build();
            pairs.put(key, pair);
            history.put(revision, pair);
        }

        /** Short messages follow long ones, because that is when they could overtake. */
        private ByteString nextValue() {
            int bytes =
                    switch (random.nextInt(6)) {
                        case 0 -> random.nextInt(500_000);
                        case 1 -> TLS_RECORD_BYTES - 200 + random.nextInt(400);
                        case 2 -> random.nextInt(8000);
                        default -> random.nextInt(200);
                    };
            byte[] value = new byte[bytes];
            random.nextBytes(value);
            return ByteString.copyFrom(value);
        }
    }

    private static Deadline deadline() {
        return Deadline.after(CALL_MINUTES, TimeUnit.MINUTES);
    }

    private static List<Event> watchAllRevisions(ClusterNode node)
            throws StatusException, InterruptedException {
        BlockingClientCall<WatchRequest, WatchResponse> stream =
                WatchGrpc.newBlockingV2Stub(node.channel())
                        .withWaitForReady()
                        .withMaxInboundMessageSize(Integer.MAX_VALUE)
                        .watch();
        WatchCreateRequest.Builder writersKeys =
                WatchCreateRequest.newBuilder()
                        .setKey(ZERO)
                        .setRangeEnd(ByteString.copyFromUtf8(PADDING_PREFIX))
                        .setStartRevision(1)
                        .setPrevKv(true);
        var _ = stream.write(WatchRequest.newBuilder().setCreateRequest(writersKeys).build());
        List<Event> events = new ArrayList<>();
        while (events.size() < 2 * WRITERS * PUTS_PER_PHASE) {
            events.addAll(stream.read().getEventsList());
        }
        stream.cancel("all events have arrived", null);
        return events;
    }

    private void assertMatchesHistory(List<Event> events) {
        assertEqual(events.stream().map(Event::getKv).toList(), history.values());
        Map<ByteString, KeyValue> latest = new HashMap<>();
        for (Event event : events) {
            KeyValue before =
                    latest.getOrDefault(event.getKv().getKey(), KeyValue.getDefaultInstance());
            assertEqual(List.of(event.getPrevKv()), List.of(before));
            latest.put(event.getKv().getKey(), event.getKv());
        }
    }

    /** The member computes the checksum before it sends, and appends it as the last message. */
    private static void assertSnapshotIsWhole(ClusterNode node) throws Exception {
        List<ByteString> pieces = new ArrayList<>();
        MaintenanceGrpc.newBlockingStub(node.channel())
                .withDeadline(deadline())
                .snapshot(SnapshotRequest.getDefaultInstance())
                .forEachRemaining(piece -> pieces.add(piece.getBlob()));
        ByteString checksum = pieces.removeLast();
        MessageDigest digest = MessageDigest.getInstance("SHA-256");
        pieces.forEach(piece -> digest.update(piece.asReadOnlyByteBuffer()));
        assertThat(ByteString.copyFrom(pieces).size()).isGreaterThan(1 << 20);
        assertThat(digest.digest()).isEqualTo(checksum.toByteArray());
    }

    /** Reads with the client of {@code plinth ctl}, which has its own HTTP/2 and TLS. */
    private void assertCtlReads(List<Writer> writers, ClusterNode node) throws CallFailure {
        long nanos = TimeUnit.MINUTES.toNanos(CALL_MINUTES);
        ClientSettings settings =
                new ClientSettings(
                        List.of("https://127.0.0.1:" + clientPorts.get(node)),
                        nanos,
                        nanos,
                        nanos,
                        /* probesIdle= */ false,
                        /* maxRequestBytes= */ 0,
                        /* maxReceiveBytes= */ 0,
                        new TlsFiles(
                                authority.certificate(),
                                identity.certificate(),
                                identity.key(),
                                /* serverName= */ null,
                                /* skipsVerification= */ false),
                        /* user= */ "",
                        /* password= */ "",
                        /* token= */ "");
        try (EtcdClient ctl = EtcdClient.connectForFewCalls(settings)) {
            for (Writer writer : writers) {
                var response = ctl.call(KVGrpc.getRangeMethod(), writer.ownKeys(), deadline());
                assertEqual(response.getKvsList(), writer.pairs.values());
            }
        }
    }

    /** A failure names the pair, and does not print its value. */
    private static void assertEqual(List<KeyValue> received, Collection<KeyValue> expected) {
        assertThat(received.size()).as("pairs, with seed %d", SEED).isEqualTo(expected.size());
        int index = 0;
        for (KeyValue pair : expected) {
            assertThat(received.get(index++).equals(pair))
                    .as("the pair of revision %d, with seed %d", pair.getModRevision(), SEED)
                    .isTrue();
        }
    }
}
