package dev.plinth.server.process.hostile;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.server.harness.ServerProcess;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.netty.NettyChannelBuilder;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A member without flags, with the heap that it gets in a container of 512 MB. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 2, unit = TimeUnit.MINUTES)
class SmallHeapIT {
    private static final ByteString KEY = ByteString.copyFromUtf8("k");

    private ServerProcess plinth;
    private ManagedChannel channel;

    @BeforeAll
    void start(@TempDir Path dir) throws Exception {
        plinth = ServerProcess.plinthIn(Map.of("PLINTH_JAVA_OPTS", "-Xmx128m"), dir);
        channel = NettyChannelBuilder.forTarget(plinth.endpoint()).usePlaintext().build();
    }

    @AfterAll
    void stop() {
        if (channel != null) {
            channel.shutdownNow();
        }
        if (plinth != null) {
            plinth.close();
        }
    }

    private KVGrpc.KVBlockingStub keys() {
        return KVGrpc.newBlockingStub(channel).withDeadlineAfter(30, TimeUnit.SECONDS);
    }

    private void put(ByteString key, int bytes) {
        var _ =
                keys().put(
                                PutRequest.newBuilder()
                                        .setKey(key)
                                        .setValue(ByteString.copyFrom(new byte[bytes]))
                                        .build());
    }

    @Test
    void transactionThatCannotFitIsRefusedByDefault() {
        ByteString from = ByteString.copyFromUtf8("large/");
        for (int i = 0; i < 72; i++) {
            put(from.concat(ByteString.copyFromUtf8("" + i)), 1 << 20);
        }
        RangeRequest.Builder list =
                RangeRequest.newBuilder()
                        .setKey(from)
                        .setRangeEnd(ByteString.copyFromUtf8("large0"));
        TxnRequest txn =
                TxnRequest.newBuilder()
                        .addSuccess(RequestOp.newBuilder().setRequestRange(list))
                        .addSuccess(
                                RequestOp.newBuilder()
                                        .setRequestPut(PutRequest.newBuilder().setKey(KEY)))
                        .build();
        assertThatThrownBy(() -> keys().txn(txn)).hasMessageContaining("memory budget exceeded");
    }

    @Test
    void estimateDoesNotFailOnABranchThatIsNotTaken() {
        RangeRequest.Builder future = RangeRequest.newBuilder().setKey(KEY).setRevision(1L << 40);
        TxnRequest txn =
                TxnRequest.newBuilder()
                        .addFailure(RequestOp.newBuilder().setRequestRange(future))
                        .build();
        assertThat(keys().txn(txn).getSucceeded()).isTrue();
    }

    @Test
    void putPassesElevenHundredWatchStreamsOnItsConnection() throws InterruptedException {
        int streams = 1100;
        CountDownLatch createdAndNotified = new CountDownLatch(2 * streams);
        CountDownLatch created = new CountDownLatch(streams);
        put(KEY, 1);
        for (int i = 0; i < streams; i++) {
            ClientCall<WatchRequest, WatchResponse> call =
                    channel.newCall(WatchGrpc.getWatchMethod(), CallOptions.DEFAULT);
            call.start(
                    new ClientCall.Listener<>() {
                        @Override
                        public void onMessage(WatchResponse response) {
                            created.countDown();
                            createdAndNotified.countDown();
                        }
                    },
                    new Metadata());
            call.request(2);
            call.sendMessage(
                    WatchRequest.newBuilder()
                            .setCreateRequest(WatchCreateRequest.newBuilder().setKey(KEY))
                            .build());
        }
        assertThat(created.await(30, TimeUnit.SECONDS)).as("all streams start").isTrue();
        put(KEY, 1);
        assertThat(createdAndNotified.await(30, TimeUnit.SECONDS)).isTrue();
    }

    @Test
    void connectionThatReachesTheHeapsLimitOfStreamsIsLogged() {
        ManagedChannel crowded =
                NettyChannelBuilder.forTarget(plinth.endpoint()).usePlaintext().build();
        try {
            for (int i = 0; i < 4096; i++) {
                crowded.newCall(WatchGrpc.getWatchMethod(), CallOptions.DEFAULT)
                        .start(new ClientCall.Listener<>() {}, new Metadata());
            }
            plinth.awaitLine("further calls wait; raise the heap");
        } finally {
            crowded.shutdownNow();
        }
    }
}
