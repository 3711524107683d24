package dev.plinth.jmh.pagestore;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;

/** Provides keys and sizes for the benchmarks that measure only Plinth's page store. */
final class SampleData {
    static final int KEY_COUNT = 200_000;
    static final int VALUE_BYTES = 256;
    static final int KEY_BYTES = 17;

    private static final VarHandle LONG =
            MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.BIG_ENDIAN);

    private SampleData() {}

    /** Turns a number into a pseudo-random one, with SplitMix64. */
    static long mix(long seed) {
        long mixed = seed + 0x9E3779B97F4A7C15L;
        mixed = (mixed ^ mixed >>> 30) * 0xBF58476D1CE4E5B9L;
        mixed = (mixed ^ mixed >>> 27) * 0x94D049BB133111EBL;
        return mixed ^ mixed >>> 31;
    }

    /**
     * Returns element {@code i} of a fixed pseudo-random sequence of key numbers below {@link
     * #KEY_COUNT}.
     */
    static long randomKeyNumber(long i) {
        return Long.remainderUnsigned(mix(i), KEY_COUNT);
    }

    /**
     * Writes the key with this number into an array of {@link #KEY_BYTES}. It has the form of the
     * keys in etcd's database: the number in place of a revision, an underscore, and eight more
     * bytes, which this method does not write.
     */
    static void writeKey(long number, byte[] key) {
        LONG.set(key, 0, number);
        key[8] = '_';
    }
}
