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
    private final UnaryOperator<Q> requests;
    private final UnaryOperator<A> responses;

    /**
     * @param requests converts requests; a {@link StatusRuntimeException} rejects the call
     * @param responses converts responses
     */
    Relay(
            Channel cluster,
            MethodDescriptor<Q, A> method,
            UnaryOperator<Q> requests,
            UnaryOperator<A> responses) {
        this.cluster = cluster;
        this.method = method;
        this.requests = requests;
        this.responses = responses;
    }

    @Override
    public ServerCall.Listener<Q> startCall(ServerCall<Q, A> client, Metadata headers) {
        ClientCall<Q, A> server = cluster.newCall(method, CallOptions.DEFAULT);
        Pace up = new Pace(server::isReady, client::request);
        Pace down = new Pace(client::isReady, server::request);
        server.start(new FromCluster(client, up, down), new Metadata());
        client.request(1);
        server.request(1);
        return new FromClient(server, up, down);
    }

    /**
     * One direction of a call. It requests the next message when the last one was passed on and the
     * receiver has room.
     */
    private static final class Pace {
        private final BooleanSupplier room;

        /** Requests messages from the sender. */
        private final IntConsumer source;

        private boolean isHeldBack;

        Pace(BooleanSupplier room, IntConsumer source) {
            this.room = room;
            this.source = source;
        }

        synchronized void passedOn() {
            if (room.getAsBoolean()) {
                source.accept(1);
            } else {
                isHeldBack = true;
            }
        }

        synchronized void ready() {
            if (isHeldBack) {
                isHeldBack = false;
                source.accept(1);
            }
        }
    }

    private final class FromClient extends ServerCall.Listener<Q> {
        private final ClientCall<Q, A> server;
        private final Pace up;
        private final Pace down;
        private boolean isRefused;

        FromClient(ClientCall<Q, A> server, Pace up, Pace down) {
            this.server = server;
            this.up = up;
            this.down = down;
        }

        @Override
        public void onMessage(Q message) {
            Q changed;
            try {
                changed = requests.apply(message);
            } catch (StatusRuntimeException e) {
                isRefused = true;
                server.cancel("refused by the proxy", e);
                return;
            }
            server.sendMessage(changed);
            up.passedOn();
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
            down.ready();
        }
    }

    private final class FromCluster extends ClientCall.Listener<A> {
        private final ServerCall<Q, A> client;
        private final Pace up;
        private final Pace down;

        FromCluster(ServerCall<Q, A> client, Pace up, Pace down) {
            this.client = client;
            this.up = up;
            this.down = down;
        }

        @Override
        public void onHeaders(Metadata headers) {
            client.sendHeaders(new Metadata());
        }

        @Override
        public void onMessage(A message) {
            client.sendMessage(responses.apply(message));
            down.passedOn();
        }

        @Override
        public void onReady() {
            up.ready();
        }

        @Override
        public void onClose(Status status, Metadata trailers) {
            // FromClient cancels the call with this cause if the proxy rejects a request.
            boolean isOurs = status.getCause() instanceof StatusRuntimeException;
            client.close(isOurs ? Status.fromThrowable(status.getCause()) : status, new Metadata());
        }
    }
}
