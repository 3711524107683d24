package dev.plinth.keyspaces.links;

import io.netty.buffer.ByteBuf;

/**
 * The byte stream below a {@link LinkConnection}: a socket, or a simulated one. Bytes arrive in
 * order, up to the point where it breaks. No method calls the connection back before it returns.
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
