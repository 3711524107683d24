package dev.plinth.server.clients.api;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.api.etcdserverpb.LeaseKeepAliveRequest;
import dev.plinth.api.etcdserverpb.LeaseKeepAliveResponse;
import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.SnapshotRequest;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.mvcc.WriteView;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Streams on the client port, over gRPC and HTTP. */
final class ClientPortStreamsTest extends OpenClientPort {
    @Test
    void everyWatcherOfAStreamGetsSeparateMessages() throws Exception {
        int watchers = 300;
        ByteString key = ByteString.copyFromUtf8("watched");
        byte[] value = new byte[1000];
        WatchResponses responses = new WatchResponses();
        StreamObserver<WatchRequest> requests = WatchGrpc.newStub(channel).watch(responses);
        for (int i = 0; i < watchers; i++) {
            requests.onNext(
                    WatchRequest.newBuilder()
                            .setCreateRequest(WatchCreateRequest.newBuilder().setKey(key))
                            .build());
        }
        for (int i = 0; i < watchers; i++) {
            assertThat(responses.next().getCreated()).isTrue();
        }
        for (int put = 0; put < 3; put++) {
            value[0] = (byte) put;
            around.backend.beginEntry(around.backend.consistentIndex() + 1, 1);
            try (WriteView txn = around.store.write()) {
                txn.put(key.toByteArray(), value.clone(), 0);
                txn.end();
            } finally {
                around.backend.endEntry();
            }
            Set<Long> told = new HashSet<>();
            for (int i = 0; i < watchers; i++) {
                WatchResponse response = responses.next();
                assertThat(response.getEventsCount()).isEqualTo(1);
                assertThat(response.getEvents(0).getKv().getValue().toByteArray()).isEqualTo(value);
                assertThat(response.getHeader().getRevision()).isEqualTo(put + 2);
                told.add(response.getWatchId());
            }
            assertThat(told).hasSize(watchers);
        }
        requests.onCompleted();
    }

    /**
     * A client of etcd moves a watch to another member after this error, but not if it is canceled.
     */
    @Test
    void watchOfAStoppedServerEndsAsUnavailable() throws Exception {
        WatchResponses responses = new WatchResponses();
        StreamObserver<WatchRequest> requests = WatchGrpc.newStub(channel).watch(responses);
        requests.onNext(
                WatchRequest.newBuilder()
                        .setCreateRequest(
                                WatchCreateRequest.newBuilder()
                                        .setKey(ByteString.copyFromUtf8("k")))
                        .build());
        assertThat(responses.next().getCreated()).isTrue();
        listener.stopAccepting();
        listener.closeAfter(0);
        assertThat(responses.end.get())
                .extracting(Status::getCode)
                .isEqualTo(Status.Code.UNAVAILABLE);
    }

    /** A client may send all its requests before it reads the first response. */
    @Test
    void responsesWaitForASlowReader() throws Exception {
        LateReader<WatchRequest, WatchResponse> watches =
                new LateReader<>(channel, WatchGrpc.getWatchMethod());
        LateReader<LeaseKeepAliveRequest, LeaseKeepAliveResponse> renewals =
                new LateReader<>(channel, LeaseGrpc.getLeaseKeepAliveMethod());
        for (int i = 0; i < LateReader.REQUESTS; i++) {
            watches.call.sendMessage(
                    WatchRequest.newBuilder()
                            .setCreateRequest(WatchCreateRequest.newBuilder().setStartRevision(-1))
                            .build());
            renewals.call.sendMessage(LeaseKeepAliveRequest.newBuilder().setID(i).build());
        }
        assertThat(watches.answers()).hasSize(LateReader.REQUESTS);
        assertThat(renewals.answers())
                .extracting(LeaseKeepAliveResponse::getID)
                .isEqualTo(LongStream.range(0, LateReader.REQUESTS).boxed().toList());
    }

    @Test
    void everyRequestInOneBodyIsAnswered() throws Exception {
        String refused = "{\"create_request\":{\"key\":\"aw==\",\"start_revision\":\"-1\"}}\n";
        HttpRequest request =
                HttpRequest.newBuilder(uri("/v3/watch"))
                        .POST(
                                HttpRequest.BodyPublishers.ofString(
                                        refused.repeat(LateReader.REQUESTS)))
                        .build();
        // A watch continues after its last request, so the response never ends.
        try (Stream<String> lines =
                http.send(request, HttpResponse.BodyHandlers.ofLines()).body()) {
            assertThat(lines.limit(LateReader.REQUESTS)).hasSize(LateReader.REQUESTS);
        }
    }

    private static final class WatchResponses implements StreamObserver<WatchResponse> {
        final CompletableFuture<Status> end = new CompletableFuture<>();
        private final BlockingQueue<WatchResponse> received = new LinkedBlockingQueue<>();

        WatchResponse next() throws InterruptedException {
            return Objects.requireNonNull(received.poll(10, TimeUnit.SECONDS), "no response");
        }

        @Override
        public void onNext(WatchResponse response) {
            received.add(response);
        }

        @Override
        public void onError(Throwable reason) {
            end.complete(Status.fromThrowable(reason));
        }

        @Override
        public void onCompleted() {
            end.complete(Status.OK);
        }
    }

    private static final class LateReader<Q, R> extends ClientCall.Listener<R> {
        static final int REQUESTS = 2000;

        final ClientCall<Q, R> call;
        private final BlockingQueue<R> received = new LinkedBlockingQueue<>();

        LateReader(ManagedChannel channel, MethodDescriptor<Q, R> method) {
            call = channel.newCall(method, CallOptions.DEFAULT);
            call.start(this, new Metadata());
        }

        @Override
        public void onMessage(R message) {
            received.add(message);
        }

        List<R> answers() throws InterruptedException {
            List<R> all = new ArrayList<>();
            call.request(REQUESTS);
            while (all.size() < REQUESTS) {
                all.add(Objects.requireNonNull(received.poll(10, TimeUnit.SECONDS), "no answer"));
            }
            call.cancel("all is read", null);
            return all;
        }
    }

    @Test
    void snapshotComesInPiecesOf32KiB() {
        around.put(new byte[] {'k'}, 100_000);
        around.backend.forceCommit();
        List<Integer> sizes = new ArrayList<>();
        MaintenanceGrpc.newBlockingStub(channel)
                .snapshot(SnapshotRequest.getDefaultInstance())
                .forEachRemaining(piece -> sizes.add(piece.getBlob().size()));
        assertThat(sizes).startsWith(32 << 10, 32 << 10).allMatch(size -> size <= 32 << 10);
    }
}
