package dev.plinth.keyspaces.links;

import io.netty.buffer.ByteBuf;

/**
 * What is below a {@link LinkConnection}. Bytes arrive in order, up to the point where it breaks.
 * No method calls the connection back before it returns.
 */
public interface LinkWire {
    ByteBuf allocate(int bytes);

    /** Whether little enough waits in it. After false, {@link LinkConnection#writable} follows. */
    boolean isWritable();

    /** Takes over the buffer. */
    void write(ByteBuf frames);

    void flush();

    void close();
}
