package dev.plinth.lab.load;

import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.MessageLite;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.handler.codec.http2.Http2CodecUtil;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Queue;

/** A gRPC call on a {@link LoadConnection}. Only the connection's event loop may use it. */
final class LoadStream {
    /** The header of each message: a byte that says whether it is compressed, and the length. */
    static final int PREFIX_BYTES = 5;

    /** Receives the server's side of a call, on the event loop. */
    interface Listener {
        /**
         * Receives the next bytes of the responses, with their prefixes. They are valid until this
         * method returns.
         */
        void onData(ByteBuf bytes) throws IOException;

        /** The call is over. Nothing follows. */
        void onEnd(Status status);
    }

    private final LoadConnection connection;
    private final Queue<ByteBuffer> unsent = new ArrayDeque<>(1);

    private boolean isHalfCloseRequested;

    final MethodDescriptor<?, ?> method;
    final Listener listener;

    /** The stream's ID in HTTP/2; 0 until the headers are written. */
    int id;

    /**
     * The sum of the server's window updates, minus the bytes sent. The stream may still send its
     * initial window plus this number.
     */
    long sendWindowDelta;

    /** Received bytes for which this client has not sent a window update yet. */
    int unacknowledgedBytes;

    /** Whether the listener has been told that the call has ended. */
    boolean hasEnded;

    /** Creates a call. Nothing is sent until its first message. */
    LoadStream(LoadConnection connection, MethodDescriptor<?, ?> method, Listener listener) {
        this.connection = connection;
        this.method = method;
        this.listener = listener;
    }

    /** Sends a message, after which more may follow. */
    void send(MessageLite message) {
        int size = message.getSerializedSize();
        ByteBuffer bytes = ByteBuffer.allocate(PREFIX_BYTES + size).putInt(1, size);
        try {
            message.writeTo(CodedOutputStream.newInstance(bytes.array(), PREFIX_BYTES, size));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        enqueue(bytes);
    }

    /** Tells the server that no more messages follow. */
    void halfClose() {
        isHalfCloseRequested = true;
        if (unsent.isEmpty()) {
            // No message is left to carry END_STREAM, so an empty DATA frame does.
            enqueue(ByteBuffer.allocate(0));
        }
    }

    private void enqueue(ByteBuffer bytes) {
        if (unsent.isEmpty()) {
            connection.scheduleWrite(this);
        }
        unsent.add(bytes);
    }

    boolean hasUnsent() {
        return !unsent.isEmpty();
    }

    /** Whether this client has written its last frame, with END_STREAM. */
    boolean isHalfClosed() {
        return isHalfCloseRequested && unsent.isEmpty();
    }

    /** Writes at most {@code allowed} bytes of the messages, and returns how many. */
    long write(LoadFrameWriter frames, long allowed) {
        long written = 0;
        for (ByteBuffer next = unsent.peek(); next != null; next = unsent.peek()) {
            int frameBytesMax = Math.min(next.remaining(), Http2CodecUtil.DEFAULT_MAX_FRAME_SIZE);
            int length = Math.clamp(allowed - written, 0, frameBytesMax);
            if (length == next.remaining()) {
                // Remove the message first, so that isHalfClosed() is true for the last frame.
                unsent.remove();
            } else if (length == 0) {
                break;
            }
            frames.data(id, next, length, isHalfClosed());
            written += length;
        }
        sendWindowDelta -= written;
        return written;
    }
}
