package dev.plinth.tools.direct;

import java.io.IOException;

/** The bytes of a connection. */
interface ByteTransport extends AutoCloseable {
    /**
     * Reads at least one byte.
     *
     * @throws java.net.SocketTimeoutException if none came in time; the wire still works then
     * @throws java.io.EOFException if the server has closed the connection
     */
    int read(byte[] into, int offset, int length) throws IOException;

    void write(byte[] bytes, int offset, int length) throws IOException;

    @Override
    void close();
}
