package dev.plinth.jmh.pagestore;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;

/**
 * Generates the keys and values for {@link StoreComparison}. The programs for LMDB and bbolt
 * compute the same ones. Only one thread may use an instance.
 *
 * <p>Records are numbered from 0. An <em>order</em> is a permutation that maps each
 * <em>position</em> in a sequence to a record number. A key has 24 bytes: a common prefix, the
 * number, and its complement. A value begins with a stamp that shows the number and which write it
 * comes from.
 */
final class Records {
    /**
     * The order in which position and number are equal. Any other value is the seed of a shuffle.
     */
    static final int ASCENDING = 0;

    static final int KEY_BYTES = 24;
    static final int NUMBER_OFFSET = 8;

    private static final VarHandle LONG =
            MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.BIG_ENDIAN);

    private final long count;
    private final int order;

    /** How many bits the highest record number has. */
    private final int bits;

    private final int version;
    private final byte[] key =
            Arrays.copyOf("records/".getBytes(StandardCharsets.US_ASCII), KEY_BYTES);
    private final byte[] value;

    /**
     * Creates the records for one order and version.
     *
     * @param count how many records there are; at least 2
     * @param version tells writes of the same record apart, as part of the stamps; from 1 to 127
     */
    Records(long count, int order, int valueBytes, int version) {
        this.count = count;
        this.order = order;
        this.bits = Long.SIZE - Long.numberOfLeadingZeros(count - 1);
        this.version = version;
        this.value = new byte[valueBytes];
        Arrays.fill(value, (byte) 'v');
    }

    /** The number of the record at a position below the count. */
    long numberAt(long position) {
        long number = position;
        if (order == ASCENDING) {
            return number;
        }
        // Each step permutes the numbers of this many bits. A result that is not below the count is
        // permuted again.
        do {
            for (int step = 0; step < 3; step++) {
                number = ((number + order) * 0x9E3779B97F4A7C15L) & ((1L << bits) - 1);
                number ^= number >>> ((bits + 1) / 2);
            }
        } while (number >= count);
        return number;
    }

    /** The key at a position, in an array that the next call reuses. */
    byte[] key(long position) {
        long number = numberAt(position);
        LONG.set(key, NUMBER_OFFSET, number);
        LONG.set(key, NUMBER_OFFSET + Long.BYTES, ~number);
        return key;
    }

    /** The value for the last {@link #key}, in an array that the next call reuses. */
    byte[] value() {
        LONG.set(value, 0, stamp(numberOf(key), version));
        return value;
    }

    static long stamp(long number, int version) {
        return number << 8 | version;
    }

    static long numberOf(byte[] key) {
        return (long) LONG.get(key, NUMBER_OFFSET);
    }

    /** What a value adds to a checksum: its stamp and its length. */
    static long digest(byte[] value, int length) {
        return (long) LONG.get(value, 0) + length;
    }

    /**
     * Adds a record to the checksum of a scan. The checksum changes if records are visited out of
     * sequence.
     */
    static long addToChecksum(long checksum, long number, long valueDigest) {
        return 31 * checksum + number + valueDigest;
    }
}
