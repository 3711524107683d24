package dev.plinth.tools.direct;

import java.io.EOFException;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.channels.SocketChannel;
import java.util.function.LongSupplier;

/**
 * A blocking TCP connection, which is closed if the thread that uses it is interrupted. Writes have
 * no time limit, so the caller must send no more than fits into the kernel's buffers.
 */
final class TcpTransport implements ByteTransport {
    private final Socket socket;
    private final LongSupplier nanosLeft;

    /**
     * Creates a socket that is not connected yet.
     *
     * @param nanosLeft supplies the time limit for connecting, and for each read
     */
    TcpTransport(LongSupplier nanosLeft) throws IOException {
        this.socket = SocketChannel.open().socket();
        this.nanosLeft = nanosLeft;
    }

    void connect(InetSocketAddress address) throws IOException {
        socket.setTcpNoDelay(true);
        socket.setKeepAlive(true);
        socket.connect(address, millisLeft());
    }

    private int millisLeft() throws SocketTimeoutException {
        long nanos = nanosLeft.getAsLong();
        if (nanos <= 0) {
            throw new SocketTimeoutException();
        }
        return Math.clamp(Math.ceilDiv(nanos, 1_000_000), 1, Integer.MAX_VALUE);
    }

    @Override
    public int read(byte[] into, int offset, int length) throws IOException {
        socket.setSoTimeout(millisLeft());
        int count = socket.getInputStream().read(into, offset, length);
        if (count < 0) {
            throw new EOFException();
        }
        return count;
    }

    @Override
    public void write(byte[] bytes, int offset, int length) throws IOException {
        socket.getOutputStream().write(bytes, offset, length);
    }

    @Override
    public void close() {
        try {
            socket.close();
        } catch (IOException _) {
            // The failure does not matter, because no data is waiting to be sent.
        }
    }
}
