package dev.plinth.lab.bench;

import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.load.LoadRun;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor.MethodType;
import io.grpc.Status;
import java.util.random.RandomGenerator;

/**
 * One of the {@code --clients} of a benchmark. It makes one call at a time through grpc-java, which
 * supports TLS and tokens, and reports each outcome to its {@link LoadRun}.
 */
final class GrpcCaller extends LoadRun.Client {
    /** Supplies the calls. */
    @FunctionalInterface
    interface Requests {
        /** Creates the next call of a client. Clients and calls are numbered from 0. */
        BenchCall<?> next(int client, long number, RandomGenerator random);
    }

    private final int index;
    private final Channel channel;
    private final Requests requests;
    private final RandomGenerator random;

    GrpcCaller(
            LoadRun run,
            int index,
            Connections.Connection connection,
            Requests requests,
            RandomGenerator random) {
        super(run, connection.loop());
        this.index = index;
        this.channel = connection.client().channelWithToken();
        this.requests = requests;
        this.random = random;
    }

    @Override
    protected void send(long number) {
        send(requests.next(index, number, random));
    }

    private <Q> void send(BenchCall<Q> call) {
        // The time for building the request does not count as latency.
        restartLatencyTimer();
        // Only the arrival of the response matters, so the Boolean that stands for it is ignored.
        ClientCall<Q, Boolean> started = channel.newCall(call.method(), CallOptions.DEFAULT);
        started.start(
                new ClientCall.Listener<>() {
                    private long responseNanos;

                    @Override
                    public void onMessage(Boolean response) {
                        responseNanos = now();
                    }

                    @Override
                    public void onClose(Status status, Metadata trailers) {
                        if (status.isOk()) {
                            // The latency on a stream ends with the response, not with the stream.
                            boolean isStream = call.method().getType() == MethodType.BIDI_STREAMING;
                            succeeded(call.kind(), isStream ? responseNanos : now());
                        } else {
                            failed(call.kind(), CallFailure.of(status).text());
                        }
                    }
                },
                new Metadata());
        started.request(Integer.MAX_VALUE);
        started.sendMessage(call.request());
        started.halfClose();
    }
}
