package dev.plinth.keyspaces.links;

import io.netty.buffer.ByteBuf;

/**
 * The byte stream below a {@link LinkConnection}: a socket, or a simulated one. Bytes arrive in
 * order until the stream breaks. No method calls back into the connection synchronously.
 */
public interface LinkWire {
    ByteBuf allocate(int bytes);

    /**
     * Whether the send buffer has room. If not, the wire calls {@link LinkConnection#writable} once
     * it has room again.
     */
    boolean isWritable();

    /** Queues frames until {@link #flush}. The wire releases the buffer. */
    void write(ByteBuf frames);

    void flush();

    void close();
}
