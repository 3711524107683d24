package dev.plinth.server.rpc;

import java.io.IOException;
import java.io.OutputStream;
import org.jspecify.annotations.Nullable;

/**
 * A response message that a {@link Call} can send. It knows its size, and writes its own bytes to
 * where the transport needs them.
 */
public interface EncodableMessage {
    int size();

    /** Encodes the message into an array. This is used for short messages, and must not block. */
    void writeTo(byte[] target, int offset);

    /**
     * Encodes the message into a stream. This is used for long messages, and may wait until the
     * call is ready for more.
     */
    void writeTo(OutputStream target) throws IOException;

    /**
     * The array with the last bytes of a long message, if they are encoded already and never
     * change; otherwise null. When {@link #writeTo(OutputStream)} writes that array, the transport
     * queues it without copying it.
     */
    default byte @Nullable [] sharedTail() {
        return null;
    }

    /** Releases the message's resources, whether it was written or not. */
    void release();
}
