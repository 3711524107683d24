package dev.plinth.server.process.hostile;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.util.concurrent.ListenableFuture;
import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.etcdserverpb.TxnResponse;
import dev.plinth.server.harness.ServerProcess;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Nobody waits while the member checks somebody else's transaction. */
class HeavyTransactionIT {
    private static final int PUTS = 1_600_000;

    /** More than the encoded transaction has. */
    private static final String REQUEST_MAX = "--max-request-bytes=16777216";

    private static final int LEVELS = 40;

    /** Generous. A member that compares the keys on each level needs much longer. */
    private static final int RESPONSE_SECONDS_MAX = 10;

    @TempDir Path dir;

    @Test
    void manyPutsBelowManyLevelsDelayNobody() {
        // With one processor, all connections share a thread.
        Map<String, String> oneProcessor =
                Map.of("PLINTH_JAVA_OPTS", "-XX:ActiveProcessorCount=1 -Xmx1g");
        try (ServerProcess server =
                ServerProcess.plinthIn(oneProcessor, dir.resolve("data"), REQUEST_MAX)) {
            ManagedChannel heavy = connect(server);
            ManagedChannel other = connect(server);
            try {
                KVGrpc.KVBlockingStub keys = KVGrpc.newBlockingStub(other);
                PutRequest small = put(0);
                var _ = keys.put(small);
                ListenableFuture<TxnResponse> response =
                        KVGrpc.newFutureStub(heavy).txn(nestedPuts());
                do {
                    var _ =
                            keys.withDeadlineAfter(RESPONSE_SECONDS_MAX, TimeUnit.SECONDS)
                                    .put(small);
                } while (!response.isDone());
                assertThatThrownBy(response::get)
                        .hasMessageContaining("too many operations in txn request");
            } finally {
                heavy.shutdownNow();
                other.shutdownNow();
            }
        }
    }

    private static ManagedChannel connect(ServerProcess server) {
        return NettyChannelBuilder.forTarget(server.endpoint()).usePlaintext().build();
    }

    private static TxnRequest nestedPuts() {
        TxnRequest.Builder puts = TxnRequest.newBuilder();
        for (int i = 0; i < PUTS; i++) {
            puts.addSuccess(RequestOp.newBuilder().setRequestPut(put(i)));
        }
        TxnRequest nested = puts.build();
        for (int level = 0; level < LEVELS; level++) {
            nested =
                    TxnRequest.newBuilder()
                            .addSuccess(RequestOp.newBuilder().setRequestTxn(nested))
                            .build();
        }
        return nested;
    }

    private static PutRequest put(int number) {
        byte[] key = {(byte) (number >>> 16), (byte) (number >>> 8), (byte) number};
        return PutRequest.newBuilder().setKey(ByteString.copyFrom(key)).build();
    }
}
