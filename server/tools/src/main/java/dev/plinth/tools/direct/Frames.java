package dev.plinth.tools.direct;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.ProtocolException;
import java.nio.ByteBuffer;

/**
 * Reads and writes the HTTP/2 frames of a {@link DirectConnection}. A read that ran out of time can
 * be repeated.
 */
final class Frames {
    // The types of frames.
    static final int DATA = 0;
    static final int HEADERS = 1;
    static final int RST_STREAM = 3;
    static final int SETTINGS = 4;
    static final int PING = 6;
    static final int GOAWAY = 7;
    static final int WINDOW_UPDATE = 8;
    static final int CONTINUATION = 9;

    // Flags. Their meaning depends on the type of the frame.
    static final int ACK = 1;
    static final int END_STREAM = 1;
    static final int END_HEADERS = 4;

    /** The largest payload of a frame: HTTP/2's default, which both sides must accept. */
    static final int PAYLOAD_MAX = 16 << 10;

    // Two more flags, which only read() needs.
    private static final int PADDED = 8;
    private static final int PRIORITY = 0x20;
    private static final int PRIORITY_BYTES = 5;

    /**
     * The size of a frame's header: 3 bytes of length, the type, the flags, and 4 bytes of stream
     * ID.
     */
    private static final int HEADER_BYTES = 9;

    /**
     * A frame that was received.
     *
     * @param payload without padding and priority; valid until the next read
     */
    record Frame(int type, int flags, int stream, ByteBuffer payload) {
        boolean has(int flag) {
            return (flags & flag) != 0;
        }
    }

    private final ByteTransport transport;
    private final ByteBuffer in = ByteBuffer.allocate(4 * PAYLOAD_MAX).limit(0);
    private final ByteArrayOutputStream out = new ByteArrayOutputStream();

    Frames(ByteTransport transport) {
        this.transport = transport;
        // The first flush begins with HTTP/2's connection preface.
        out.writeBytes("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".getBytes(US_ASCII));
    }

    /** Adds a frame to those that {@link #flush} sends. */
    void add(int type, int flags, int stream, byte[] payload) {
        ByteBuffer head = ByteBuffer.allocate(HEADER_BYTES);
        head.putInt(payload.length << Byte.SIZE | type).put((byte) flags).putInt(stream);
        out.writeBytes(head.array());
        out.writeBytes(payload);
    }

    void flush() throws IOException {
        byte[] all = out.toByteArray();
        out.reset();
        transport.write(all, 0, all.length);
    }

    Frame read() throws IOException {
        bufferAtLeast(HEADER_BYTES);
        int length = in.getInt(in.position()) >>> Byte.SIZE;
        if (length > PAYLOAD_MAX) {
            throw new ProtocolException("a frame of " + length + " bytes");
        }
        bufferAtLeast(HEADER_BYTES + length);
        int type = in.getInt() & 0xFF;
        int flags = in.get() & 0xFF;
        int stream = in.getInt() & Integer.MAX_VALUE;
        ByteBuffer payload = in.slice(in.position(), length);
        in.position(in.position() + length);
        if ((type == DATA || type == HEADERS) && (flags & PADDED) != 0) {
            // The first byte is the length of the padding at the end.
            payload.limit(length - (payload.get() & 0xFF));
        }
        if (type == HEADERS && (flags & PRIORITY) != 0) {
            payload.position(payload.position() + PRIORITY_BYTES);
        }
        return new Frame(type, flags, stream, payload);
    }

    private void bufferAtLeast(int bytes) throws IOException {
        while (in.remaining() < bytes) {
            // Move the unread bytes to the front, and read more bytes behind them.
            in.compact().flip();
            in.limit(
                    in.limit()
                            + transport.read(in.array(), in.limit(), in.capacity() - in.limit()));
        }
    }

    /** Takes the remaining bytes out of a buffer. */
    static byte[] readRemaining(ByteBuffer buffer) {
        byte[] bytes = new byte[buffer.remaining()];
        buffer.get(bytes);
        return bytes;
    }
}
