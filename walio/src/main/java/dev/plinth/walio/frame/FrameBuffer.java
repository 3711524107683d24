package dev.plinth.walio.frame;

import static java.nio.ByteOrder.LITTLE_ENDIAN;

import dev.plinth.walio.io.Check;
import dev.plinth.walio.io.HugePages;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Encodes records of the write-ahead log as {@linkplain Frame frames}, and holds them until they
 * are written. Its block-aligned native memory mirrors the end of a segment. Only one thread may
 * use a buffer.
 *
 * <p>The content starts at a block boundary of the file, so its first bytes may be durable already.
 * After each commit, the start of the content moves forward in the memory, past the full blocks.
 * After {@link #padToBlock}, everything between the last frame and the next block boundary is zero.
 *
 * <p>A record's bytes are copied once, then read once for the crc while still in the CPU cache. The
 * buffer leaves five bytes for the crc's varint, which precedes the data. One crc in 16 is below
 * 2^28 and needs fewer, so the data then moves to close the gap.
 *
 * <p>Nothing is allocated, except when the memory grows. The memory starts small, and grows to the
 * buffer's capacity when a batch needs that. An ordinary buffer grows in one step, and an
 * {@linkplain #elastic elastic} one doubles. For a record that exceeds the capacity, the memory
 * grows further. If it then takes more than 16 MiB, it shrinks again afterwards.
 */
public final class FrameBuffer {
    /** The unit of writes. If direct writes would need larger blocks, we do not use them. */
    public static final int BLOCK = 4096;

    private static final ValueLayout.OfLong WORD = ValueLayout.JAVA_LONG.withOrder(LITTLE_ENDIAN);

    /** A buffer that grew for a large record keeps at most this size. */
    private static final int RETAINED_BYTES_MAX = 16 << 20;

    /**
     * How far the start of the content advances before the content is moved back to the start of
     * the memory. Moving it after each commit would copy half of a typical record once more.
     */
    private static final int SLIDE_BYTES = 128 << 10;

    private static final byte[] ZEROS = new byte[BLOCK];

    private static final int CRC_VARINT_MAX = 5;

    private static final int ELASTIC_INITIAL_BYTES = 8 * BLOCK;

    /**
     * A buffer that is not elastic begins with this size, so that its content has room to advance
     * by {@link #SLIDE_BYTES}.
     */
    private static final int INITIAL_BYTES = 2 * SLIDE_BYTES;

    // The protobuf tags of walpb.Record's fields: field number and wire type.
    private static final byte TAG_TYPE = 0x08;

    private static final byte TAG_CRC = 0x10;
    private static final byte TAG_DATA = 0x1a;

    /**
     * The largest size of a frame without its data: length word, type, crc, the data's tag and
     * length, padding.
     */
    private static final int OVERHEAD_MAX = Frame.WORD_BYTES + 2 + 1 + CRC_VARINT_MAX + 1 + 5 + 7;

    private final Crc32cChain runningCrc;
    private final int normalCapacity;

    /** Owns the memory of an elastic buffer. The garbage collector frees that of others. */
    private @Nullable Arena arena;

    private MemorySegment memory;
    private ByteBuffer view;

    /** The offset in the memory at which the last frame ends. */
    private int contentEnd;

    /** The offset in the memory at which the content starts; a block boundary. */
    private int contentStart;

    /**
     * Caches the slice of the memory for each value of {@link #contentStart}, so that a commit
     * allocates nothing.
     */
    private final @Nullable MemorySegment[] slices = new MemorySegment[SLIDE_BYTES / BLOCK];

    /**
     * Creates a buffer for records of any size.
     *
     * @param capacity how many bytes a batch may have; a multiple of {@link #BLOCK}
     */
    public FrameBuffer(Crc32cChain runningCrc, int capacity) {
        this(runningCrc, capacity, /* arena= */ null);
    }

    /** Creates a buffer that begins small, and must be {@linkplain #free freed}. */
    public static FrameBuffer elastic(Crc32cChain chain, int capacity) {
        return new FrameBuffer(chain, capacity, Arena.ofShared());
    }

    private FrameBuffer(Crc32cChain runningCrc, int capacity, @Nullable Arena arena) {
        if (capacity < 2 * BLOCK || capacity % BLOCK != 0) {
            throw new IllegalArgumentException("capacity " + capacity);
        }
        this.runningCrc = runningCrc;
        this.normalCapacity = capacity;
        this.arena = arena;
        this.memory =
                arena == null
                        ? Arena.ofAuto().allocate(Math.min(capacity, INITIAL_BYTES), BLOCK)
                        : arena.allocate(Math.min(capacity, ELASTIC_INITIAL_BYTES), BLOCK);
        this.view = memory.asByteBuffer();
    }

    /** The memory from the start of the content on; valid until the next record is added. */
    public MemorySegment content() {
        MemorySegment slice = slices[contentStart / BLOCK];
        if (slice == null) {
            slice = memory.asSlice(contentStart);
            slices[contentStart / BLOCK] = slice;
        }
        return slice;
    }

    /** Number of bytes in use, including the durable part of the first block. */
    public int usedBytes() {
        return contentEnd - contentStart;
    }

    /**
     * Whether a record with this much data fits into the buffer's capacity. One block always stays
     * free as a margin.
     */
    public boolean hasRoomFor(long dataBytes) {
        return usedBytes() + dataBytes + OVERHEAD_MAX <= normalCapacity - BLOCK;
    }

    /** Empties the buffer. */
    public void clear() {
        shrinkIfOversized(/* keptBytes= */ 0);
        contentStart = 0;
        contentEnd = 0;
    }

    /** Loads bytes that the file already contains, starting at a block boundary. */
    public void load(MemorySegment bytes) {
        clear();
        contentEnd = Math.toIntExact(bytes.byteSize());
        MemorySegment.copy(bytes, 0, memory, 0, contentEnd);
    }

    /** Adds a crc record with the current value of the running crc, which stays unchanged. */
    public void putCrcRecord() {
        ensureRoom(/* dataBytes= */ 0);
        int crc = runningCrc.value();
        long crcField = Integer.toUnsignedLong(crc);
        int start = contentEnd;
        // The type's tag and value, the crc's tag, and the crc.
        long recordBytes = 2L + 1 + Varint.size(crcField);
        long at = (long) start + Frame.WORD_BYTES;
        memory.set(ValueLayout.JAVA_BYTE, at++, TAG_TYPE);
        memory.set(ValueLayout.JAVA_BYTE, at++, (byte) Frame.TYPE_CRC);
        memory.set(ValueLayout.JAVA_BYTE, at++, TAG_CRC);
        finishFrame(start, Varint.put(memory, at, crcField), recordBytes);
    }

    public void put(int type, byte[] data, int offset, int length) {
        int dataAt = prepareRoomForData(length);
        MemorySegment.copy(data, offset, memory, ValueLayout.JAVA_BYTE, dataAt, length);
        completeRecord(type, dataAt, length);
    }

    /**
     * Adds a record whose data consists of the start of {@code head} and a part of {@code rest}.
     */
    public void put(int type, byte[] head, int headLength, byte[] rest, int offset, int length) {
        int dataAt = prepareRoomForData(headLength + length);
        MemorySegment.copy(head, 0, memory, ValueLayout.JAVA_BYTE, dataAt, headLength);
        MemorySegment.copy(
                rest, offset, memory, ValueLayout.JAVA_BYTE, (long) dataAt + headLength, length);
        completeRecord(type, dataAt, headLength + length);
    }

    public void put(int type, MemorySegment data, long offset, int length) {
        int dataAt = prepareRoomForData(length);
        MemorySegment.copy(data, offset, memory, dataAt, length);
        completeRecord(type, dataAt, length);
    }

    /**
     * Makes room for a record, and returns the offset in the memory for its data. The offset
     * assumes the crc's longest encoding, which is right for 15 of 16 records.
     */
    private int prepareRoomForData(int length) {
        ensureRoom(length);
        // Before the data come the length word, the type's tag and value, the crc's tag and value,
        // and the data's tag and length.
        return contentEnd + Frame.WORD_BYTES + 2 + 1 + CRC_VARINT_MAX + 1 + Varint.size(length);
    }

    /**
     * Completes a record whose data has been copied: adds the data to the crc, and writes the
     * fields around it.
     */
    private void completeRecord(int type, int copiedTo, int length) {
        long crc = Integer.toUnsignedLong(runningCrc.update(view, copiedTo, length));
        int crcBytes = Varint.size(crc);
        int dataAt = copiedTo - (CRC_VARINT_MAX - crcBytes);
        if (dataAt != copiedTo) {
            MemorySegment.copy(memory, copiedTo, memory, dataAt, length);
        }
        int start = contentEnd;
        long recordBytes = (long) dataAt + length - start - Frame.WORD_BYTES;
        long at = (long) start + Frame.WORD_BYTES;
        memory.set(ValueLayout.JAVA_BYTE, at++, TAG_TYPE);
        memory.set(ValueLayout.JAVA_BYTE, at++, (byte) type);
        memory.set(ValueLayout.JAVA_BYTE, at++, TAG_CRC);
        at = Varint.put(memory, at, crc);
        memory.set(ValueLayout.JAVA_BYTE, at++, TAG_DATA);
        at = Varint.put(memory, at, length);
        Check.that(at == dataAt, "a record's head ends at %d instead of %d", at, dataAt);
        finishFrame(start, (long) dataAt + length, recordBytes);
    }

    /** Writes a frame's length word and padding, and makes the frame part of the content. */
    private void finishFrame(int start, long end, long recordBytes) {
        memory.set(WORD, start, Frame.lengthWord(recordBytes));
        long at = end;
        for (int pad = Frame.paddingFor(recordBytes); pad > 0; pad--) {
            memory.set(ValueLayout.JAVA_BYTE, at++, (byte) 0);
        }
        contentEnd = Math.toIntExact(at);
        Check.that((contentEnd & 7) == 0, "a record ends at the unaligned offset %d", contentEnd);
    }

    private void ensureRoom(int dataBytes) {
        if ((long) contentEnd + dataBytes + OVERHEAD_MAX > memory.byteSize() - BLOCK) {
            moveToStart();
        }
        long needed = (long) contentEnd + dataBytes + OVERHEAD_MAX;
        if (needed > memory.byteSize() - BLOCK) {
            long capacity = (needed + 2L * BLOCK - 1) / BLOCK * BLOCK;
            if (capacity > Integer.MAX_VALUE - BLOCK) {
                throw new IllegalArgumentException(
                        "record of " + dataBytes + " bytes is too large");
            }
            // Only an elastic buffer frees its old memory at once. Any other buffer would leave it
            // to the garbage collector, so it grows to its capacity in one step.
            long grownBytes =
                    arena == null
                            ? normalCapacity
                            : Math.min(2 * memory.byteSize(), normalCapacity);
            replaceMemory((int) Math.max(capacity, grownBytes), contentEnd);
        }
    }

    /** Writes zeros from the last frame to the next block boundary. Returns that boundary. */
    public int padToBlock() {
        int blockEnd = (contentEnd + BLOCK - 1) / BLOCK * BLOCK;
        MemorySegment.copy(
                ZEROS, 0, memory, ValueLayout.JAVA_BYTE, contentEnd, blockEnd - contentEnd);
        return blockEnd - contentStart;
    }

    /**
     * Call this when everything is durable. Keeps only the last, partly filled block and returns
     * how many bytes it dropped before it.
     */
    public int dropFullBlocks() {
        int dropped = usedBytes() / BLOCK * BLOCK;
        contentStart += dropped;
        if (contentStart >= SLIDE_BYTES) {
            moveToStart();
            shrinkIfOversized(contentEnd);
        }
        return dropped;
    }

    private void moveToStart() {
        if (contentStart > 0) {
            contentEnd -= contentStart;
            MemorySegment.copy(memory, contentStart, memory, 0, contentEnd);
            contentStart = 0;
        }
    }

    private void shrinkIfOversized(int keptBytes) {
        if (memory.byteSize() > Math.max(normalCapacity, RETAINED_BYTES_MAX)) {
            replaceMemory(normalCapacity, keptBytes);
        }
    }

    private void replaceMemory(int capacity, int keptBytes) {
        Arena old = arena;
        Arena owner = old == null ? Arena.ofAuto() : Arena.ofShared();
        // The garbage collector does not count huge pages, and would free them late. So memory that
        // grows for a single large record does not use them.
        MemorySegment replacement =
                capacity == normalCapacity && capacity >= HugePages.BYTES
                        ? HugePages.allocate(owner, capacity)
                        : owner.allocate(capacity, BLOCK);
        MemorySegment.copy(memory, 0, replacement, 0, keptBytes);
        memory = replacement;
        view = replacement.asByteBuffer();
        Arrays.fill(slices, null);
        if (old != null) {
            arena = owner;
            old.close();
        }
    }

    /** Shrinks an elastic buffer to its initial size. Call this after {@link #dropFullBlocks}. */
    public void shrink() {
        if (arena != null && memory.byteSize() > ELASTIC_INITIAL_BYTES) {
            moveToStart();
            replaceMemory(ELASTIC_INITIAL_BYTES, contentEnd);
        }
    }

    /** Frees the memory of an elastic buffer, which is unusable afterwards. */
    public void free() {
        if (arena != null) {
            arena.close();
            arena = null;
        }
    }
}
