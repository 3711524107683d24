package dev.plinth.proxy;

import static java.util.Objects.requireNonNull;

import dev.plinth.server.clients.call.Client;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.rpc.EncodableMessage;
import dev.plinth.server.rpc.ServedMethod;
import io.grpc.Attributes;
import io.grpc.Context;
import io.grpc.Drainable;
import io.grpc.Grpc;
import io.grpc.KnownLength;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.ServerCall;
import io.grpc.ServerMethodDefinition;
import io.grpc.ServerServiceDefinition;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;

/**
 * Adapts a {@link Call} of Plinth's own transport to a {@link ServerCall}, so that services written
 * for grpc-java can handle it. The services run on the event loop, in a context with the call's
 * deadline. The metadata that they send does not reach the client.
 */
final class ServerCallAdapter<Q, A> extends ServerCall<Q, A> implements Call.Listener {
    private final Call call;
    private final MethodDescriptor<Q, A> method;
    private final Context.CancellableContext context;
    private ServerCall.Listener<Q> listener = new ServerCall.Listener<>() {};

    /**
     * Whether this class has closed the call because a request was malformed. The service sees that
     * as a cancellation.
     */
    private volatile boolean hadMalformedRequest;

    private ServerCallAdapter(Call call, MethodDescriptor<Q, A> method) {
        this.call = call;
        this.method = method;
        long nanos = call.nanosLeft();
        // The cast is safe, because the loop is a Netty event loop, which can schedule tasks.
        this.context =
                nanos == Long.MAX_VALUE
                        ? Context.ROOT.withCancellation()
                        : Context.ROOT.withDeadlineAfter(
                                nanos,
                                TimeUnit.NANOSECONDS,
                                (ScheduledExecutorService) call.loop());
    }

    /** Returns the methods of the services, in the form in which the transport serves them. */
    static List<ServedMethod> methods(List<ServerServiceDefinition> services) {
        return services.stream()
                .flatMap(service -> service.getMethods().stream())
                .map(method ->
                        new ServedMethod(method.getMethodDescriptor(), call -> start(call, method)))
                .toList();
    }

    private static <Q, A> Call.Listener start(Call call, ServerMethodDefinition<Q, A> method) {
        ServerCallAdapter<Q, A> adapter =
                new ServerCallAdapter<>(call, method.getMethodDescriptor());
        Metadata headers = ClientIdentity.metadata(call.headers());
        adapter.context.run(
                () -> adapter.listener = method.getServerCallHandler().startCall(adapter, headers));
        return adapter;
    }

    @Override
    public void onMessage(byte[] array, int offset, int length) {
        Q request;
        try {
            request = method.parseRequest(new ByteArrayInputStream(array, offset, length));
        } catch (StatusRuntimeException malformed) {
            hadMalformedRequest = true;
            call.close(malformed.getStatus());
            return;
        }
        context.run(() -> listener.onMessage(request));
    }

    @Override
    public void onHalfClose() {
        context.run(listener::onHalfClose);
    }

    @Override
    public void onReady() {
        context.run(listener::onReady);
    }

    @Override
    public void onEnded() {
        try (context) {
            if (isCancelled()) {
                var _ = context.cancel(Status.CANCELLED.asRuntimeException());
                context.run(listener::onCancel);
            } else {
                context.run(listener::onComplete);
            }
        }
    }

    @Override
    public void request(int messages) {
        call.request(messages);
    }

    @Override
    public void sendHeaders(Metadata headers) {
        call.sendHeaders();
    }

    @Override
    public void sendMessage(A response) {
        try {
            call.sendMessage(Marshalled.of(method.streamResponse(response)));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public void close(Status status, Metadata trailers) {
        call.close(status);
    }

    @Override
    public boolean isReady() {
        return call.isReady();
    }

    @Override
    public boolean isCancelled() {
        return hadMalformedRequest || call.isCancelled();
    }

    @Override
    public Attributes getAttributes() {
        return Attributes.newBuilder()
                .set(Grpc.TRANSPORT_ATTR_REMOTE_ADDR, requireNonNull(Client.of(call).address()))
                .build();
    }

    @Override
    public MethodDescriptor<Q, A> getMethodDescriptor() {
        return method;
    }

    /** A message as a marshaller has returned it. Releasing it closes the stream. */
    private record Marshalled(InputStream bytes, int size) implements EncodableMessage {
        static Marshalled of(InputStream bytes) throws IOException {
            if (bytes instanceof KnownLength) {
                return new Marshalled(bytes, bytes.available());
            }
            try (bytes) {
                byte[] all = bytes.readAllBytes();
                return new Marshalled(new ByteArrayInputStream(all), all.length);
            }
        }

        @Override
        public void writeTo(byte[] target, int offset) {
            try {
                if (bytes.readNBytes(target, offset, size) != size) {
                    throw new IOException("a message is shorter than it has declared");
                }
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }

        @Override
        public void writeTo(OutputStream target) throws IOException {
            if (bytes instanceof Drainable drainable) {
                drainable.drainTo(target);
            } else {
                bytes.transferTo(target);
            }
        }

        @Override
        public void release() {
            try {
                bytes.close();
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    }
}
