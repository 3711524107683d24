package dev.plinth.proxy;

import static java.util.Objects.requireNonNull;

import com.google.protobuf.Message;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.proxy.memory.ResponseCharge;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.call.Client;
import dev.plinth.server.clients.call.MainStoreCalls;
import dev.plinth.server.clients.call.RequestReader;
import dev.plinth.server.clients.encoding.ErrorMapping;
import dev.plinth.server.clients.encoding.RequestDecoder;
import dev.plinth.server.clients.encoding.RequestItems;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.rpc.EncodableMessage;
import dev.plinth.server.rpc.ServedMethod;
import dev.plinth.server.state.apply.RequestValidator;
import dev.plinth.server.state.result.RefusedException;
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
import org.jspecify.annotations.Nullable;

/**
 * Adapts a {@link Call} of Plinth's own transport to a {@link ServerCall}, so that services written
 * for grpc-java can handle it. The services run on the event loop, in a context with the call's
 * deadline. The metadata that they send does not reach the client. Requests are limited and charged
 * like those of a member, and responses by a {@link ResponseCharge}.
 */
final class ServerCallAdapter<Q, A> extends ServerCall<Q, A> {
    /** A transaction is decoded, copied for a namespace, and gets a decoded response. */
    private static final int TXN_COPIES = 3;

    private final Call call;
    private final MemoryBudget memory;
    private final Reader reader;
    private final ResponseCharge responseCharge;

    /** Null if the method passes its requests on as bytes. */
    private final @Nullable RequestDecoder<Q> decoder;

    private final MethodDescriptor<Q, A> method;
    private final Context.CancellableContext context;
    private ServerCall.Listener<Q> listener = new ServerCall.Listener<>() {};

    /**
     * Whether this class has closed the call because it refused a request. The service sees that as
     * a cancellation.
     */
    private volatile boolean hasRefusedRequest;

    /** Whether the request may change keys. */
    private volatile boolean isWrite;

    private ServerCallAdapter(
            Call call,
            MethodDescriptor<Q, A> method,
            @Nullable RequestDecoder<Q> decoder,
            MemoryBudget memory) {
        this.decoder = decoder;
        this.memory = memory;
        this.reader = new Reader(call, memory);
        this.call = call;
        this.method = method;
        this.responseCharge = new ResponseCharge(memory, call, this::refuseResponse);
        Context base = Context.ROOT.withValue(ResponseCharge.CURRENT, responseCharge);
        long nanos = call.nanosLeft();
        // The cast is safe, because the loop is a Netty event loop, which can schedule tasks.
        this.context =
                nanos == Long.MAX_VALUE
                        ? base.withCancellation()
                        : base.withDeadlineAfter(
                                nanos,
                                TimeUnit.NANOSECONDS,
                                (ScheduledExecutorService) call.loop());
    }

    private void refuseResponse(RefusedException reason) {
        // A member responds only to a write that it has applied. The budget's error would tell the
        // client that it may repeat the write.
        reader.refuse(
                isWrite
                        ? RefusedException.of(
                                EtcdError.RESPONSE_DROPPED,
                                "the request was applied, but the proxy has no memory for its response")
                        : reason);
        // The call ends only when its client reads, but the member must stop sending now.
        var _ = context.cancel(Status.CANCELLED.asRuntimeException());
    }

    private static boolean writesKeys(Object request) {
        return request instanceof PutRequest
                || request instanceof DeleteRangeRequest
                || (request instanceof TxnRequest txn && !RequestValidator.isReadOnly(txn));
    }

    /** Returns the methods of the services, in the form in which the transport serves them. */
    static List<ServedMethod> methods(List<ServerServiceDefinition> services, MemoryBudget memory) {
        return services.stream()
                .flatMap(service -> service.getMethods().stream())
                .map(method ->
                        MainStoreCalls.wrap(
                                served(method, memory),
                                memory,
                                /* callers= */ null,
                                /* exempt= */ null))
                .toList();
    }

    private static <Q, A> ServedMethod served(
            ServerMethodDefinition<Q, A> method, MemoryBudget memory) {
        MethodDescriptor<Q, A> descriptor = method.getMethodDescriptor();
        RequestDecoder<Q> decoder = decoderOf(descriptor);
        return new ServedMethod(
                descriptor,
                call -> {
                    ServerCallAdapter<Q, A> adapter =
                            new ServerCallAdapter<>(call, descriptor, decoder, memory);
                    Metadata headers = ClientIdentity.metadata(call.headers());
                    adapter.context.run(() ->
                            adapter.listener =
                                    method.getServerCallHandler().startCall(adapter, headers));
                    return adapter.reader;
                });
    }

    @SuppressWarnings("unchecked") // A method with a prototype has protobuf messages as requests.
    private static <Q> @Nullable RequestDecoder<Q> decoderOf(MethodDescriptor<Q, ?> method) {
        return method.getRequestMarshaller() instanceof MethodDescriptor.PrototypeMarshaller
                ? (RequestDecoder<Q>) RequestDecoder.of((MethodDescriptor<Message, ?>) method)
                : null;
    }

    /** Receives and charges the requests, and passes the call's events on to the service. */
    private final class Reader extends RequestReader {
        private boolean hasRequest;

        Reader(Call call, MemoryBudget memory) {
            super(call, memory);
        }

        /** Other calls may last for long, as a lock's does, and then must not make these wait. */
        @Override
        protected boolean waitsForMemory() {
            return method.getType() == MethodDescriptor.MethodType.UNARY
                    && KVGrpc.SERVICE_NAME.equals(method.getServiceName());
        }

        @Override
        protected void received(byte[] array, int offset, int length) {
            if (hasRequest && method.getType().clientSendsOneMessage()) {
                fail(Status.INTERNAL.withDescription("Too many requests"));
                return;
            }
            hasRequest = true;
            Q request;
            try {
                request = decode(array, offset, length);
            } catch (StatusRuntimeException malformed) {
                fail(malformed.getStatus());
                return;
            } catch (RefusedException refused) {
                refuse(refused);
                return;
            }
            isWrite = writesKeys(request);
            context.run(() -> listener.onMessage(request));
            if (!method.getType().clientSendsOneMessage()) {
                // A stream charges what it keeps of its requests itself.
                permit.releaseUncovered();
            }
        }

        private Q decode(byte[] array, int offset, int length) throws RefusedException {
            if (decoder == null) {
                return method.parseRequest(new ByteArrayInputStream(array, offset, length));
            }
            if (method.getFullMethodName().equals(KVGrpc.getTxnMethod().getFullMethodName())) {
                int items = RequestItems.countInTxn(array, offset, length, memory.txnItemsMax());
                permit.chargeDecoded((long) TXN_COPIES * RequestItems.DECODED_BYTES * items);
            }
            return decoder.decodeAsCopy(array, offset, length);
        }

        @Override
        protected void resume() {
            throw new IllegalStateException(
                    "the proxy has no scheduler for which a call could wait");
        }

        @Override
        public void fail(Status status) {
            hasRefusedRequest = true;
            call.close(status);
        }

        @Override
        public void refuse(RefusedException reason) {
            fail(ErrorMapping.status(reason));
        }

        @Override
        public void onHalfClose() {
            markRequestComplete();
            context.run(listener::onHalfClose);
        }

        @Override
        public void onReady() {
            context.run(listener::onReady);
        }

        @Override
        public void closed() {
            try (context;
                    responseCharge) {
                if (isCancelled()) {
                    var _ = context.cancel(Status.CANCELLED.asRuntimeException());
                    context.run(listener::onCancel);
                } else {
                    context.run(listener::onComplete);
                }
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
        Marshalled message;
        try {
            message = Marshalled.of(method.streamResponse(response));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        if (!method.getType().clientSendsOneMessage()) {
            // Watches charge their events themselves.
            call.sendMessage(message);
        } else if (responseCharge.holdOrRefuse(message.size())) {
            call.sendMessage(message);
            // Only the encoded copy waits for the client.
            responseCharge.shrinkTo(message.size());
        } else {
            message.release();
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
        return hasRefusedRequest || call.isCancelled();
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
