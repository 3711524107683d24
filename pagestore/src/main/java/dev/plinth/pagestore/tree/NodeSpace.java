package dev.plinth.pagestore.tree;

import dev.plinth.pagestore.file.Pages;
import java.lang.foreign.MemorySegment;

/**
 * Shared by all nodes of a write transaction: the committed pages, the newly written bytes, and the
 * counters. Translates the position of a key into a memory segment.
 */
public final class NodeSpace {
    final Pages pages;
    final ByteArena arena;
    final TreeCounters counters;

    public NodeSpace(Pages pages, ByteArena arena, TreeCounters counters) {
        this.pages = pages;
        this.arena = arena;
        this.counters = counters;
    }

    MemorySegment segment(long place) {
        return ByteArena.contains(place) ? arena.segment(place) : pages.map();
    }

    static long offset(long place) {
        return ByteArena.contains(place) ? ByteArena.offset(place) : place;
    }
}
