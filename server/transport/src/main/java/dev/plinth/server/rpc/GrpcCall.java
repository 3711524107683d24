package dev.plinth.server.rpc;

import dev.plinth.server.http2.HeaderBlock;
import dev.plinth.server.http2.ServerStream;
import io.grpc.Status;
import io.netty.handler.codec.http2.Http2Error;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A gRPC call on an HTTP/2 stream. This class sends the responses, and its superclass reads the
 * requests. The thread that sends a message also encodes it. The response of a unary call is passed
 * to the event loop as a whole, when the call is closed.
 */
final class GrpcCall extends IncomingCall {
    /** Longer timeouts are cut to this, so that no sum overflows. */
    private static final long TIMEOUT_NANOS_MAX = Long.MAX_VALUE / 2;

    // Set before any other thread knows the call.
    private @Nullable Deadlines deadlines;
    long deadlineNanos;

    /** This call's index in the list of {@link Deadlines}. Only that class updates it. */
    int deadlineIndex;

    // Whether the response's headers and a message have been written, and whether a long message is
    // being written now. Guarded by this object's lock.
    private boolean hasHeaders;
    private boolean hasMessage;
    private boolean isWritingLongMessage;

    /** How the call has ended; null while it goes on. Written with the lock held. */
    private volatile @Nullable Status finalStatus;

    private volatile boolean isCancelled;

    GrpcCall(
            MethodTable.Entry entry,
            Headers headers,
            Object client,
            ServerStream stream,
            boolean isGzip) {
        super(entry, headers, client, stream, isGzip);
    }

    /** Sets the call's deadline. Call this before {@link #start}. */
    void expireAfter(long nanos, Deadlines connectionDeadlines) {
        deadlines = connectionDeadlines;
        deadlineNanos = connectionDeadlines.nowNanos() + Math.min(nanos, TIMEOUT_NANOS_MAX);
        connectionDeadlines.add(this);
    }

    /** Ends the call because its deadline has passed. */
    void expire() {
        var _ = markCancelled(Status.DEADLINE_EXCEEDED);
        stream.reset(Http2Error.CANCEL);
    }

    @Override
    public long nanosLeft() {
        return deadlines == null ? Long.MAX_VALUE : deadlineNanos - deadlines.nowNanos();
    }

    /**
     * Marks the call as cancelled, without sending anything. Returns false if it has ended before.
     */
    private synchronized boolean markCancelled(Status status) {
        if (finalStatus != null) {
            return false;
        }
        finalStatus = status;
        isCancelled = true;
        return true;
    }

    @Override
    void abort(Status status) {
        synchronized (this) {
            if (!markCancelled(status)) {
                return;
            }
            if (isWritingLongMessage) {
                // Trailers would not explain why the rest of the message is missing.
                runLater(() -> stream.reset(Http2Error.INTERNAL_ERROR));
                return;
            }
            writeTrailers(status);
        }
        stream.flush();
    }

    @Override
    public void sendHeaders() {
        synchronized (this) {
            writeHeaders();
        }
        flushIfStreaming();
    }

    private void writeHeaders() {
        if (finalStatus == null && !hasHeaders) {
            hasHeaders = true;
            stream.writeHeaders(CallHeaders.headers(isGzip), /* isLast= */ false);
        }
    }

    private boolean sendsOneMessage() {
        return method().getType().serverSendsOneMessage();
    }

    private void flushIfStreaming() {
        if (!sendsOneMessage()) {
            stream.flush();
        }
    }

    /**
     * Sends the only message and ends the call. A short, uncompressed message takes a faster path:
     * it is encoded into one array, without the lock.
     */
    @Override
    public void respond(EncodableMessage message) {
        if (isGzip || message.size() >= MessageWriter.LONG_BYTES_MIN) {
            super.respond(message);
            return;
        }
        byte[] bytes;
        try {
            bytes = MessageWriter.encode(message);
        } catch (RuntimeException | Error fault) {
            abortForSendFault(fault);
            return;
        } finally {
            message.release();
        }
        HeaderBlock unsentHeaders;
        synchronized (this) {
            if (finalStatus != null) {
                return;
            }
            finalStatus = Status.OK;
            unsentHeaders = hasHeaders ? null : CallHeaders.UNCOMPRESSED_HEADERS;
        }
        meter.onResponseSent(message.size());
        stream.finish(unsentHeaders, bytes, CallHeaders.OK_TRAILERS);
    }

    @Override
    public void sendMessage(EncodableMessage message) {
        try {
            send(message);
        } catch (IOException | RuntimeException | Error fault) {
            abortForSendFault(fault);
        } finally {
            message.release();
        }
    }

    private void abortForSendFault(Throwable fault) {
        if (!isCancelled) {
            LOG.log(
                    Level.WARNING,
                    "cannot send the response of " + method().getFullMethodName(),
                    fault);
            abort(Status.INTERNAL.withDescription("grpc: error while marshaling: " + fault));
        }
    }

    private void send(EncodableMessage uncompressed) throws IOException {
        int size = uncompressed.size();
        boolean compresses =
                isGzip && size > 0 && size <= GzippedMessage.BYTES_MAX && finalStatus == null;
        EncodableMessage message = compresses ? new GzippedMessage(uncompressed) : uncompressed;
        boolean isLong = message.size() >= MessageWriter.LONG_BYTES_MIN;
        synchronized (this) {
            if (finalStatus != null) {
                return;
            }
            writeHeaders();
            hasMessage = true;
            isWritingLongMessage = isLong;
            if (!isLong) {
                MessageWriter.writeShort(message, stream);
            }
        }
        if (isLong) {
            // Without the lock, because this may wait for the client.
            MessageWriter.writeLong(message, stream);
            synchronized (this) {
                isWritingLongMessage = false;
            }
        }
        meter.onResponseSent(size);
        flushIfStreaming();
    }

    @Override
    public void close(Status status) {
        synchronized (this) {
            if (finalStatus != null) {
                return;
            }
            if (isWritingLongMessage || (status.isOk() && sendsOneMessage() && !hasMessage)) {
                abort(Status.INTERNAL.withDescription("Completed without a response"));
                return;
            }
            finalStatus = status;
            writeTrailers(status);
        }
        stream.flush();
    }

    private void writeTrailers(Status status) {
        stream.writeHeaders(
                hasHeaders
                        ? CallHeaders.trailers(status)
                        : CallHeaders.trailersOnly(/* httpStatus= */ 200, status),
                /* isLast= */ true);
    }

    @Override
    boolean isOpen() {
        return finalStatus == null;
    }

    @Override
    public boolean isReady() {
        return finalStatus == null && stream.isReady();
    }

    @Override
    public long sendProgressBytes() {
        return stream.sendProgressBytes();
    }

    /**
     * Resets the stream with INTERNAL_ERROR, after which etcd's clients resume a watch and do not
     * repeat a write.
     */
    @Override
    public void evict(Status status) {
        LOG.log(
                Level.WARNING,
                "ended a call of %s from %s: %s"
                        .formatted(
                                method().getFullMethodName(),
                                stream.channel().remoteAddress(),
                                status.getDescription()));
        var _ = markCancelled(status);
        stream.reset(Http2Error.INTERNAL_ERROR);
    }

    @Override
    public void refuseUnprocessed(Status status) {
        if (markCancelled(status)) {
            runLater(() -> stream.reset(Http2Error.REFUSED_STREAM));
        }
    }

    @Override
    public boolean keepQueueShort() {
        stream.useSmallLimit();
        return true;
    }

    @Override
    public boolean isCancelled() {
        return isCancelled;
    }

    @Override
    public void onClosed(boolean isResponseSent) {
        if (!isResponseSent) {
            synchronized (this) {
                // The call counts as cancelled even if the handler has closed it, because its
                // client will never get that status.
                finalStatus = isCancelled ? finalStatus : Status.CANCELLED;
                isCancelled = true;
            }
        }
        if (deadlines != null) {
            deadlines.remove(this);
        }
        reportEnd(Objects.requireNonNull(finalStatus));
    }
}
