package dev.plinth.server.rpc;

import dev.plinth.server.http2.ServerStream;
import io.grpc.ServerStreamTracer;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.LongSupplier;

/**
 * Cuts the body of a request into messages, and passes on as many as the method has asked for. The
 * client may send more only for the bytes of those, and not while a {@link MessageAdmission} makes
 * a message wait. For the connection's event loop.
 *
 * <pre>
 *  +----------------+------------+---------+
 *  | compressed (1) | length (4) | message |
 *  +----------------+------------+---------+
 * </pre>
 */
final class MessageReader implements Runnable {
    static final int PREFIX_BYTES = 5;

    interface Listener {
        /**
         * A complete message.
         *
         * @param data returns the message; valid only until this method returns
         */
        void message(ReceivedData data, boolean isCompressed);

        /** The client has sent its last message. */
        void end();

        /** The body is malformed. */
        void abort(Status status);

        boolean isOpen();
    }

    private final ServerStream stream;
    private final ServerStreamTracer[] tracers;
    private final int messageBytesMax;
    private final Listener listener;
    private final ReceivedData data = new ReceivedData();
    private long wanted;
    private int number;

    /** The length of the message whose prefix has been read; otherwise -1. */
    private int length = -1;

    private boolean isCompressed;

    /** How many bytes of that message the window and the tracers know about. */
    private int countedBytes;

    private boolean isWaiting;
    private boolean isEndPending;
    private boolean isReading;

    MessageReader(
            ServerStream stream,
            ServerStreamTracer[] tracers,
            int messageBytesMax,
            Listener listener) {
        this.stream = stream;
        this.tracers = tracers;
        this.messageBytesMax = messageBytesMax;
        this.listener = listener;
    }

    /**
     * Asks for more messages. Returns whether the caller must see to it that {@link #read} runs.
     */
    boolean want(int messages) {
        wanted += messages;
        return !isReading && data.size() > 0;
    }

    /** Takes the next part of the body. */
    void received(ByteBuf bytes, boolean isLast) {
        isEndPending = isLast;
        data.borrow(bytes);
        try {
            read();
        } finally {
            data.keep(stream.channel().alloc());
        }
    }

    /** Passes on the messages that are both complete and wanted. */
    void read() {
        isReading = true;
        while (wanted > 0 && listener.isOpen() && readMessage()) {
            wanted--;
        }
        isReading = false;
        if (!listener.isOpen()) {
            release();
        } else if (isEndPending && data.size() == 0 && length < 0) {
            isEndPending = false;
            listener.end();
        } else if (isEndPending && wanted > 0 && !isWaiting) {
            listener.abort(Status.INTERNAL.withDescription("unexpected EOF"));
        }
    }

    private boolean readMessage() {
        if (length < 0 && !readPrefix()) {
            return false;
        }
        int arrived = Math.min(length, data.size());
        if (arrived > countedBytes) {
            int more = arrived - countedBytes;
            countedBytes = arrived;
            stream.consumed(more);
            for (ServerStreamTracer tracer : tracers) {
                tracer.inboundWireSize(more);
            }
        }
        // A tracer may have refused the message.
        if (arrived < length || isWaiting || !listener.isOpen()) {
            return false;
        }
        data.expose(length);
        length = -1;
        countedBytes = 0;
        listener.message(data, isCompressed);
        data.skipMessage();
        return true;
    }

    private boolean readPrefix() {
        if (data.size() < PREFIX_BYTES) {
            return false;
        }
        data.expose(PREFIX_BYTES);
        int format = data.read();
        long announced = 0;
        while (data.available() > 0) {
            announced = announced << Byte.SIZE | data.read();
        }
        stream.consumed(PREFIX_BYTES);
        if (format > 1) {
            listener.abort(
                    Status.INTERNAL.withDescription(
                            "grpc: received unexpected payload format " + format));
            return false;
        }
        if (announced > messageBytesMax) {
            listener.abort(tooLarge(announced, messageBytesMax));
            return false;
        }
        isCompressed = format == 1;
        length = (int) announced;
        LongSupplier progress = length <= data.size() ? null : stream.connectionBytes();
        for (ServerStreamTracer tracer : tracers) {
            tracer.inboundMessage(number);
            isWaiting |=
                    tracer instanceof MessageAdmission gate && !gate.admits(length, progress, this);
        }
        number++;
        if (isWaiting) {
            stream.holdRequest();
        } else if (length > data.size()) {
            stream.expect(length - data.size());
        }
        return true;
    }

    /** Lets the message that waits arrive. Any thread. */
    @Override
    public void run() {
        try {
            stream.channel().eventLoop().execute(this::resume);
        } catch (RejectedExecutionException _) {
            // The event loop has stopped, and has closed its connections.
        }
    }

    private void resume() {
        if (listener.isOpen()) {
            isWaiting = false;
            stream.expect(length - data.size());
            read();
        }
    }

    static Status tooLarge(long bytes, int bytesMax) {
        return Status.RESOURCE_EXHAUSTED.withDescription(
                "grpc: received message larger than max (" + bytes + " vs. " + bytesMax + ")");
    }

    /**
     * Drops what has not been passed on, and lets the client use that part of its windows again.
     */
    void release() {
        stream.consumed(data.size() - countedBytes);
        countedBytes = 0;
        data.release();
    }
}
