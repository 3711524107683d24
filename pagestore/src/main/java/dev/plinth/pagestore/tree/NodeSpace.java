package dev.plinth.pagestore.tree;

import dev.plinth.pagestore.file.Pages;
import dev.plinth.pagestore.format.BranchPage;
import dev.plinth.pagestore.format.Bytes;
import dev.plinth.pagestore.format.LeafPage;
import dev.plinth.pagestore.format.ValueSource;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.ArrayList;
import java.util.List;

/**
 * The memory that all {@link PageNode}s of a write transaction share: the committed pages, and the
 * elements that the transaction has added. It also has the transaction's counters. A <em>place</em>
 * is a long that says where bytes are: either an offset in the file's memory mapping, or a position
 * in the {@link ByteArena}, which holds the added elements.
 *
 * <p>An <em>element</em> is the fixed-size header of one key in a page. A new element has the same
 * form as a committed one, and its key and value follow it directly. So a node reads and copies
 * both kinds in the same way.
 */
public final class NodeSpace {
    /**
     * Marks a new leaf element that has a reference to a {@link ValueSource} in place of its value.
     */
    private static final int IN_SOURCE_FLAG = 0x02;

    final Pages pages;
    final ByteArena arena;
    final TreeCounters counters;
    final Descent descent = new Descent();

    /** Whether nodes must be divided into exactly the pages that bbolt would write. */
    final boolean followsBbolt;

    boolean hasPuts;

    private final List<ValueSource> sources = new ArrayList<>();

    public NodeSpace(Pages pages, ByteArena arena, TreeCounters counters, boolean followsBbolt) {
        this.pages = pages;
        this.arena = arena;
        this.counters = counters;
        this.followsBbolt = followsBbolt;
    }

    /** Whether the transaction has inserted or replaced any element so far. */
    public boolean hasPuts() {
        return hasPuts;
    }

    /** Stores a leaf element, and returns its place. */
    long storeLeafElement(byte[] key, int keyLength, byte[] value, boolean isBucket) {
        long place =
                storeElementAndKey(key, keyLength, flags(isBucket), value.length, value.length);
        long at = ByteArena.offset(place) + Elements.SIZE + keyLength;
        MemorySegment.copy(value, 0, arena.segment(place), ValueLayout.JAVA_BYTE, at, value.length);
        return place;
    }

    /** Stores a leaf element, and returns its place. */
    long storeLeafElement(byte[] key, int keyLength, MemorySegment value, boolean isBucket) {
        int valueSize = (int) value.byteSize();
        long place = storeElementAndKey(key, keyLength, flags(isBucket), valueSize, valueSize);
        long at = ByteArena.offset(place) + Elements.SIZE + keyLength;
        MemorySegment.copy(value, 0, arena.segment(place), at, valueSize);
        return place;
    }

    /**
     * Stores a leaf element whose value stays in {@code source}, and returns its place. Instead of
     * the value, it stores two ints: the source's index in {@link #sources}, and the value's number
     * within that source.
     */
    @SuppressWarnings("ReferenceEquality") // a miss only lists a source twice
    long storeLeafElement(byte[] key, ValueSource source, int valueNumber) {
        if (sources.isEmpty() || sources.getLast() != source) {
            sources.add(source);
        }
        long place =
                storeElementAndKey(
                        key, key.length, IN_SOURCE_FLAG, source.length(valueNumber), Long.BYTES);
        long reference = (sources.size() - 1L) << 32 | Integer.toUnsignedLong(valueNumber);
        arena.segment(place)
                .set(Bytes.LONG, ByteArena.offset(place) + Elements.SIZE + key.length, reference);
        return place;
    }

    private static int flags(boolean isBucket) {
        return isBucket ? LeafPage.BUCKET_FLAG : 0;
    }

    /**
     * Stores a leaf element and its key, reserves {@code room} bytes after the key, and returns the
     * element's place.
     */
    private long storeElementAndKey(byte[] key, int keyLength, int flags, int valueSize, int room) {
        long place = arena.reserve((long) Elements.SIZE + keyLength + room);
        MemorySegment target = arena.segment(place);
        long at = ByteArena.offset(place);
        LeafPage.writeElement(target, at, flags, Elements.SIZE, keyLength, valueSize);
        MemorySegment.copy(key, 0, target, ValueLayout.JAVA_BYTE, at + Elements.SIZE, keyLength);
        return place;
    }

    /**
     * Stores a branch element with a copy of the key at {@code keyPlace}, and returns the element's
     * place.
     */
    long storeBranchElement(long keyPlace, int keySize, long child) {
        long place = arena.reserve((long) Elements.SIZE + keySize);
        MemorySegment target = arena.segment(place);
        long at = ByteArena.offset(place);
        BranchPage.writeElement(target, at, Elements.SIZE, keySize, child);
        MemorySegment.copy(
                segment(keyPlace), offset(keyPlace), target, at + Elements.SIZE, keySize);
        return place;
    }

    /** Whether the value of the leaf element at a place is still in its source. */
    boolean isInSource(long place) {
        return ByteArena.isInArena(place)
                && LeafPage.flags(arena.segment(place), ByteArena.offset(place)) == IN_SOURCE_FLAG;
    }

    /**
     * Copies an element whose value is in its source, like {@link Elements#copy}.
     *
     * @param elementOffset offset of the element in {@code target}
     * @param keyOffset offset of its key in {@code target}
     * @return where the value ends in the target
     */
    long copyFromSource(long place, MemorySegment target, long elementOffset, long keyOffset) {
        MemorySegment stored = arena.segment(place);
        long at = ByteArena.offset(place);
        int keySize = LeafPage.keySize(stored, at);
        int valueSize = LeafPage.valueSize(stored, at);
        LeafPage.writeElement(
                target,
                elementOffset,
                /* flags= */ 0,
                (int) (keyOffset - elementOffset),
                keySize,
                valueSize);
        MemorySegment.copy(stored, at + Elements.SIZE, target, keyOffset, keySize);
        long reference = stored.get(Bytes.LONG, at + Elements.SIZE + keySize);
        sources.get((int) (reference >>> 32)).copyTo((int) reference, target, keyOffset + keySize);
        return keyOffset + keySize + valueSize;
    }

    MemorySegment segment(long place) {
        return ByteArena.isInArena(place) ? arena.segment(place) : pages.map();
    }

    static long offset(long place) {
        return ByteArena.isInArena(place) ? ByteArena.offset(place) : place;
    }
}
