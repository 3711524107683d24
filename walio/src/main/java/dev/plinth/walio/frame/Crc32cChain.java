package dev.plinth.walio.frame;

import dev.plinth.walio.io.Check;
import java.nio.ByteBuffer;
import java.util.zip.CRC32C;

/**
 * The log's running CRC-32C, which can resume from a value that another file or process reached.
 * Only one thread may use a chain.
 *
 * <p>The JDK's {@link CRC32C} uses the CPU's crc instructions, but always starts from value 0.
 * There is a way around that: for any 32-bit value, there are four input bytes whose CRC is that
 * value. {@link #seed} computes these bytes and feeds them in.
 *
 * <p>The CRC's internal state, the <em>register</em>, is the inverted value. So it starts with all
 * bits set.
 *
 * <p>Allocates nothing and takes about 0.1 ns per byte.
 */
public final class Crc32cChain {
    /** The Castagnoli polynomial, bit-reversed. */
    private static final int POLYNOMIAL = 0x82F63B78;

    private final CRC32C crc = new CRC32C();
    private final byte[] seedBytes = new byte[Integer.BYTES];

    /** Creates a chain with value 0. */
    public Crc32cChain() {}

    public int value() {
        return (int) crc.getValue();
    }

    /** Continues from a value that was reached elsewhere. */
    public void seed(int value) {
        int register = ~value;
        for (int bit = 0; bit < Integer.SIZE; bit++) {
            // Undo one step: a forward step sets the top bit exactly when it applied the
            // polynomial.
            register = register < 0 ? ((register ^ POLYNOMIAL) << 1) | 1 : register << 1;
        }
        // The register starts with all bits set, and each input byte is XORed into it.
        int bytes = ~register;
        for (int i = 0; i < Integer.BYTES; i++) {
            seedBytes[i] = (byte) (bytes >>> (8 * i));
        }
        crc.reset();
        crc.update(seedBytes);
        Check.that(value() == value, "the checksum does not continue its chain");
    }

    /**
     * Adds a range of a buffer and returns the new value.
     *
     * @param buffer the bytes; this call changes its position and limit
     */
    public int update(ByteBuffer buffer, int offset, int length) {
        buffer.limit(offset + length).position(offset);
        crc.update(buffer);
        return value();
    }
}
