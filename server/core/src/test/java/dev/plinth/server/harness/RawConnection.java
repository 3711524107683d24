package dev.plinth.server.harness;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.util.Map;

/** A client that can send arbitrary bytes. One thread may send while another one reads. */
public final class RawConnection implements AutoCloseable {
    public static final int DATA = 0;
    public static final int HEADERS = 1;
    public static final int RST_STREAM = 3;
    public static final int SETTINGS = 4;
    public static final int PING = 6;
    public static final int WINDOW_UPDATE = 8;
    public static final int CONTINUATION = 9;
    public static final int END_STREAM = 1;
    public static final int ACK = 1;
    public static final int END_HEADERS = 4;

    private static final int RESPONSE_MILLIS = 20_000;
    private static final byte[] PREFACE = ascii("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");

    private final Socket socket;

    public RawConnection(ServerProcess server) {
        this(URI.create("//" + server.endpoint()).getPort());
    }

    /** Connects to a port of this machine. */
    public RawConnection(int port) {
        this(port, RESPONSE_MILLIS);
    }

    /**
     * @param responseMillis for how long the server may stay silent
     */
    public RawConnection(int port, int responseMillis) {
        try {
            socket = new Socket(InetAddress.getLoopbackAddress(), port);
            socket.setSoTimeout(responseMillis);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    public static byte[] ascii(String text) {
        return text.getBytes(StandardCharsets.ISO_8859_1);
    }

    public static byte[] bytes(byte[]... parts) {
        ByteArrayOutputStream all = new ByteArrayOutputStream();
        for (byte[] part : parts) {
            all.writeBytes(part);
        }
        return all.toByteArray();
    }

    /** One frame of HTTP/2. */
    public static byte[] frame(int type, int flags, int stream, byte[] content) {
        return bytes(frameHead(content.length, type, flags, stream), content);
    }

    /** A frame header, whose length may be wrong. */
    public static byte[] frameHead(int length, int type, int flags, int stream) {
        return new byte[] {
            (byte) (length >>> 16),
            (byte) (length >>> 8),
            (byte) length,
            (byte) type,
            (byte) flags,
            (byte) (stream >>> 24),
            (byte) (stream >>> 16),
            (byte) (stream >>> 8),
            (byte) stream
        };
    }

    /** An uncompressed header block. Names and values may have up to 126 bytes. */
    public static byte[] block(Map<String, String> headers) {
        ByteArrayOutputStream all = new ByteArrayOutputStream();
        headers.forEach((name, value) -> {
            all.write(0);
            all.write(name.length());
            all.writeBytes(ascii(name));
            all.write(value.length());
            all.writeBytes(ascii(value));
        });
        return all.toByteArray();
    }

    /** The HTTP/2 connection preface. */
    public static byte[] opening() {
        return bytes(PREFACE, frame(SETTINGS, 0, 0, new byte[0]));
    }

    /**
     * Sends data. Returns false if the server has closed the connection, which shows as a write
     * error.
     */
    public boolean send(byte[]... parts) {
        try {
            for (byte[] part : parts) {
                socket.getOutputStream().write(part);
            }
            return true;
        } catch (IOException _) {
            return false;
        }
    }

    /** Reads and discards everything until the connection is closed. */
    public void discard() {
        byte[] some = new byte[1 << 16];
        try {
            while (socket.getInputStream().read(some) >= 0) {
                // Reading is all that matters.
            }
        } catch (IOException _) {
            // The connection was closed or silent for too long.
        }
    }

    /** The next bytes. They are fewer only if the server has closed the connection. */
    public byte[] read(int count) {
        try {
            return socket.getInputStream().readNBytes(count);
        } catch (SocketTimeoutException e) {
            throw new AssertionError("no answer", e);
        } catch (IOException _) {
            // Reset.
            return new byte[0];
        }
    }

    /** Everything that the server sends until it closes the connection. */
    public String untilClosed() {
        ByteArrayOutputStream said = new ByteArrayOutputStream();
        byte[] some = new byte[8192];
        try {
            for (int count = socket.getInputStream().read(some);
                    count >= 0;
                    count = socket.getInputStream().read(some)) {
                said.write(some, 0, count);
            }
        } catch (SocketTimeoutException e) {
            throw new AssertionError(
                    "still open after: " + said.toString(StandardCharsets.ISO_8859_1), e);
        } catch (IOException _) {
            // The connection was reset, because the server closed it with unread data.
        }
        return said.toString(StandardCharsets.ISO_8859_1);
    }

    /** The status line of an HTTP/1.1 answer, or an empty string. */
    public String statusLine() {
        StringBuilder line = new StringBuilder();
        try {
            for (int one = socket.getInputStream().read();
                    one >= 0 && one != '\r';
                    one = socket.getInputStream().read()) {
                line.append((char) one);
            }
        } catch (SocketTimeoutException e) {
            throw new AssertionError("no answer after: " + line, e);
        } catch (IOException _) {
            // Reset.
        }
        return line.toString();
    }

    @Override
    public void close() {
        try {
            socket.close();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
