package dev.plinth.tools.direct;

import java.io.IOException;

/** A blocking stream of bytes to and from a server: a TCP connection, or TLS on top of one. */
interface ByteTransport extends AutoCloseable {
    /**
     * Reads at least one byte, and returns the number of bytes read.
     *
     * @throws java.net.SocketTimeoutException if none came in time; the connection is still usable
     *     then
     * @throws java.io.EOFException if the server has closed the connection
     */
    int read(byte[] into, int offset, int length) throws IOException;

    void write(byte[] bytes, int offset, int length) throws IOException;

    @Override
    void close();
}
