package dev.plinth.server.rpc;

import dev.plinth.server.http2.ServerStream;
import dev.plinth.server.http2.StreamListener;
import dev.plinth.server.rpc.CallEvents.Event;
import io.grpc.Attributes;
import io.grpc.Context;
import io.grpc.Deadline;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.MethodDescriptor.MethodType;
import io.grpc.ServerCall;
import io.grpc.ServerStreamTracer;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.channel.EventLoop;
import io.netty.handler.codec.http2.Http2Error;
import java.io.IOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * A call on an HTTP/2 stream. The methods of {@link ServerCall} are for any thread, and encode a
 * message before they return. They do nothing once the call is over.
 *
 * <p>The response of a unary call is passed to the event loop as a whole, when the call is closed.
 */
public final class GrpcCall<Q, R> extends ServerCall<Q, R> {
    private static final Logger LOG = System.getLogger(GrpcCall.class.getName());

    private final MethodTable.Method<Q, R> method;
    private final ServerStream stream;
    private final EventLoop loop;
    private final Attributes attributes;
    private final Metadata headers;
    private final boolean isGzip;
    private final boolean sendsOneMessage;
    private final ServerStreamTracer[] tracers;
    private final Inbound inbound = new Inbound();
    private final MessageReader reader;

    // Set by start, before any other thread knows the call.
    private @Nullable CallEvents<Q, R> events;
    private @Nullable Deadline deadline;
    private @Nullable Future<?> timer;

    // Guarded by this object's lock.
    private boolean hasHeaders;
    private boolean isWithinMessage;
    private int sentMessages;

    /** How the call has ended; null while it goes on. Written with the lock held. */
    private volatile @Nullable Status end;

    /** Whether it has ended in another way than by {@link #close}. */
    private volatile boolean isCancelled;

    GrpcCall(
            MethodTable.Method<Q, R> method,
            ServerStream stream,
            Attributes attributes,
            Metadata headers,
            boolean isGzip) {
        this.method = method;
        this.stream = stream;
        this.loop = stream.channel().eventLoop();
        this.attributes = attributes;
        this.headers = headers;
        this.isGzip = isGzip;
        this.sendsOneMessage = method.descriptor().getType().serverSendsOneMessage();
        List<ServerStreamTracer.Factory> factories = method.tracers();
        String name = method.descriptor().getFullMethodName();
        this.tracers = new ServerStreamTracer[factories.size()];
        for (int i = 0; i < tracers.length; i++) {
            tracers[i] = factories.get(i).newServerStreamTracer(name, headers);
        }
        this.reader = new MessageReader(stream, tracers, method.messageBytesMax(), inbound);
    }

    /** The deadline of the call that this thread is starting, whatever its transport. */
    public static @Nullable Deadline deadlineOf(ServerCall<?, ?> call) {
        return call instanceof GrpcCall<?, ?> own ? own.deadline : Context.current().getDeadline();
    }

    /** Runs tasks on the event loop of a call's connection; {@code other} if it has none. */
    public static Executor loopOf(ServerCall<?, ?> call, Executor other) {
        return call instanceof GrpcCall<?, ?> own ? own::later : other;
    }

    /** The call's tracer of this class; null if it has none. This spares the call a context. */
    public @Nullable ServerStreamTracer tracer(Class<?> type) {
        for (ServerStreamTracer tracer : tracers) {
            if (type.isInstance(tracer)) {
                return tracer;
            }
        }
        return null;
    }

    /**
     * Starts the handler.
     *
     * @param timeoutNanos negative for none
     * @param abandoned counts the call from its cancellation until its handler knows of that
     */
    StreamListener start(long timeoutNanos, AbandonedCalls abandoned, int headerBytes) {
        if (timeoutNanos >= 0) {
            deadline = Deadline.after(timeoutNanos, TimeUnit.NANOSECONDS);
            timer = loop.schedule(this::expire, timeoutNanos, TimeUnit.NANOSECONDS);
        }
        events =
                new CallEvents<>(
                        this, method, headers, tracers, newContext(), abandoned, headerBytes);
        tell(Event.START);
        if (method.descriptor().getType() != MethodType.UNARY) {
            tell(Event.READY);
        }
        return inbound;
    }

    private Context.@Nullable CancellableContext newContext() {
        Context base = Context.ROOT;
        for (ServerStreamTracer tracer : tracers) {
            base = tracer.filterContext(base);
        }
        if (!method.needsContext() && base.equals(Context.ROOT)) {
            return null;
        }
        return deadline == null ? base.withCancellation() : base.withDeadline(deadline, loop);
    }

    private void tell(Event event) {
        Objects.requireNonNull(events).tell(event, null);
    }

    private void expire() {
        var _ = cancel(Status.DEADLINE_EXCEEDED);
        stream.reset(Http2Error.CANCEL);
    }

    /** Returns false if the call has ended before. */
    private synchronized boolean cancel(Status status) {
        if (end != null) {
            return false;
        }
        end = status;
        isCancelled = true;
        return true;
    }

    /** For the context of a cancelled call. */
    Throwable whyCancelled() {
        return Objects.requireNonNullElse(end, Status.CANCELLED).asRuntimeException();
    }

    /** Ends the call against its handler's will. Any thread. */
    void abort(Status status) {
        synchronized (this) {
            if (!cancel(status)) {
                return;
            }
            if (isWithinMessage) {
                // Trailers would not explain why the rest of the message is missing.
                later(() -> stream.reset(Http2Error.INTERNAL_ERROR));
                return;
            }
            writeEnd(status, new Metadata());
        }
        stream.flush();
    }

    private void later(Runnable task) {
        try {
            loop.execute(task);
        } catch (RejectedExecutionException _) {
            // The event loop has stopped, and has closed its connections.
        }
    }

    @Override
    public void request(int messages) {
        if (!loop.inEventLoop()) {
            later(() -> {
                var _ = reader.want(messages);
                reader.read();
            });
        } else if (reader.want(messages)) {
            // Not now, because the caller may be within another event of this call.
            later(reader::read);
        }
    }

    @Override
    public void sendHeaders(Metadata metadata) {
        synchronized (this) {
            if (end != null || hasHeaders) {
                return;
            }
            hasHeaders = true;
            stream.writeHeaders(CallHeaders.headers(metadata, isGzip), false);
        }
        flushStreaming();
    }

    private void flushStreaming() {
        if (!sendsOneMessage) {
            stream.flush();
        }
    }

    @Override
    public void sendMessage(R response) {
        try {
            EncodableMessage message =
                    response instanceof EncodableMessage own
                            ? own
                            : MessageWriter.Marshalled.of(
                                    method.descriptor().streamResponse(response));
            try {
                send(message);
            } finally {
                message.release();
            }
        } catch (IOException | RuntimeException | Error fault) {
            if (!isCancelled) {
                String name = method.descriptor().getFullMethodName();
                LOG.log(Level.WARNING, "cannot send the response of " + name, fault);
                abort(Status.INTERNAL.withDescription("grpc: error while marshaling: " + fault));
            }
        }
    }

    private void send(EncodableMessage plain) throws IOException {
        int size = plain.size();
        boolean compresses = isGzip && size > 0 && size <= GzippedMessage.BYTES_MAX && end == null;
        EncodableMessage message = compresses ? new GzippedMessage(plain) : plain;
        boolean isLong = message.size() >= MessageWriter.LONG_BYTES_MIN;
        int number;
        synchronized (this) {
            if (end != null) {
                return;
            }
            if (!hasHeaders) {
                throw new IllegalStateException("sendHeaders has not been called");
            }
            number = sentMessages++;
            isWithinMessage = isLong;
            if (!isLong) {
                MessageWriter.writeShort(message, stream);
            }
        }
        if (isLong) {
            // Without the lock, because this may wait for the client.
            MessageWriter.writeLong(message, stream);
            synchronized (this) {
                isWithinMessage = false;
            }
        }
        for (ServerStreamTracer tracer : tracers) {
            tracer.outboundMessage(number);
            tracer.outboundUncompressedSize(size);
        }
        flushStreaming();
    }

    @Override
    public void close(Status status, Metadata trailers) {
        synchronized (this) {
            if (end != null) {
                return;
            }
            boolean lacksResponse = status.isOk() && sendsOneMessage && sentMessages == 0;
            if (lacksResponse || isWithinMessage) {
                abort(Status.INTERNAL.withDescription("Completed without a response"));
                return;
            }
            end = status;
            writeEnd(status, trailers);
        }
        stream.flush();
    }

    private void writeEnd(Status status, Metadata trailers) {
        stream.writeHeaders(
                hasHeaders
                        ? CallHeaders.trailers(status, trailers)
                        : CallHeaders.trailersOnly(200, status, trailers),
                true);
    }

    @Override
    public boolean isReady() {
        return end == null && stream.isReady();
    }

    @Override
    public boolean isCancelled() {
        return isCancelled;
    }

    @Override
    public Attributes getAttributes() {
        return attributes;
    }

    @Override
    public MethodDescriptor<Q, R> getMethodDescriptor() {
        return method.descriptor();
    }

    /** What the stream and its reader report, on the event loop. */
    private final class Inbound implements StreamListener, MessageReader.Listener {
        @Override
        public void data(ByteBuf bytes, boolean isLast) {
            reader.received(bytes, isLast);
        }

        @Override
        public void message(ReceivedData data, boolean isCompressed) {
            if (isCompressed && !isGzip) {
                abort(
                        Status.INTERNAL.withDescription(
                                "grpc: compressed flag set with identity or empty encoding"));
                return;
            }
            Objects.requireNonNull(events)
                    .tell(isCompressed ? Event.COMPRESSED_MESSAGE : Event.MESSAGE, data);
        }

        @Override
        public void end() {
            tell(Event.HALF_CLOSE);
        }

        @Override
        public void abort(Status status) {
            GrpcCall.this.abort(status);
        }

        @Override
        public boolean isOpen() {
            return end == null;
        }

        @Override
        public void ready() {
            tell(Event.READY);
        }

        @Override
        public void closed(boolean hasResponse) {
            if (!hasResponse) {
                synchronized (GrpcCall.this) {
                    // Also if the handler has closed the call, since its client will never know.
                    end = isCancelled ? end : Status.CANCELLED;
                    isCancelled = true;
                }
            }
            if (timer != null) {
                timer.cancel(false);
            }
            reader.release();
            for (ServerStreamTracer tracer : tracers) {
                tracer.streamClosed(Objects.requireNonNull(end));
            }
            tell(isCancelled ? Event.CANCEL : Event.COMPLETE);
        }
    }
}
