package dev.plinth.server.observability;

import dev.plinth.server.outbound.Endpoint;
import dev.plinth.server.outbound.GrpcChannelFactory;
import dev.plinth.server.outbound.RouteResolver;
import dev.plinth.server.outbound.Sockets;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.MethodDescriptor.Marshaller;
import io.grpc.Status;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.util.concurrent.DefaultThreadFactory;
import io.opentelemetry.sdk.common.CompletableResultCode;
import io.opentelemetry.sdk.common.export.GrpcResponse;
import io.opentelemetry.sdk.common.export.GrpcSender;
import io.opentelemetry.sdk.common.export.GrpcSenderConfig;
import io.opentelemetry.sdk.common.export.GrpcSenderProvider;
import io.opentelemetry.sdk.common.export.GrpcStatusCode;
import io.opentelemetry.sdk.common.export.MessageWriter;
import io.opentelemetry.sdk.common.export.RetryPolicy;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Sends OpenTelemetry's batches of spans to the collector with the gRPC library that the server
 * uses anyway. The exporter finds this class through the service loader. The connection is not
 * encrypted, like in etcd.
 */
public final class SpanSenders implements GrpcSenderProvider {
    @Override
    public GrpcSender createSender(GrpcSenderConfig config) {
        return new Sender(config);
    }

    private static final class Sender implements GrpcSender {
        private static final int CONNECT_MILLIS = 30_000;

        private final EventLoopGroup loop =
                new MultiThreadIoEventLoopGroup(
                        /* nThreads= */ 1,
                        new DefaultThreadFactory("traces", /* daemon= */ true),
                        NioIoHandler.newFactory());
        private final ManagedChannel channel;
        private final MethodDescriptor<MessageWriter, byte[]> method;
        private final Duration timeout;

        Sender(GrpcSenderConfig config) {
            GrpcChannelFactory channels =
                    new GrpcChannelFactory(
                            List.of(Endpoint.of(config.getEndpoint().toString())),
                            RouteResolver.of(System.getenv()),
                            Sockets.forNio(CONNECT_MILLIS),
                            /* tls= */ null);
            RetryPolicy retries = config.getRetryPolicy();
            channel =
                    channels.open(
                            loop,
                            builder -> {
                                builder.directExecutor();
                                if (retries != null) {
                                    builder.defaultServiceConfig(serviceConfig(retries))
                                            .enableRetry();
                                }
                            });
            timeout = config.getTimeout();
            method =
                    MethodDescriptor.<MessageWriter, byte[]>newBuilder()
                            .setType(MethodDescriptor.MethodType.UNARY)
                            .setFullMethodName(config.getFullMethodName())
                            .setRequestMarshaller(BatchMarshaller.INSTANCE)
                            .setResponseMarshaller(ResponseMarshaller.INSTANCE)
                            .build();
        }

        @Override
        public void send(
                MessageWriter batch,
                Consumer<GrpcResponse> onResponse,
                Consumer<Throwable> onError) {
            ClientCall<MessageWriter, byte[]> call =
                    channel.newCall(
                            method,
                            CallOptions.DEFAULT.withDeadlineAfter(
                                    timeout.toNanos(), TimeUnit.NANOSECONDS));
            call.start(new ResponseListener(onResponse), new Metadata());
            try {
                call.sendMessage(batch);
                call.halfClose();
                // Ask for two responses, as gRPC's own stubs do, so that a surplus one is noticed.
                call.request(2);
            } catch (RuntimeException e) {
                call.cancel("a batch cannot be sent", e);
                onError.accept(e);
            }
        }

        @Override
        public CompletableResultCode shutdown() {
            channel.shutdownNow();
            var _ = loop.shutdownGracefully();
            return CompletableResultCode.ofSuccess();
        }
    }

    /**
     * Converts the retry policy to a gRPC service config. The empty name stands for all methods,
     * and gRPC requires floating-point numbers.
     */
    private static Map<String, ?> serviceConfig(RetryPolicy retries) {
        return Map.of(
                "methodConfig",
                List.of(
                        Map.of(
                                "name",
                                List.of(Map.of()),
                                "retryPolicy",
                                Map.of(
                                        "maxAttempts",
                                        (double) retries.getMaxAttempts(),
                                        "initialBackoff",
                                        seconds(retries.getInitialBackoff()),
                                        "maxBackoff",
                                        seconds(retries.getMaxBackoff()),
                                        "backoffMultiplier",
                                        retries.getBackoffMultiplier(),
                                        "retryableStatusCodes",
                                        List.of(
                                                "CANCELLED",
                                                "DEADLINE_EXCEEDED",
                                                "RESOURCE_EXHAUSTED",
                                                "ABORTED",
                                                "OUT_OF_RANGE",
                                                "UNAVAILABLE",
                                                "DATA_LOSS")))));
    }

    private static String seconds(Duration duration) {
        return duration.toMillis() / 1000.0 + "s";
    }

    private static final class ResponseListener extends ClientCall.Listener<byte[]> {
        private final Consumer<GrpcResponse> onResponse;
        private byte[] message = new byte[0];

        ResponseListener(Consumer<GrpcResponse> onResponse) {
            this.onResponse = onResponse;
        }

        @Override
        public void onMessage(byte[] received) {
            message = received;
        }

        @Override
        public void onClose(Status status, Metadata trailers) {
            onResponse.accept(new Outcome(status, message));
        }
    }

    @SuppressWarnings("ArrayRecordComponent") // as the exporter asks for it; never compared
    private record Outcome(Status status, byte[] message) implements GrpcResponse {
        @Override
        public GrpcStatusCode getStatusCode() {
            return GrpcStatusCode.fromValue(status.getCode().value());
        }

        @Override
        public @Nullable String getStatusDescription() {
            return status.getDescription();
        }

        @Override
        public byte[] getResponseMessage() {
            return message;
        }
    }

    /** Serializes a batch immediately, because the exporter reuses its memory. */
    private enum BatchMarshaller implements Marshaller<MessageWriter> {
        INSTANCE;

        @Override
        public InputStream stream(MessageWriter batch) {
            ByteArrayOutputStream bytes = new ByteArrayOutputStream(batch.getContentLength());
            try {
                batch.writeMessage(bytes);
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
            return new ByteArrayInputStream(bytes.toByteArray());
        }

        @Override
        public MessageWriter parse(InputStream stream) {
            throw new UnsupportedOperationException("batches are not received");
        }
    }

    private enum ResponseMarshaller implements Marshaller<byte[]> {
        INSTANCE;

        @Override
        public InputStream stream(byte[] value) {
            throw new UnsupportedOperationException("responses are not sent");
        }

        @Override
        public byte[] parse(InputStream stream) {
            try {
                return stream.readAllBytes();
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    }
}
