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
    private static final int FIRST_BYTES = 64 << 10;

    /**
     * Replaces {@link #FIRST_BYTES} for a stream from a member that this one has dialled, and so
     * trusts more. It holds any entry within the default request limit.
     */
    private static final int MEMBER_FIRST_BYTES = 2 << 20;

    private static final byte[] NOTHING = {};

    private final long payloadBytesMax;
    private long number;
    private int numberFilled;
    private byte[] payload = NOTHING;
    private int payloadFilled;
    private int payloadLength = -1;

    /**
     * The most that is allocated for a payload before its bytes have arrived. It starts as one of
     * the two constants above, and grows to twice the size of the peer's largest payload so far.
     */
    private int trustedBytes = FIRST_BYTES;

    public SplitFieldReader(long payloadBytesMax) {
        this.payloadBytesMax = payloadBytesMax;
    }

    /** Creates a reader for a stream that this member has opened to another one. */
    static SplitFieldReader ofStream(long payloadBytesMax) {
        SplitFieldReader reader = new SplitFieldReader(payloadBytesMax);
        reader.trustedBytes = MEMBER_FIRST_BYTES;
        return reader;
    }

    /**
     * Reads the available part of an 8-byte integer. Returns true once {@link #number} has the
     * complete value.
     */
    public boolean readNumber(ByteBuf in) {
        if (numberFilled == 0 && in.isReadable(Long.BYTES)) {
            number = in.readLong();
            return true;
        }
        for (; numberFilled < Long.BYTES && in.isReadable(); numberFilled++) {
            number = number << Byte.SIZE | in.readUnsignedByte();
        }
        return numberFilled == Long.BYTES;
    }

    /** Returns the integer, which is big-endian, and prepares for the next one. */
    public long number() {
        numberFilled = 0;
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
        payloadFilled = 0;
        payload = new byte[Math.min(payloadLength, trustedBytes)];
    }

    /**
     * Reads the available part of the payload. Returns the payload once it is complete, and null
     * before; the caller then owns the array.
     */
    public byte @Nullable [] readPayload(ByteBuf in) {
        int taken = Math.min(payloadLength - payloadFilled, in.readableBytes());
        if (payloadFilled + taken > payload.length) {
            payload = Arrays.copyOf(payload, capacityFor(payloadFilled + taken));
        }
        in.readBytes(payload, payloadFilled, taken);
        payloadFilled += taken;
        if (payloadFilled < payloadLength) {
            return null;
        }
        byte[] whole = payload;
        trustedBytes = Math.clamp(2L * payloadLength, trustedBytes, Integer.MAX_VALUE);
        payload = NOTHING;
        payloadLength = -1;
        return whole;
    }

    private int capacityFor(int needed) {
        return (int) Math.min(payloadLength, Math.max(needed, 2L * payload.length));
    }
}
