package dev.plinth.jmh.server;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.mvcc.usage.PrefixLevels;
import dev.plinth.server.clients.activity.CallObservers;
import dev.plinth.server.clients.activity.EndedCall;
import dev.plinth.server.clients.activity.Origin;
import dev.plinth.server.diagnostics.TrafficRecorder;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.SinkLoggerFinder;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.rpc.EncodableMessage;
import dev.plinth.server.rpc.Headers;
import dev.plinth.walio.io.Clock;
import io.grpc.Status;
import java.util.Arrays;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.openjdk.jmh.annotations.Benchmark;
import org.openjdk.jmh.annotations.BenchmarkMode;
import org.openjdk.jmh.annotations.Fork;
import org.openjdk.jmh.annotations.Measurement;
import org.openjdk.jmh.annotations.Mode;
import org.openjdk.jmh.annotations.OutputTimeUnit;
import org.openjdk.jmh.annotations.Param;
import org.openjdk.jmh.annotations.Scope;
import org.openjdk.jmh.annotations.State;
import org.openjdk.jmh.annotations.Warmup;

/**
 * Measures how much time a member adds to each put, on average, while {@code plinth ctl top} counts
 * its calls. A {@link TrafficRecorder} does the counting, and looks only at a sample of the calls
 * under a high load. The clock is simulated, so it samples as it would at {@link #callsPerSecond}.
 * A new recorder takes over every two seconds.
 */
@State(Scope.Thread)
@BenchmarkMode(Mode.AverageTime)
@OutputTimeUnit(TimeUnit.NANOSECONDS)
@Warmup(iterations = 3, time = 1)
@Measurement(iterations = 5, time = 1)
@Fork(1)
public class TopBenchmark {
    private static final int KEYS = 4096;

    /** The member's load. */
    @Param({"2000", "50000", "300000"})
    public int callsPerSecond;

    private final CallObservers observers =
            new CallObservers(
                    /* userLookup= */ _ -> "",
                    new Log(SinkLoggerFinder.processSink(), /* name= */ ""));
    private final Origin origin = new Origin("10.0.0.1", /* port= */ 1, /* commonName= */ "client");
    private final Call call = new PutCall();
    private final PutRequest[] puts = new PutRequest[KEYS];
    private @Nullable TrafficRecorder recorder;
    private long nowNanos;
    private int callsUntilNewRecorder;

    /** Creates puts of 256 bytes below 64 prefixes. */
    public TopBenchmark() {
        Arrays.setAll(
                puts,
                i ->
                        PutRequest.newBuilder()
                                .setKey(
                                        ByteString.copyFromUtf8(
                                                "/registry/kind-"
                                                        + i % 64
                                                        + "/default/object-"
                                                        + i))
                                .setValue(ByteString.copyFrom(new byte[256]))
                                .build());
    }

    /** Reports a finished put to the observers, as the member's gRPC services do. */
    @Benchmark
    public void put() {
        if (callsUntilNewRecorder == 0) {
            replaceRecorder();
        }
        callsUntilNewRecorder--;
        nowNanos += 1_000_000_000L / callsPerSecond;
        EndedCall.Result result =
                new EndedCall.Result(
                        Status.OK, /* revision= */ nowNanos, /* bytes= */ 30, /* response= */ null);
        observers.reportCall(
                new EndedCall(
                        call,
                        origin,
                        /* user= */ "",
                        puts[callsUntilNewRecorder % KEYS],
                        nowNanos,
                        result));
    }

    private void replaceRecorder() {
        if (recorder != null) {
            observers.remove(recorder);
            var _ = recorder.finish(/* member= */ "", /* limit= */ 100);
        }
        recorder =
                new TrafficRecorder(
                        observers,
                        new PrefixLevels(/* prefix= */ new byte[0], /* depth= */ 2),
                        /* ignoredMethod= */ "",
                        new Clock() {
                            @Override
                            public long monotonicNanos() {
                                return nowNanos;
                            }

                            @Override
                            public long wallMillis() {
                                return 0;
                            }
                        },
                        () -> ThreadLocalRandom.current().nextInt());
        observers.add(recorder);
        callsUntilNewRecorder = 2 * callsPerSecond;
    }

    /** A stub of a call. The recorder asks only for its method. */
    private static final class PutCall extends Call {
        PutCall() {
            super(KVGrpc.getPutMethod(), Headers.NONE, "client");
        }

        @Override
        public Executor loop() {
            return Runnable::run;
        }

        @Override
        public void request(int messages) {}

        @Override
        public void sendMessage(EncodableMessage message) {}

        @Override
        public void close(Status status) {}

        @Override
        public boolean isReady() {
            return true;
        }

        @Override
        public boolean isCancelled() {
            return false;
        }

        @Override
        public long nanosLeft() {
            return Long.MAX_VALUE;
        }
    }
}
