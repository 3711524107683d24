package dev.plinth.server.replication.peer.codec;

import io.netty.buffer.ByteBuf;
import java.util.Arrays;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * Reads integers and payloads (byte sequences of a known length) that may be split over several
 * buffers. It allocates memory for a payload as the bytes arrive, not based on the length that a
 * peer claims.
 */
public final class SplitFieldReader {
    /** How much to allocate for a payload before its bytes have arrived. */
    private static final int PREALLOCATED_BYTES = 64 << 10;

    /**
     * Replaces {@link #PREALLOCATED_BYTES} for a stream that this member has opened itself, because
     * it trusts that peer more. Any entry within the default request limit fits into this size.
     */
    private static final int STREAM_PREALLOCATED_BYTES = 2 << 20;

    private static final byte[] NOTHING = {};

    private final long payloadBytesMax;
    private long number;
    private int numberBytesRead;
    private byte[] payload = NOTHING;
    private int payloadBytesRead;
    private int payloadLength = -1;

    /**
     * The most that is allocated for a payload before its bytes have arrived. It starts as one of
     * the two constants above, and grows to twice the size of the peer's largest payload so far.
     */
    private int preallocatedBytesMax = PREALLOCATED_BYTES;

    public SplitFieldReader(long payloadBytesMax) {
        this.payloadBytesMax = payloadBytesMax;
    }

    /** Creates a reader for a stream that this member has opened to another one. */
    static SplitFieldReader ofStream(long payloadBytesMax) {
        SplitFieldReader reader = new SplitFieldReader(payloadBytesMax);
        reader.preallocatedBytesMax = STREAM_PREALLOCATED_BYTES;
        return reader;
    }

    /**
     * Reads the available part of an 8-byte integer. Returns true once the integer is complete;
     * {@link #takeNumber} then returns it.
     */
    public boolean readNumber(ByteBuf in) {
        if (numberBytesRead == 0 && in.isReadable(Long.BYTES)) {
            number = in.readLong();
            return true;
        }
        for (; numberBytesRead < Long.BYTES && in.isReadable(); numberBytesRead++) {
            number = number << Byte.SIZE | in.readUnsignedByte();
        }
        return numberBytesRead == Long.BYTES;
    }

    /** Returns the integer, which is big-endian, and prepares for the next one. */
    public long takeNumber() {
        numberBytesRead = 0;
        return number;
    }

    /** Prepares {@link #readPayload} for a payload of this length. Throws if it is too long. */
    public void beginPayload(long length) throws StreamFormatException {
        if (length < 0 || length > payloadBytesMax) {
            throw new StreamFormatException(
                    String.format(
                            Locale.ROOT,
                            "rafthttp: error limit exceeded: a frame of %s bytes, at most %d are accepted",
                            Long.toUnsignedString(length),
                            payloadBytesMax));
        }
        payloadLength = (int) length;
        payloadBytesRead = 0;
        payload = new byte[Math.min(payloadLength, preallocatedBytesMax)];
    }

    /**
     * Reads the available part of the payload. Returns the payload once it is complete, and null
     * before; the caller then owns the array.
     */
    public byte @Nullable [] readPayload(ByteBuf in) {
        int taken = Math.min(payloadLength - payloadBytesRead, in.readableBytes());
        if (payloadBytesRead + taken > payload.length) {
            payload = Arrays.copyOf(payload, capacityFor(payloadBytesRead + taken));
        }
        in.readBytes(payload, payloadBytesRead, taken);
        payloadBytesRead += taken;
        if (payloadBytesRead < payloadLength) {
            return null;
        }
        byte[] whole = payload;
        preallocatedBytesMax =
                Math.clamp(2L * payloadLength, preallocatedBytesMax, Integer.MAX_VALUE);
        payload = NOTHING;
        payloadLength = -1;
        return whole;
    }

    private int capacityFor(int needed) {
        return (int) Math.min(payloadLength, Math.max(needed, 2L * payload.length));
    }
}
