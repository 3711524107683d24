package dev.plinth.proxy;

import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.ForwardingClientCall.SimpleForwardingClientCall;
import io.grpc.ForwardingClientCallListener.SimpleForwardingClientCallListener;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Makes the proxy's calls to members behave like those of etcd's client. They wait while no member
 * can be reached, and a message that is too large gets Go's error, which clients look for.
 *
 * @param sendBytesMax the size limit for requests to the KV and Watch services; etcd limits no
 *     other requests
 */
record UpstreamCallInterceptor(int sendBytesMax) implements ClientInterceptor {
    private static final Pattern RESPONSE_TOO_LARGE =
            Pattern.compile("gRPC message exceeds maximum size (\\d+): (\\d+)");

    @Override
    public <Q, A> ClientCall<Q, A> interceptCall(
            MethodDescriptor<Q, A> method, CallOptions options, Channel next) {
        // Set wait-for-ready only for calls with a single request. Watches and renewals set it
        // themselves.
        boolean waitsForReady = method.getType().clientSendsOneMessage();
        boolean isLimited =
                KVGrpc.SERVICE_NAME.equals(method.getServiceName())
                        || WatchGrpc.SERVICE_NAME.equals(method.getServiceName());
        return new SizeLimitedCall<>(
                next.newCall(method, waitsForReady ? options.withWaitForReady() : options),
                isLimited ? sendBytesMax : Integer.MAX_VALUE);
    }

    /**
     * A call that refuses requests above a size. gRPC has such a limit too. But if a message
     * exceeds that limit while its call waits for a connection, the whole channel fails for good.
     */
    private static final class SizeLimitedCall<Q, A> extends SimpleForwardingClientCall<Q, A> {
        private final int bytesMax;
        private volatile @Nullable Status refusal;

        SizeLimitedCall(ClientCall<Q, A> call, int bytesMax) {
            super(call);
            this.bytesMax = bytesMax;
        }

        @Override
        public void start(Listener<A> listener, Metadata headers) {
            super.start(
                    new SimpleForwardingClientCallListener<>(listener) {
                        @Override
                        public void onClose(Status status, Metadata trailers) {
                            Status ownRefusal = refusal;
                            super.onClose(
                                    ownRefusal == null ? withGoText(status) : ownRefusal, trailers);
                        }
                    },
                    headers);
        }

        @Override
        public void sendMessage(Q message) {
            if (refusal != null) {
                return;
            }
            int size =
                    message instanceof byte[] bytes
                            ? bytes.length
                            : ((MessageLite) message).getSerializedSize();
            if (size <= bytesMax) {
                super.sendMessage(message);
                return;
            }
            refusal =
                    Status.RESOURCE_EXHAUSTED.withDescription(
                            "trying to send message larger than max (%s vs. %s)"
                                    .formatted(size, bytesMax));
            cancel("the request is too large", null);
        }

        @Override
        public void halfClose() {
            if (refusal == null) {
                super.halfClose();
            }
        }
    }

    /**
     * If the status says that a response was too large, returns it with the text of Go's gRPC.
     * Otherwise returns it unchanged. grpc-java may report that error as the cause of a
     * cancellation.
     */
    private static Status withGoText(Status status) {
        Status inner = status.getCause() == null ? status : Status.fromThrowable(status.getCause());
        if (inner.getCode() != Status.Code.RESOURCE_EXHAUSTED) {
            return status;
        }
        Matcher tooLarge = RESPONSE_TOO_LARGE.matcher(String.valueOf(inner.getDescription()));
        return tooLarge.matches()
                ? Status.RESOURCE_EXHAUSTED.withDescription(
                        tooLarge.replaceFirst("grpc: received message larger than max ($2 vs. $1)"))
                : status;
    }
}
