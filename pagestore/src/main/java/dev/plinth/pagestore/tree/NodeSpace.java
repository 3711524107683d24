package dev.plinth.pagestore.tree;

import dev.plinth.pagestore.file.Pages;
import dev.plinth.pagestore.format.ValueSource;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.ArrayList;
import java.util.List;

/**
 * Shared by all nodes of a write transaction: the committed pages, the newly written bytes, and the
 * counters. Translates the position of a key into a memory segment.
 */
public final class NodeSpace {
    final Pages pages;
    final ByteArena arena;
    final TreeCounters counters;
    private final List<ValueSource> sources = new ArrayList<>();

    public NodeSpace(Pages pages, ByteArena arena, TreeCounters counters) {
        this.pages = pages;
        this.arena = arena;
        this.counters = counters;
    }

    /**
     * Stores a key, followed by two numbers in place of its value: which source, and which value.
     */
    @SuppressWarnings("ReferenceEquality") // only saves a slot
    long refer(byte[] key, ValueSource source, int number) {
        if (sources.isEmpty() || sources.getLast() != source) {
            sources.add(source);
        }
        long place = arena.reserve((long) key.length + Long.BYTES);
        MemorySegment target = arena.segment(place);
        long at = ByteArena.offset(place);
        MemorySegment.copy(key, 0, target, ValueLayout.JAVA_BYTE, at, key.length);
        long reference = (sources.size() - 1L) << 32 | Integer.toUnsignedLong(number);
        target.set(ValueLayout.JAVA_LONG_UNALIGNED, at + key.length, reference);
        return place;
    }

    /** Copies the key that {@link #refer} has stored, and then its value from the source. */
    void copyReferred(long place, int keySize, MemorySegment target, long offset) {
        MemorySegment stored = arena.segment(place);
        long at = ByteArena.offset(place);
        MemorySegment.copy(stored, at, target, offset, keySize);
        long reference = stored.get(ValueLayout.JAVA_LONG_UNALIGNED, at + keySize);
        sources.get((int) (reference >>> 32)).copyTo((int) reference, target, offset + keySize);
    }

    MemorySegment segment(long place) {
        return ByteArena.contains(place) ? arena.segment(place) : pages.map();
    }

    static long offset(long place) {
        return ByteArena.contains(place) ? ByteArena.offset(place) : place;
    }
}
