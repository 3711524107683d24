package dev.plinth.walio.io;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.List;

/**
 * A shared memory mapping of a file, valid until {@link #close}. Any thread may read it.
 *
 * <p>Closing waits for a handshake with every thread of the JVM, so close rarely and never on a hot
 * path. Reading after that throws {@link IllegalStateException}; it does not crash.
 */
public interface Mapping extends AutoCloseable {
    /** What {@link #deviceReads} returns if it cannot tell. */
    long UNKNOWN = 0;

    /** The mapped bytes; read-only, unless they are from {@link DiskFile#mapForOverwriting}. */
    MemorySegment segment();

    /**
     * The mapped bytes, accessible only while {@code scope} is open. This lets a reader lose access
     * before the mapping ends: later reads get a clear exception, without the cost of unmapping.
     * The caller must close the scope before the mapping.
     */
    default MemorySegment segment(Arena scope) {
        return segment().reinterpret(scope, /* cleanup= */ null);
    }

    /** {@code madvise} for a part of the mapping. The start is rounded down to a page boundary. */
    void advise(Advice advice, long offset, long length) throws IOException;

    /** A part of a mapping. */
    record Range(long offset, long length) {}

    /**
     * {@code mincore}: the parts of a range that are not in the page cache. Empty if that is
     * unknown. The parts are widened to whole pages of the kernel, which may have up to 64 KiB,
     * because it does not drop a part of a page from its cache.
     */
    default List<Range> uncached(long offset, long length) {
        return List.of();
    }

    /**
     * A number that grows whenever any program reads from the device that holds the file; {@link
     * #UNKNOWN} if it cannot be read.
     */
    default long deviceReads() {
        return UNKNOWN;
    }

    /** {@code mlock}: keeps a part of the mapping in memory. */
    void lockInMemory(long offset, long length) throws IOException;

    /**
     * {@code munlock}: undoes {@link #lockInMemory}. The default implementation does nothing, so
     * that the pages stay locked until {@link #close}.
     */
    default void unlock(long offset, long length) throws IOException {}

    /** Unmaps. Closing twice does nothing. */
    @Override
    void close();
}
