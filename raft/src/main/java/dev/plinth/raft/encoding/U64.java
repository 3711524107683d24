package dev.plinth.raft.encoding;

/**
 * Compares and formats longs as unsigned numbers, because raft's ids, terms and indexes are Go's
 * {@code uint64}.
 */
public final class U64 {
    private U64() {}

    public static boolean lt(long a, long b) {
        return Long.compareUnsigned(a, b) < 0;
    }

    public static boolean le(long a, long b) {
        return Long.compareUnsigned(a, b) <= 0;
    }

    public static boolean gt(long a, long b) {
        return Long.compareUnsigned(a, b) > 0;
    }

    public static boolean ge(long a, long b) {
        return Long.compareUnsigned(a, b) >= 0;
    }

    public static long min(long a, long b) {
        return lt(a, b) ? a : b;
    }

    public static long max(long a, long b) {
        return gt(a, b) ? a : b;
    }

    public static String text(long value) {
        return Long.toUnsignedString(value);
    }

    public static String hex(long id) {
        return Long.toHexString(id);
    }
}
