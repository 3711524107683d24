package dev.plinth.proxy;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.util.concurrent.ListenableFuture;
import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.etcdserverpb.SnapshotRequest;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.tools.replay.TestServer;
import dev.plinth.walio.peers.Launcher;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.BlockingClientCall;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A proxy with a small heap in front of a member with a large one. */
class ProxyMemoryIT {
    private static final ByteString FROM = ByteString.copyFromUtf8("/k/");
    private static final ByteString TO = ByteString.copyFromUtf8("/k0");
    private static final ByteString OTHER = ByteString.copyFromUtf8("other");

    @TempDir private Path folder = Path.of("");

    private static String address() {
        return "127.0.0.1:" + LoopbackPorts.free();
    }

    private TestServer start(String heap, String... words) throws IOException {
        List<String> command =
                new ArrayList<>(
                        List.of(
                                "env",
                                "PLINTH_JAVA_OPTS=-Xmx" + heap,
                                Launcher.program().toString(),
                                "server"));
        command.addAll(List.of(words));
        return TestServer.start(command, folder);
    }

    private interface Clients {
        void run(ManagedChannel channel, KVGrpc.KVBlockingStub kv) throws Exception;
    }

    /** Runs clients of the proxy when the member has 200 values of 500 KB. */
    private void withProxy(Clients clients) throws Exception {
        String client = address();
        String peer = "http://" + address();
        String front = address();
        ManagedChannel channel = NettyChannelBuilder.forTarget(front).usePlaintext().build();
        try (TestServer member =
                        start(
                                "512m",
                                "--data-dir=" + folder.resolve("data"),
                                "--listen-client-urls=http://" + client,
                                "--advertise-client-urls=http://" + client,
                                "--listen-peer-urls=" + peer,
                                "--initial-advertise-peer-urls=" + peer,
                                "--max-request-bytes=524288",
                                "--initial-cluster=default=" + peer);
                TestServer proxy =
                        start(
                                "96m",
                                "grpc-proxy",
                                "start",
                                "--listen-addr=" + front,
                                "--endpoints=" + client,
                                "--data-dir=" + folder.resolve("proxy"))) {
            proxy.awaitOutput(Pattern.compile("started gRPC proxy"));
            member.awaitReady();
            KVGrpc.KVBlockingStub kv =
                    KVGrpc.newBlockingStub(channel).withDeadlineAfter(5, TimeUnit.MINUTES);
            ByteString value = ByteString.copyFrom(new byte[500_000]);
            for (int i = 0; i < 200; i++) {
                ByteString key = FROM.concat(ByteString.copyFromUtf8(String.valueOf(i)));
                var _ = kv.put(PutRequest.newBuilder().setKey(key).setValue(value).build());
            }
            clients.run(channel, kv);
        } finally {
            channel.shutdownNow();
        }
    }

    @Test
    void listsWaitTheirTurnAndAHugeRevisionCancelsOnlyItsWatcher() throws Exception {
        withProxy((channel, kv) -> {
            listAtOnce(channel);

            BlockingClientCall<WatchRequest, WatchResponse> watches =
                    WatchGrpc.newBlockingV2Stub(channel)
                            .withDeadlineAfter(5, TimeUnit.MINUTES)
                            .watch();
            create(watches, WatchCreateRequest.newBuilder().setKey(FROM).setRangeEnd(TO));
            create(watches, WatchCreateRequest.newBuilder().setKey(OTHER));
            DeleteRangeRequest all =
                    DeleteRangeRequest.newBuilder().setKey(FROM).setRangeEnd(TO).build();
            long revision = kv.deleteRange(all).getHeader().getRevision();
            WatchResponse cancellation = watches.read();
            assertThat(cancellation.getWatchId()).isZero();
            assertThat(cancellation.getCancelReason()).contains("the proxy has");
            assertThat(cancellation.getCompactRevision()).isEqualTo(revision + 1);

            var _ = kv.put(PutRequest.newBuilder().setKey(OTHER).build());
            assertThat(watches.read().getEvents(0).getKv().getKey()).isEqualTo(OTHER);
        });
    }

    @Test
    void pausedStreamsGiveWayToOneThatIsRead() throws Exception {
        withProxy((channel, _) -> {
            ManagedChannel paused =
                    NettyChannelBuilder.forTarget(channel.authority())
                            .usePlaintext()
                            .flowControlWindow(65_535)
                            .build();
            try {
                int streams = 30;
                CountDownLatch begun = new CountDownLatch(streams);
                // The proxy's windows have room for fewer than 20 streams.
                CountDownLatch ended = new CountDownLatch(streams - 20);
                List<ClientCall<?, ?>> calls = new ArrayList<>();
                for (int i = 0; i < streams; i++) {
                    var call =
                            paused.newCall(
                                    MaintenanceGrpc.getSnapshotMethod(), CallOptions.DEFAULT);
                    call.start(
                            new ClientCall.Listener<>() {
                                @Override
                                public void onHeaders(Metadata headers) {
                                    begun.countDown();
                                }

                                @Override
                                public void onClose(Status status, Metadata trailers) {
                                    if (!status.isOk()) {
                                        ended.countDown();
                                    }
                                }
                            },
                            new Metadata());
                    call.sendMessage(SnapshotRequest.getDefaultInstance());
                    call.halfClose();
                    calls.add(call);
                }
                assertThat(begun.await(2, TimeUnit.MINUTES)).isTrue();

                var parts =
                        KVGrpc.newBlockingStub(channel)
                                .withDeadlineAfter(2, TimeUnit.MINUTES)
                                .rangeStream(
                                        RangeRequest.newBuilder()
                                                .setKey(FROM)
                                                .setRangeEnd(TO)
                                                .setLimit(20)
                                                .build());
                int keys = 0;
                while (parts.hasNext()) {
                    keys += parts.next().getRangeResponse().getKvsCount();
                }
                assertThat(keys).isEqualTo(20);
                // A call learns of its end only after the messages that have arrived.
                calls.forEach(call -> call.request(4));
                assertThat(ended.await(1, TimeUnit.MINUTES)).isTrue();
            } finally {
                paused.shutdownNow();
            }
        });
    }

    private static void listAtOnce(ManagedChannel channel) throws Exception {
        KVGrpc.KVFutureStub kv =
                KVGrpc.newFutureStub(channel).withDeadlineAfter(5, TimeUnit.MINUTES);
        RangeRequest page =
                RangeRequest.newBuilder().setKey(FROM).setRangeEnd(TO).setLimit(4).build();
        List<ListenableFuture<RangeResponse>> pages =
                Stream.generate(() -> kv.range(page)).limit(60).toList();
        for (ListenableFuture<RangeResponse> response : pages) {
            assertThat(response.get().getKvsCount()).isEqualTo(4);
        }
    }

    private static void create(
            BlockingClientCall<WatchRequest, WatchResponse> watches,
            WatchCreateRequest.Builder watch)
            throws Exception {
        WatchRequest request =
                WatchRequest.newBuilder().setCreateRequest(watch.setPrevKv(true)).build();
        assertThat(watches.write(request)).isTrue();
        assertThat(watches.read().getCreated()).isTrue();
    }
}
