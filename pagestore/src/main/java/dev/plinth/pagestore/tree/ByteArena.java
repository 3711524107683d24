package dev.plinth.pagestore.tree;

import dev.plinth.pagestore.file.RetainedBytes;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * Holds the elements, keys and values that a write transaction has put, in native memory, until the
 * commit has stored them. The memory consists of chunks. It is append-only within a transaction,
 * and {@link #reset} keeps the chunks for the next one. Owned by the writer.
 *
 * <p>A <em>place</em> is a long that says where bytes are. A place that is not negative is an
 * offset in the database file's memory mapping. A negative place is a position in the arena: the 31
 * bits after the sign are the index of the chunk, and the low 32 bits are the offset in the chunk.
 */
public final class ByteArena {
    private static final int FIRST_CHUNK_BYTES = 64 << 10;
    private static final int CHUNK_BYTES_MAX = 8 << 20;

    private final List<Chunk> chunks = new ArrayList<>();
    private final RetainedBytes retained = new RetainedBytes();
    private int currentChunk = -1;

    /**
     * The memory of each chunk up to the current one. It duplicates {@link #chunks} for speed,
     * because every access to a new element looks here.
     */
    private MemorySegment[] segments = new MemorySegment[8];

    /** How many bytes of the current chunk are in use. */
    private long usedBytes;

    /** The size of all chunks in bytes. */
    private long totalBytes;

    private record Chunk(Arena arena, MemorySegment segment) {}

    /** Whether a place is in the arena, and not in the mapping. */
    static boolean isInArena(long place) {
        return place < 0;
    }

    /** Reserves contiguous bytes, and returns their place. Their content is undefined. */
    long reserve(long bytes) {
        if (currentChunk < 0 || usedBytes + bytes > segments[currentChunk].byteSize()) {
            nextChunk(bytes);
        }
        long place = Long.MIN_VALUE | (long) currentChunk << 32 | usedBytes;
        usedBytes += bytes;
        return place;
    }

    MemorySegment segment(long place) {
        return segments[(int) (place >>> 32) & 0x7FFF_FFFF];
    }

    static long offset(long place) {
        return place & 0xFFFF_FFFFL;
    }

    private void nextChunk(long bytes) {
        currentChunk++;
        usedBytes = 0;
        // Chunks from earlier transactions may be too small.
        while (currentChunk < chunks.size()
                && chunks.get(currentChunk).segment.byteSize() < bytes) {
            release(chunks.remove(currentChunk));
        }
        if (currentChunk == chunks.size()) {
            long grown =
                    chunks.isEmpty()
                            ? FIRST_CHUNK_BYTES
                            : Math.min(CHUNK_BYTES_MAX, chunks.getLast().segment.byteSize() * 2);
            Arena arena = Arena.ofShared();
            MemorySegment segment = arena.allocate(Math.max(grown, bytes), Long.BYTES);
            chunks.add(new Chunk(arena, segment));
            totalBytes += segment.byteSize();
        }
        if (currentChunk == segments.length) {
            segments = Arrays.copyOf(segments, 2 * currentChunk);
        }
        segments[currentChunk] = chunks.get(currentChunk).segment;
    }

    /**
     * Discards the content. Keeps about as much memory as recent transactions have needed, and
     * frees the rest.
     */
    public void reset() {
        long needed = 0;
        for (int i = 0; i <= currentChunk && i < chunks.size(); i++) {
            needed += chunks.get(i).segment.byteSize();
        }
        long limit = retained.updateLimit(needed);
        while (totalBytes > limit) {
            release(chunks.removeLast());
        }
        currentChunk = -1;
        usedBytes = 0;
    }

    private void release(Chunk chunk) {
        totalBytes -= chunk.segment.byteSize();
        chunk.arena.close();
    }

    /** Frees all but a small chunk. Only between transactions. */
    public void shrink() {
        while (totalBytes > RetainedBytes.BYTES_AFTER_SHRINK) {
            release(chunks.removeLast());
        }
    }

    public void close() {
        while (!chunks.isEmpty()) {
            release(chunks.removeLast());
        }
        currentChunk = -1;
        usedBytes = 0;
    }
}
