package dev.plinth.mvcc.index;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.Arrays;

/**
 * Allocates the blocks of native memory for the nodes of the {@link KeyIndex}. It cuts them from
 * larger allocations, called <em>slabs</em>, and identifies them by 32-bit references.
 *
 * <p>A reference is (slab number &lt;&lt; 16 | offset / 16). Slabs double up to 1 MiB and blocks
 * start at multiples of 64 bytes, so references can address 64 GiB. 0 never refers to a block.
 * Blocks have at most {@value TreeNodes#NODE_MAX_BYTES} bytes, and there is a free list for each of
 * their sizes ({@link #roundingStep}). The first four bytes of a block contain its size.
 *
 * <p>One writer thread at a time. Readers only follow references of a published state.
 */
final class IndexMemory implements AutoCloseable {

    static final ValueLayout.OfInt INT = ValueLayout.JAVA_INT_UNALIGNED;
    static final ValueLayout.OfLong LONG = ValueLayout.JAVA_LONG_UNALIGNED;
    static final ValueLayout.OfShort SHORT = ValueLayout.JAVA_SHORT_UNALIGNED;
    static final ValueLayout.OfByte BYTE = ValueLayout.JAVA_BYTE;

    private static final int SLAB_BYTES = 1 << 20;
    private static final int FIRST_SLAB_BYTES = 16 << 10;

    /** Block sizes are multiples of 2 to this power: 64 bytes. */
    private static final int UNIT_SHIFT = 6;

    private static final int SMALL_MAX_BYTES = 512;

    private static final int SLABS_MAX = 1 << 16;

    private final Arena arena = Arena.ofShared();

    /** References of free blocks, by their size in units of 64 bytes. */
    private final int[][] freeBlocks = new int[(TreeNodes.NODE_MAX_BYTES >> UNIT_SHIFT) + 1][0];

    private final int[] freeCounts = new int[freeBlocks.length];
    private volatile MemorySegment[] slabs = new MemorySegment[16];
    private final int slabsMax;
    private final int firstSlabBytes;
    private int slabCount;

    // The slab that new blocks are cut from, the offset of the next block in it, and its size.
    private int currentSlab;
    private int nextBlockOffset;
    private int currentSlabBytes;

    private long reservedBytes;
    private long usedBytes;
    private long liveBytes;

    IndexMemory() {
        this(SLABS_MAX, FIRST_SLAB_BYTES);
    }

    IndexMemory(int slabsMax) {
        this(slabsMax, SLAB_BYTES);
    }

    private IndexMemory(int slabsMax, int firstSlabBytes) {
        this.slabsMax = slabsMax;
        this.firstSlabBytes = firstSlabBytes;
    }

    MemorySegment slab(int ref) {
        return slabs[ref >>> 16];
    }

    /** Offset of the block in {@link #slab}. */
    static long offset(int ref) {
        return (ref & 0xFFFFL) << 4;
    }

    /**
     * A block of this size is rounded up to a multiple of the result. Large blocks have a coarse
     * step, so that there are only a few block sizes.
     *
     * <p>Many sizes would waste memory. If keys are spread evenly, all nodes grow at about the same
     * time, and leave a long free list behind for each size that they outgrow. With many sizes, the
     * index reserves 54 bytes per key while it uses 14. With few sizes, it reserves half as much.
     */
    private static int roundingStep(int bytes) {
        return bytes <= SMALL_MAX_BYTES ? 1 << UNIT_SHIFT : SMALL_MAX_BYTES;
    }

    private static int blockSize(int bytes) {
        int step = roundingStep(bytes);
        return (bytes + step - 1) / step * step;
    }

    /**
     * Allocates a block of at least {@code bytes}. Its content is undefined, except for the size
     * field.
     */
    int allocate(int bytes) {
        int size = blockSize(bytes);
        int units = size >>> UNIT_SHIFT;
        int ref = freeCounts[units] > 0 ? freeBlocks[units][--freeCounts[units]] : carve(size);
        usedBytes += size;
        liveBytes += size;
        slab(ref).set(INT, offset(ref), size);
        return ref;
    }

    /** Frees a block. No reader may be able to reach it. */
    void free(int ref) {
        retire(ref);
        freeRetired(ref);
    }

    /** Notes that a block has left the index. Readers may use it until {@link #freeRetired}. */
    void retire(int ref) {
        liveBytes -= slab(ref).get(INT, offset(ref));
    }

    /** Frees a retired block. No reader may be able to reach it. */
    void freeRetired(int ref) {
        int size = slab(ref).get(INT, offset(ref));
        usedBytes -= size;
        int units = size >>> UNIT_SHIFT;
        int[] list = freeBlocks[units];
        if (list.length == freeCounts[units]) {
            list = Arrays.copyOf(list, Math.max(16, list.length * 2));
        }
        list[freeCounts[units]++] = ref;
        freeBlocks[units] = list;
    }

    /** Number of native bytes allocated from the system. */
    long reservedBytes() {
        return reservedBytes;
    }

    /** Size of all blocks that are in use or wait for their last reader. */
    long usedBytes() {
        return usedBytes;
    }

    /** Size of the blocks that are in use and not retired. */
    long liveBytes() {
        return liveBytes;
    }

    @Override
    public void close() {
        arena.close();
    }

    /** Cuts a new block from the current slab, or from a new slab if it does not fit. */
    private int carve(int size) {
        if (nextBlockOffset + size > currentSlabBytes) {
            freeRestOfCurrentSlab();
            int slab = takeSlabNumber();
            // A new slab is as large as all earlier ones together, within the limits.
            int bytes = Math.clamp(reservedBytes, firstSlabBytes, SLAB_BYTES);
            setSlab(slab, arena.allocate(bytes, 64));
            reservedBytes += bytes;
            currentSlabBytes = bytes;
            currentSlab = slab;
            // Reference 0 means "none", so the start of the first slab stays unused.
            nextBlockOffset = slab == 0 ? 64 : 0;
        }
        int ref = currentSlab << 16 | nextBlockOffset >>> 4;
        nextBlockOffset += size;
        return ref;
    }

    /**
     * Turns what is left of the current slab into free blocks, of sizes that {@link #allocate}
     * uses.
     */
    private void freeRestOfCurrentSlab() {
        while (nextBlockOffset < currentSlabBytes) {
            int rest = currentSlabBytes - nextBlockOffset;
            int step = roundingStep(rest);
            int size = rest / step * step;
            int ref = currentSlab << 16 | nextBlockOffset >>> 4;
            slab(ref).set(INT, offset(ref), size);
            usedBytes += size; // freeRetired subtracts it again
            freeRetired(ref);
            nextBlockOffset += size;
        }
    }

    private int takeSlabNumber() {
        if (slabCount == slabsMax) {
            throw new OutOfMemoryError("the index needs more than " + slabsMax + " slabs");
        }
        return slabCount++;
    }

    private void setSlab(int slab, MemorySegment segment) {
        MemorySegment[] table = slabs;
        if (slab >= table.length) {
            table = Arrays.copyOf(table, table.length * 2);
        }
        table[slab] = segment;
        slabs = table; // also for the same array: this volatile write shows the slab to readers
    }
}
