package dev.plinth.server.sim.keyspaces;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import com.google.protobuf.StringValue;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.server.clients.activity.Origin;
import dev.plinth.server.clients.api.InsightCalls;
import dev.plinth.server.clients.api.Services;
import dev.plinth.server.clients.call.Client;
import dev.plinth.server.clients.call.UnaryHandler;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.clients.encoding.EncodedResponse;
import dev.plinth.server.clients.local.LocalCall;
import dev.plinth.server.clients.local.LocalServices;
import dev.plinth.server.rpc.Headers;
import dev.plinth.server.rpc.Meter;
import dev.plinth.server.rpc.MethodTable;
import dev.plinth.server.rpc.ServedMethod;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.function.Consumer;

/**
 * Calls the real services of a store without a socket. A response arrives at the moment at which
 * the store gives it, so that a check can compare it with the truth.
 */
public final class LocalClient {
    private static final int MESSAGE_BYTES_MAX = 1 << 20;

    final ServiceContext context;

    private final LocalServices services;
    private final Client client = Client.local(new Origin("", 0, ""), null);
    private final Queue<Runnable> events = new ArrayDeque<>();
    private boolean isInEvent;

    /**
     * @param added the calls that the store's extensions serve
     */
    public LocalClient(
            ServiceContext context,
            Map<MethodDescriptor<StringValue, StringValue>, UnaryHandler.Method<StringValue>>
                    added) {
        this.context = context;
        List<ServedMethod> methods = new Services(context, false, added).methods(_ -> Meter.NONE);
        services =
                new LocalServices(
                        new MethodTable(methods, _ -> Meter.NONE, MESSAGE_BYTES_MAX),
                        context.threads().timer());
    }

    /** Puts the smallest pair, for which every store has room that has room for any. */
    void put(Consumer<Status> done) {
        call(
                KVGrpc.getPutMethod(),
                PutRequest.newBuilder().setKey(ByteString.copyFromUtf8("p")).build(),
                _ -> {},
                done);
    }

    /** Asks for a JSON document. After a failure, nothing happens. */
    public <T> void ask(
            MethodDescriptor<StringValue, StringValue> method,
            Object request,
            Class<T> type,
            Consumer<T> done) {
        call(
                method,
                InsightCalls.encode(request),
                response -> {
                    try {
                        done.accept(
                                InsightCalls.decode(
                                        StringValue.parseFrom(response.toByteArray()), type));
                    } catch (IOException e) {
                        throw new UncheckedIOException(e);
                    }
                },
                _ -> {});
    }

    private void call(
            MethodDescriptor<?, ?> method,
            MessageLite request,
            Consumer<EncodedResponse> onResponse,
            Consumer<Status> onEnd) {
        LocalCall.Caller caller =
                new LocalCall.Caller() {
                    @Override
                    public void response(EncodedResponse response) {
                        onResponse.accept(response);
                        response.release();
                    }

                    @Override
                    public void closed(Status status) {
                        onEnd.accept(status);
                    }
                };
        onLoop(() -> {
            LocalCall call =
                    services.call(
                            method, Headers.of(List.of()), client, null, this::onLoop, caller);
            call.sendRequest(request);
            call.halfClose();
        });
    }

    /** Runs an event at once, but never within another one. */
    private void onLoop(Runnable event) {
        events.add(event);
        if (isInEvent) {
            return;
        }
        isInEvent = true;
        try {
            while (!events.isEmpty()) {
                events.remove().run();
            }
        } finally {
            isInEvent = false;
        }
    }
}
