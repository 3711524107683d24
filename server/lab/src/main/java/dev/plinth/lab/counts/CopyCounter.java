package dev.plinth.lab.counts;

import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.MethodType;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Counts how often a member copies the values of puts, for {@code bench counts}. {@link
 * CopyTransformer} makes every bulk copy in the JVM call this class. It counts only the bytes of
 * marked values, which the benchmark has filled with {@link #MARK}. Keys, headers and index nodes
 * therefore do not count, and a value that is copied in pieces counts once. For other copies, this
 * class allocates nothing. Thread-safe.
 */
public final class CopyCounter {
    /** A marked value consists of this byte. */
    public static final byte MARK = (byte) 0xA7;

    /** Shorter runs of the mark do not count, because they may occur by chance. */
    private static final int RUN_BYTES_MIN = 32;

    private static final Map<String, Long> BYTES_BY_SITE = new ConcurrentHashMap<>();
    private static final MethodHandle GET_BYTE;
    private static final long ARRAY_OFFSET;

    static {
        try {
            // The JDK names the source of a copy by object and offset, which only Unsafe can read.
            Class<?> unsafe = Class.forName("jdk.internal.misc.Unsafe");
            MethodType type = MethodType.methodType(byte.class, Object.class, long.class);
            GET_BYTE =
                    MethodHandles.lookup()
                            .findVirtual(unsafe, "getByte", type)
                            .bindTo(unsafe.getMethod("getUnsafe").invoke(null));
            ARRAY_OFFSET = unsafe.getField("ARRAY_BYTE_BASE_OFFSET").getLong(null);
        } catch (ReflectiveOperationException e) {
            throw new LinkageError("this JVM's memory cannot be read", e);
        }
    }

    private CopyCounter() {}

    /** Replaces {@link System#arraycopy}. */
    public static void arraycopy(Object from, int fromIndex, Object to, int toIndex, int length) {
        System.arraycopy(from, fromIndex, to, toIndex, length);
        if (to instanceof byte[]) {
            copies(to, ARRAY_OFFSET + toIndex, length);
        }
    }

    /** Counts a copy by {@code byte[].clone()}. The rewritten code calls this with the result. */
    public static void cloned(Object copy) {
        copies(copy, ARRAY_OFFSET, ((byte[]) copy).length);
    }

    /**
     * Counts the marked bytes in a copied range. The rewritten code calls this with the source of
     * each {@code Unsafe.copyMemory}, which buffers and memory segments use.
     *
     * @param base the array with the bytes; null if {@code offset} is an address in native memory
     */
    public static void copies(@Nullable Object base, long offset, long length) {
        long marked = markedBytes(base, offset, offset + length);
        if (marked > 0) {
            BYTES_BY_SITE.merge(CallSites.of(callers()), marked, Long::sum);
        }
    }

    static Map<String, Long> bytesBySite() {
        return BYTES_BY_SITE;
    }

    /**
     * Counts the bytes in runs of at least 32 marks. The search tests every 32nd byte, and so
     * cannot miss such a run. From each hit, it scans in both directions for the ends of the run.
     */
    private static long markedBytes(@Nullable Object base, long start, long end) {
        long marked = 0;
        for (long at = start + RUN_BYTES_MIN - 1; at < end; at += RUN_BYTES_MIN) {
            if (isMark(base, at)) {
                long first = at;
                while (first > start && isMark(base, first - 1)) {
                    first--;
                }
                while (at < end && isMark(base, at)) {
                    at++;
                }
                marked += at - first >= RUN_BYTES_MIN ? at - first : 0;
            }
        }
        return marked;
    }

    private static boolean isMark(@Nullable Object base, long offset) {
        try {
            return (byte) GET_BYTE.invokeExact(base, offset) == MARK;
        } catch (Throwable e) {
            throw new LinkageError("this JVM's memory cannot be read", e);
        }
    }

    private static List<String> callers() {
        return StackWalker.getInstance()
                .walk(frames ->
                        frames.filter(f -> !f.getClassName().equals(CopyCounter.class.getName()))
                                .map(f -> f.getClassName() + "." + f.getMethodName())
                                .toList());
    }
}
