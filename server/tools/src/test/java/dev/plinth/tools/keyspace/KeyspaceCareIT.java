package dev.plinth.tools.keyspace;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.PutResponse;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.server.harness.ClusterNode;
import dev.plinth.server.harness.Http;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.harness.ServerProcess;
import dev.plinth.tools.diagnostics.Ctl;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.BlockingClientCall;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Backup, audit log, autopilot and repair for two keyspaces on three real members. */
@Timeout(600)
class KeyspaceCareIT {
    private static final ByteString KEY = ByteString.copyFromUtf8("tick");
    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

    @TempDir private Path dir = Path.of("");

    private final List<ClusterNode> members = new ArrayList<>();
    private final Map<String, Integer> ports = new HashMap<>();

    @AfterEach
    void stop() {
        members.forEach(ClusterNode::close);
    }

    private String url() {
        return "file://" + dir.resolve("backups");
    }

    private void found() {
        members.add(ClusterNode.plinth("a", dir));
        members.add(members.getLast().neighbour("b", dir));
        members.add(members.getLast().neighbour("c", dir));
        for (ClusterNode each : members) {
            List<String> flags =
                    new ArrayList<>(
                            List.of(
                                    "--backup-url=" + url(),
                                    "--audit-log=" + dir.resolve(each.name() + ".audit"),
                                    "--autopilot",
                                    "--autopilot-interval=200ms",
                                    "--scrub-interval=10s"));
            if (each.name().equals("c")) {
                flags.add("--wal-dir=" + dir.resolve("c-wal"));
            }
            each.start(ClusterNode.cluster(members), "new", flags);
        }
        members.forEach(each -> each.process().awaitReady());
    }

    private static Ctl ctl(String endpoints, String words) {
        return Ctl.run(
                List.of("--endpoints=" + endpoints, "--command-timeout=60s", "--dial-timeout=60s"),
                words.split(" ", -1));
    }

    private Ctl operator(String words) {
        return ctl(String.join(",", members.stream().map(ClusterNode::endpoint).toList()), words);
    }

    private Ctl tenant(String keyspace, String words) {
        return ctl("127.0.0.1:" + ports.get(keyspace), words);
    }

    private static String ok(Ctl result) {
        assertThat(result.code()).as(result.out() + result.err()).isZero();
        return result.out();
    }

    private static void await(BooleanSupplier condition) {
        while (!condition.getAsBoolean()) {
            assertThat(Thread.currentThread().isInterrupted()).as("out of time").isFalse();
            LockSupport.parkNanos(POLL_NANOS);
        }
    }

    private void create(String name) {
        ports.put(name, LoopbackPorts.free());
        ok(operator("keyspace create " + name + " --quota 8MiB --port " + ports.get(name)));
    }

    private Ctl restore(Instant time) {
        return operator(
                "keyspace restore shop --confirm shop --from " + url() + " --to-time " + time);
    }

    private String price() {
        await(() -> tenant("shop", "get price").code() == 0);
        return ok(tenant("shop", "get price --print-value-only")).strip();
    }

    @Test
    void eachKeyspaceIsLookedAfter() throws Exception {
        found();
        create("shop");
        create("other");
        Instant early = restoreBesideAWriterAndAWatcher();
        showsWhatEachHas();
        nameOfADeletedKeyspaceBringsNoData(early);
        autopilotEndsNoSpace();
        scrubReplacesADamagedReplica();
        repairOfAMemberRefillsItsKeyspaces(members.get(1), dir.resolve("b/member/wal"));
        repairOfAMemberRefillsItsKeyspaces(members.get(2), dir.resolve("c-wal"));
    }

    private Instant restoreBesideAWriterAndAWatcher() throws Exception {
        ManagedChannel channel =
                NettyChannelBuilder.forTarget("127.0.0.1:" + ports.get("other"))
                        .usePlaintext()
                        .build();
        try {
            BlockingClientCall<WatchRequest, WatchResponse> watch =
                    WatchGrpc.newBlockingV2Stub(channel).watch();
            watch.write(
                    WatchRequest.newBuilder()
                            .setCreateRequest(WatchCreateRequest.newBuilder().setKey(KEY))
                            .build());
            assertThat(watch.read().getCreated()).isTrue();
            AtomicBoolean isOver = new AtomicBoolean();
            CompletableFuture<Long> writer =
                    CompletableFuture.supplyAsync(
                            () -> write(channel, isOver), Thread::startVirtualThread);
            Instant early;
            try {
                early = restoreTwice();
            } finally {
                isOver.set(true);
            }
            long last = writer.get();
            for (long revision = 1; revision < last; ) {
                WatchResponse response = watch.read();
                assertThat(response.getCanceled()).isFalse();
                for (var event : response.getEventsList()) {
                    assertThat(event.getKv().getModRevision()).isEqualTo(++revision);
                }
            }
            assertThat(ok(operator("backup now --full --keyspace other")))
                    .contains("revision " + last + " ");
            return early;
        } finally {
            channel.shutdownNow();
        }
    }

    /** Returns the last revision. No put may fail. */
    private static long write(ManagedChannel channel, AtomicBoolean isOver) {
        long revision = 1;
        while (!isOver.get()) {
            PutResponse put =
                    KVGrpc.newBlockingStub(channel)
                            .put(PutRequest.newBuilder().setKey(KEY).build());
            assertThat(put.getHeader().getRevision()).isEqualTo(++revision);
            LockSupport.parkNanos(POLL_NANOS);
        }
        return revision;
    }

    private Instant restoreTwice() {
        ok(tenant("shop", "put price 12"));
        await(() -> operator("backup status --keyspace shop").code() == 0);
        Instant early = Instant.now();
        ok(operator("backup now --keyspace shop"));
        ok(tenant("shop", "put price 13"));
        ok(operator("backup now --keyspace shop"));
        // The backup of an idle keyspace ends before this.
        Instant late = Instant.now();

        ok(restore(early));
        assertThat(price()).isEqualTo("12");
        await(() -> operator("backup status --keyspace shop").code() == 0);
        ok(restore(late));
        assertThat(price()).isEqualTo("13");
        return early;
    }

    private void showsWhatEachHas() throws IOException {
        assertThat(ok(operator("du --keyspace shop"))).contains("price").doesNotContain("tick");
        assertThat(ok(tenant("other", "du"))).contains("tick").doesNotContain("price");
        ok(operator("top --keyspace other --count 1 --interval 200ms"));
        assertThat(tenant("other", "doctor").out())
                .contains("last full copy")
                .doesNotContain("no connection");
        assertThat(Http.get("127.0.0.1:" + ports.get("other"), "/metrics"))
                .contains("plinth_backup_lag_seconds", "plinth_autopilot_paused 0");
        assertThat(ok(operator("backup now"))).contains("revision 1 ");
        assertThat(Http.get(members.getFirst().endpoint(), "/metrics"))
                .contains("plinth_keyspace_backup_failing 0");
        List<String> lines = new ArrayList<>();
        for (ClusterNode each : members) {
            lines.addAll(Files.readAllLines(dir.resolve(each.name() + ".audit")));
        }
        assertThat(lines)
                .filteredOn(line -> line.contains("\"key\":\"price\""))
                .hasSize(2)
                .allMatch(line -> line.contains("\"keyspace\":\"shop\""));
    }

    private void nameOfADeletedKeyspaceBringsNoData(Instant early) {
        ok(operator("keyspace delete shop --confirm shop"));
        create("shop");
        ok(operator("backup now --full --keyspace shop"));
        assertThat(restore(early).err()).contains("the backup does not have");
        assertThat(price()).isEmpty();
    }

    private void autopilotEndsNoSpace() {
        assertThat(ok(operator("autopilot pause --keyspace shop"))).contains("is paused");
        assertThat(ok(operator("autopilot status --keyspace other")))
                .isEqualTo("Autopilot is not paused.\na: active\nb: active\nc: active\n");
        await(() ->
                tenant("shop", "put large " + "x".repeat(1 << 20))
                        .err()
                        .contains("space exceeded"));
        ok(tenant("shop", "del large"));
        String status = ok(tenant("shop", "get price -w json"));
        ok(
                tenant(
                        "shop",
                        "compaction " + status.replaceFirst("(?s).*\"revision\":(\\d+).*", "$1")));
        await(() ->
                ok(operator("autopilot status --keyspace shop"))
                        .contains("holds back defragment: it is paused"));
        ok(operator("autopilot resume --keyspace shop"));
        await(() -> tenant("shop", "put price 14").code() == 0);
    }

    private void scrubReplacesADamagedReplica() throws IOException {
        String value = "this-value-rots-on-one-disk";
        ok(tenant("other", "put rotting " + value));
        // A page that changed before its checkpoint would get a checksum that fits.
        ok(tenant("other", "defrag"));
        Path database;
        try (Stream<Path> folders = Files.list(dir.resolve("a/keyspaces"))) {
            database =
                    folders.filter(each -> each.getFileName().toString().startsWith("other."))
                            .findAny()
                            .orElseThrow()
                            .resolve("member/snap/db");
        }
        ServerProcess damaged = members.getFirst().process();
        await(() -> {
            spoil(database, value);
            return damaged.log().stream().anyMatch(line -> line.contains("found damaged files"));
        });
        damaged.awaitLine("replacing this member's replica");
        await(() -> operator("keyspace status other").code() == 0);
    }

    /** Changes one byte wherever the file has the text. */
    private static void spoil(Path file, String text) {
        try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
            String content = Files.readString(file, ISO_8859_1);
            for (int at = content.indexOf(text); at >= 0; at = content.indexOf(text, at + 1)) {
                var _ = channel.write(ByteBuffer.wrap(new byte[1]), at);
            }
        } catch (NoSuchFileException _) {
            // It has just been set aside.
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void repairOfAMemberRefillsItsKeyspaces(ClusterNode member, Path logs)
            throws IOException {
        var _ = member.process().stop();
        try (Stream<Path> files = Files.list(logs)) {
            spoil(
                    files.filter(each -> each.toString().endsWith(".wal")).findAny().orElseThrow(),
                    member.peerUrl());
        }
        member.startAgain().process().awaitStartLine("the repaired member has its vote again");
        await(() -> operator("keyspace status other").code() == 0);
        await(() -> operator("keyspace status shop").code() == 0);
        assertThat(price()).isEqualTo("14");
    }
}
