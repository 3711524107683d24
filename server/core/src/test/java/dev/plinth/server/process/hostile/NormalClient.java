package dev.plinth.server.process.hostile;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.server.harness.ServerProcess;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import java.util.Arrays;
import java.util.concurrent.TimeUnit;

/** A normal client that measures the latency of its puts. */
final class NormalClient implements AutoCloseable {
    private static final int PUTS_MIN = 20;

    private static final int PUT_SECONDS_MAX = 30;
    private static final PutRequest PUT =
            PutRequest.newBuilder()
                    .setKey(ByteString.copyFromUtf8("other"))
                    .setValue(ByteString.copyFromUtf8("value"))
                    .build();

    private final ManagedChannel channel;

    NormalClient(ServerProcess server) {
        channel = NettyChannelBuilder.forTarget(server.endpoint()).usePlaintext().build();
    }

    /**
     * Puts keys one after the other for this long, but at least {@value #PUTS_MIN} times.
     *
     * @return the 99th percentile of the latency in microseconds
     * @throws io.grpc.StatusRuntimeException if a put was refused or took half a minute
     */
    long putMicros(long millis) {
        long begin = System.nanoTime();
        long[] nanos = new long[1024];
        int count = 0;
        long now = begin;
        while (count < PUTS_MIN || now - begin < TimeUnit.MILLISECONDS.toNanos(millis)) {
            if (count == nanos.length) {
                nanos = Arrays.copyOf(nanos, 2 * count);
            }
            var _ =
                    KVGrpc.newBlockingStub(channel)
                            .withDeadlineAfter(PUT_SECONDS_MAX, TimeUnit.SECONDS)
                            .put(PUT);
            long done = System.nanoTime();
            nanos[count++] = done - now;
            now = done;
        }
        Arrays.sort(nanos, 0, count);
        return TimeUnit.NANOSECONDS.toMicros(nanos[count - 1 - count / 100]);
    }

    @Override
    public void close() {
        channel.shutdownNow();
    }
}
