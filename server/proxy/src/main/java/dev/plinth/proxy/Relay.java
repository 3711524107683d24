package dev.plinth.proxy;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.util.function.BooleanSupplier;
import java.util.function.IntConsumer;
import java.util.function.UnaryOperator;

/**
 * Forwards each call of a client to the cluster, and passes on the messages in both directions. If
 * one side does not accept more messages, the other side is not read until it does.
 */
final class Relay<Q, A> implements ServerCallHandler<Q, A> {
    private final Channel cluster;
    private final MethodDescriptor<Q, A> method;
    private final UnaryOperator<Q> convertRequest;
    private final UnaryOperator<A> convertResponse;

    /**
     * @param convertRequest may throw a {@link StatusRuntimeException} to reject the call
     */
    Relay(
            Channel cluster,
            MethodDescriptor<Q, A> method,
            UnaryOperator<Q> convertRequest,
            UnaryOperator<A> convertResponse) {
        this.cluster = cluster;
        this.method = method;
        this.convertRequest = convertRequest;
        this.convertResponse = convertResponse;
    }

    @Override
    public ServerCall.Listener<Q> startCall(ServerCall<Q, A> client, Metadata headers) {
        ClientCall<Q, A> server = cluster.newCall(method, CallOptions.DEFAULT);
        FlowControl toCluster = new FlowControl(server::isReady, client::request);
        FlowControl toClient = new FlowControl(client::isReady, server::request);
        server.start(new FromCluster(client, toCluster, toClient), new Metadata());
        client.request(1);
        server.request(1);
        return new FromClient(server, toCluster, toClient);
    }

    /**
     * The flow control for one direction of a call. It requests the next message when the last one
     * was passed on and the receiver has room.
     */
    private static final class FlowControl {
        private final BooleanSupplier receiverHasRoom;

        private final IntConsumer requestFromSender;

        private boolean isHeldBack;

        FlowControl(BooleanSupplier receiverHasRoom, IntConsumer requestFromSender) {
            this.receiverHasRoom = receiverHasRoom;
            this.requestFromSender = requestFromSender;
        }

        synchronized void onMessageForwarded() {
            if (receiverHasRoom.getAsBoolean()) {
                requestFromSender.accept(1);
            } else {
                isHeldBack = true;
            }
        }

        synchronized void onReceiverReady() {
            if (isHeldBack) {
                isHeldBack = false;
                requestFromSender.accept(1);
            }
        }
    }

    private final class FromClient extends ServerCall.Listener<Q> {
        private final ClientCall<Q, A> server;
        private final FlowControl toCluster;
        private final FlowControl toClient;
        private boolean isRefused;

        FromClient(ClientCall<Q, A> server, FlowControl toCluster, FlowControl toClient) {
            this.server = server;
            this.toCluster = toCluster;
            this.toClient = toClient;
        }

        @Override
        public void onMessage(Q message) {
            Q converted;
            try {
                converted = convertRequest.apply(message);
            } catch (StatusRuntimeException e) {
                isRefused = true;
                server.cancel("refused by the proxy", e);
                return;
            }
            server.sendMessage(converted);
            toCluster.onMessageForwarded();
        }

        @Override
        public void onHalfClose() {
            if (!isRefused) {
                server.halfClose();
            }
        }

        @Override
        public void onCancel() {
            server.cancel("the client has cancelled the call", null);
        }

        @Override
        public void onReady() {
            toClient.onReceiverReady();
        }
    }

    private final class FromCluster extends ClientCall.Listener<A> {
        private final ServerCall<Q, A> client;
        private final FlowControl toCluster;
        private final FlowControl toClient;

        FromCluster(ServerCall<Q, A> client, FlowControl toCluster, FlowControl toClient) {
            this.client = client;
            this.toCluster = toCluster;
            this.toClient = toClient;
        }

        @Override
        public void onHeaders(Metadata headers) {
            client.sendHeaders(new Metadata());
        }

        @Override
        public void onMessage(A message) {
            client.sendMessage(convertResponse.apply(message));
            toClient.onMessageForwarded();
        }

        @Override
        public void onReady() {
            toCluster.onReceiverReady();
        }

        @Override
        public void onClose(Status status, Metadata trailers) {
            // FromClient cancels the call with this cause if the proxy rejects a request.
            boolean isRefusedByProxy = status.getCause() instanceof StatusRuntimeException;
            client.close(
                    isRefusedByProxy ? Status.fromThrowable(status.getCause()) : status,
                    new Metadata());
        }
    }
}
