package dev.plinth.pagestore.file;

import dev.plinth.walio.io.Check;
import dev.plinth.walio.io.DiskFile;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.zip.CRC32C;

/**
 * The content of all pages of one commit, in native memory, until they are written. Runs (a page
 * with its overflow pages) are allocated one after another. So pages that are adjacent in the file
 * and were allocated in that order are also adjacent in memory, and can be written together. The
 * memory consists of <em>chunks</em>, which later commits reuse. Owned by the writer.
 *
 * <p>After {@link #buildInMapping}, runs that lie within the existing file are built directly in
 * its mapping, and need neither memory here nor a write call.
 */
public final class CommitBuffer {
    /**
     * A new chunk's size depends on how much memory is already used, so that small commits take
     * little.
     */
    private static final long CHUNK_BYTES_MIN = 1 << 16;

    private static final long CHUNK_BYTES_MAX = 1 << 20;

    /** For sorting, a page id and the number of its run are packed into one long. */
    private static final int RUN_BITS = 24;

    /**
     * How much to write before telling the device to start on it. Also, {@link #gatherAdjacentRuns}
     * stops once it has gathered this much.
     */
    private static final long EARLY_WRITEBACK_BYTES = 1 << 20;

    /**
     * No write call crosses a file offset that is a multiple of this; see {@link #writeInParts}.
     */
    private static final long WRITE_CALL_BYTES_MAX = UnsyncedPages.WRITE_BEHIND_PIECE_BYTES;

    private static final int ALIGNMENT = 4096;

    /** In {@link #chunkOf}, marks a run that is built in the file's mapping. */
    private static final int IN_MAPPING = -1;

    private final int pageSize;

    /** The mapping that {@link #buildInMapping} has given; empty if runs are built in chunks. */
    private MemorySegment mapped = MemorySegment.NULL;

    private final List<Chunk> chunks = new ArrayList<>();
    private final RetainedBytes retained = new RetainedBytes();
    private int currentChunk = -1;

    /** How many bytes of the current chunk are in use. */
    private long usedBytes;

    private long allocatedBytes;

    // For each run: its first page, its byte offset in its chunk, its length in pages, and its
    // chunk.
    private long[] firstPages = new long[64];
    private long[] offsets = new long[64];
    private int[] lengths = new int[64];
    private int[] chunkOf = new int[64];
    private int runCount;

    /** How many of the runs contain pages of the tree; -1 means all of them. */
    private int treeRuns = -1;

    /** First page and length of each run that the commit frees. */
    private long[] freed = new long[64];

    private int freedLength;

    private record Chunk(Arena arena, MemorySegment segment) {}

    public CommitBuffer(int pageSize) {
        this.pageSize = pageSize;
    }

    /** Lets this commit build its runs in a {@link WritableMapping}, as far as that reaches. */
    public void buildInMapping(MemorySegment mapping) {
        mapped = mapping;
    }

    /** Adds a run. Its content is undefined. */
    public void add(long page, long runLength) {
        long bytes = runLength * pageSize;
        boolean isInMapping = page * pageSize + bytes <= mapped.byteSize();
        if (!isInMapping
                && (currentChunk < 0
                        || usedBytes + bytes > chunks.get(currentChunk).segment.byteSize())) {
            nextChunk(bytes);
        }
        if (runCount == firstPages.length) {
            firstPages = Arrays.copyOf(firstPages, runCount * 2);
            offsets = Arrays.copyOf(offsets, runCount * 2);
            lengths = Arrays.copyOf(lengths, runCount * 2);
            chunkOf = Arrays.copyOf(chunkOf, runCount * 2);
        }
        firstPages[runCount] = page;
        offsets[runCount] = isInMapping ? 0 : usedBytes;
        lengths[runCount] = Math.toIntExact(runLength);
        chunkOf[runCount] = isInMapping ? IN_MAPPING : currentChunk;
        runCount++;
        usedBytes += isInMapping ? 0 : bytes;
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
            Arena arena = Arena.ofShared();
            long size = Math.clamp(allocatedBytes, CHUNK_BYTES_MIN, CHUNK_BYTES_MAX);
            MemorySegment segment = arena.allocate(Math.max(size, bytes), ALIGNMENT);
            chunks.add(new Chunk(arena, segment));
            allocatedBytes += segment.byteSize();
        }
    }

    /** Notes a run that the commit frees. */
    public void recordFreed(long page, long runLength) {
        if (freedLength == freed.length) {
            freed = Arrays.copyOf(freed, freedLength * 2);
        }
        freed[freedLength++] = page;
        freed[freedLength++] = runLength;
    }

    /** The first page and the length of each run that the commit frees. */
    public long[] freedRuns() {
        return Arrays.copyOf(freed, freedLength);
    }

    /** Stores the checksums of all pages in {@code sums}. No run may be built in the mapping. */
    void storeChecksums(PageSums sums) {
        CRC32C crc = new CRC32C();
        for (int run = 0; run < runCount; run++) {
            MemorySegment bytes = chunks.get(chunkOf[run]).segment;
            sums.update(firstPages[run], lengths[run], bytes, offsets[run], crc);
        }
    }

    /** Undoes {@link #storeChecksums} after a failed write: the pages then have no checksums. */
    void forgetChecksums(PageSums sums) {
        for (int run = 0; run < runCount; run++) {
            for (int i = 0; i < lengths[run]; i++) {
                sums.set(firstPages[run] + i, PageSums.NONE);
            }
        }
    }

    /** The memory of the last run added. */
    public MemorySegment lastRunSegment() {
        int run = runCount - 1;
        // Return only the run's part of the mapping, so that no mistake can reach a committed page.
        return chunkOf[run] == IN_MAPPING
                ? mapped.asSlice(firstPages[run] * pageSize, runBytes(run))
                : chunks.get(currentChunk).segment;
    }

    /** Where the last run added starts in {@link #lastRunSegment}. */
    public long lastRunOffset() {
        return offsets[runCount - 1];
    }

    public int runCount() {
        return runCount;
    }

    /**
     * Marks the end of the tree's pages. Runs added from now on belong to the list of free pages.
     */
    public void markEndOfTree() {
        treeRuns = runCount;
        mapped = MemorySegment.NULL;
    }

    /** Number of runs with pages of the tree. These come first. */
    public int treeRunCount() {
        return treeRuns < 0 ? runCount : treeRuns;
    }

    /** First page of a run; runs are numbered in the order of adding. */
    public long firstPageOf(int run) {
        return firstPages[run];
    }

    public int runLength(int run) {
        return lengths[run];
    }

    /**
     * Writes all runs in page order, combining adjacent ones.
     *
     * @param startsWritebackEarly tell the device to start writing while more data follows; useful
     *     if a sync comes next
     * @return the number of write calls
     */
    public int writeTo(DiskFile file, boolean startsWritebackEarly) throws IOException {
        long[] order = bufferedRunsByPage();
        requireNoOverlap(order);
        int calls = 0;
        int from = 0;
        long writebackEnd = 0;
        long bytesSinceWriteback = 0;
        List<MemorySegment> pieces = new ArrayList<>();
        while (from < order.length) {
            int to = gatherAdjacentRuns(order, from, pieces);
            long position = fileOffsetAt(order, from);
            long length = fileOffsetAt(order, to - 1) + runBytes(runAt(order, to - 1)) - position;
            calls +=
                    position % WRITE_CALL_BYTES_MAX + length <= WRITE_CALL_BYTES_MAX
                            ? write(file, pieces, position)
                            : writeInParts(file, pieces, position);
            bytesSinceWriteback += length;
            pieces.clear();
            from = to;
            if (startsWritebackEarly
                    && bytesSinceWriteback >= EARLY_WRITEBACK_BYTES
                    && from < order.length) {
                long next = fileOffsetAt(order, from);
                file.startWriteback(writebackEnd, next - writebackEnd);
                writebackEnd = next;
                bytesSinceWriteback = 0;
            }
        }
        return calls;
    }

    /**
     * Returns the runs that are built in chunks, sorted by page. Each element has the run's first
     * page in its high bits, and the run's number in its low bits.
     */
    private long[] bufferedRunsByPage() {
        long[] order = new long[runCount];
        int count = 0;
        for (int i = 0; i < runCount; i++) {
            Check.that(
                    firstPages[i] <= Long.MAX_VALUE >>> RUN_BITS && i < 1 << RUN_BITS,
                    "page %d in run %d cannot be sorted",
                    firstPages[i],
                    i);
            if (chunkOf[i] != IN_MAPPING) {
                order[count++] = firstPages[i] << RUN_BITS | i;
            }
        }
        Arrays.sort(order, 0, count);
        return count == runCount ? order : Arrays.copyOf(order, count);
    }

    /**
     * Writes pieces one after another with one call, if there are any. Returns the number of calls.
     */
    private static int write(DiskFile file, List<MemorySegment> pieces, long position)
            throws IOException {
        if (pieces.size() == 1) {
            file.pwrite(pieces.getFirst(), position);
        } else if (!pieces.isEmpty()) {
            file.pwritev(pieces, position);
        }
        return pieces.isEmpty() ? 0 : 1;
    }

    /**
     * Writes with calls of at most {@link #WRITE_CALL_BYTES_MAX}, and returns their number. Linux
     * may cache all the bytes of a call as one unit (a folio), and writes a unit back only as a
     * whole. So a longer call would keep {@link UnsyncedPages} from writing back small pieces. A
     * later write to a single page also takes longer the larger its folio is.
     */
    private static int writeInParts(DiskFile file, List<MemorySegment> pieces, long position)
            throws IOException {
        List<MemorySegment> part = new ArrayList<>();
        int calls = 0;
        long start = position;
        long end = position;
        for (MemorySegment piece : pieces) {
            for (long offset = 0; offset < piece.byteSize(); ) {
                long length =
                        Math.min(
                                piece.byteSize() - offset,
                                WRITE_CALL_BYTES_MAX - end % WRITE_CALL_BYTES_MAX);
                part.add(piece.asSlice(offset, length));
                offset += length;
                end += length;
                if (end % WRITE_CALL_BYTES_MAX == 0) {
                    calls += write(file, part, start);
                    part.clear();
                    start = end;
                }
            }
        }
        return calls + write(file, part, start);
    }

    /**
     * Throws if runs overlap each other or a meta page. This runs before the first write, so that
     * the file keeps its last state.
     */
    private void requireNoOverlap(long[] order) {
        // Pages 0 and 1 are the meta pages.
        long end = 2;
        for (int i = 0; i < order.length; i++) {
            int run = runAt(order, i);
            Check.that(firstPages[run] >= end, "a commit would overwrite page %d", firstPages[run]);
            end = firstPages[run] + lengths[run];
        }
    }

    /**
     * Adds the memory of runs that are adjacent in the file to {@code pieces}, beginning at {@code
     * order[from]}. Runs that are also adjacent in memory become one piece. Returns the index in
     * {@code order} after the last run.
     */
    private int gatherAdjacentRuns(long[] order, int from, List<MemorySegment> pieces) {
        int first = runAt(order, from);
        long start = offsets[first];
        long end = start + runBytes(first);
        int chunkIndex = chunkOf[first];
        long nextPage = firstPages[first] + lengths[first];
        int to = from + 1;
        long bytes = runBytes(first);
        while (to < order.length
                && firstPages[runAt(order, to)] == nextPage
                && bytes < EARLY_WRITEBACK_BYTES) {
            int run = runAt(order, to);
            if (chunkOf[run] != chunkIndex || offsets[run] != end) {
                pieces.add(chunks.get(chunkIndex).segment.asSlice(start, end - start));
                chunkIndex = chunkOf[run];
                start = offsets[run];
                end = start;
            }
            end += runBytes(run);
            bytes += runBytes(run);
            nextPage += lengths[run];
            to++;
        }
        pieces.add(chunks.get(chunkIndex).segment.asSlice(start, end - start));
        return to;
    }

    private long fileOffsetAt(long[] order, int index) {
        return (order[index] >>> RUN_BITS) * pageSize;
    }

    private static int runAt(long[] order, int index) {
        return (int) (order[index] & (1L << RUN_BITS) - 1);
    }

    private long runBytes(int run) {
        return (long) lengths[run] * pageSize;
    }

    /** Forgets all runs, and frees the memory beyond what recent commits have needed. */
    public void reset() {
        long needed = 0;
        for (int i = 0; i <= currentChunk && i < chunks.size(); i++) {
            needed += chunks.get(i).segment.byteSize();
        }
        long limit = retained.updateLimit(needed);
        while (allocatedBytes > limit) {
            release(chunks.removeLast());
        }
        mapped = MemorySegment.NULL;
        currentChunk = -1;
        usedBytes = 0;
        runCount = 0;
        freedLength = 0;
        treeRuns = -1;
    }

    private void release(Chunk released) {
        allocatedBytes -= released.segment.byteSize();
        released.arena.close();
    }

    /** Frees all but a small chunk. Call this only between transactions. */
    public void shrink() {
        while (allocatedBytes > RetainedBytes.BYTES_AFTER_SHRINK) {
            release(chunks.removeLast());
        }
    }

    public void close() {
        while (!chunks.isEmpty()) {
            release(chunks.removeLast());
        }
        reset();
    }
}
