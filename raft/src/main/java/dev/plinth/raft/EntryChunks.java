package dev.plinth.raft;

import dev.plinth.raft.encoding.U64;
import java.util.Arrays;
import java.util.List;

/**
 * Holds the recent raft entries of a {@link MemoryStorage}, as a growing sequence that can be
 * truncated at both ends. It consists of <em>chunks</em>, which are arrays with {@value
 * #CHUNK_SLOTS} slots. Each slot is written once and never overwritten, so views of a chunk never
 * change. Truncating in the middle of a chunk copies its remaining entries to a new chunk, so
 * removed entries stay in memory only as long as someone has a view of them.
 *
 * <p>Needs little more than a reference (4 bytes) per entry, and copies no entries while growing. A
 * slice that spans several chunks copies the references. Positions count from the first remaining
 * entry. Not thread-safe.
 */
final class EntryChunks {
    private static final int SHIFT = 7;
    private static final int CHUNK_SLOTS = 1 << SHIFT;
    private static final int CHUNKS_MIN = 8;

    private Entry[][] chunks = new Entry[CHUNKS_MIN][];

    /** Slot of the first entry in the first chunk. */
    private int start;

    private int count;

    /** Encoded size of all entries. */
    private long bytes;

    int count() {
        return count;
    }

    long bytes() {
        return bytes;
    }

    Entry get(int position) {
        int slot = start + position;
        return chunks[slot >> SHIFT][slot & (CHUNK_SLOTS - 1)];
    }

    void add(List<Entry> entries) {
        int slot = start + count;
        reserve(slot + entries.size());
        for (int i = 0; i < entries.size(); i++, slot++) {
            Entry[] chunk = chunks[slot >> SHIFT];
            if (chunk == null) {
                chunk = new Entry[CHUNK_SLOTS];
                chunks[slot >> SHIFT] = chunk;
            }
            Entry entry = entries.get(i);
            chunk[slot & (CHUNK_SLOTS - 1)] = entry;
            bytes += entry.encodedSize();
        }
        count += entries.size();
    }

    private void reserve(int slots) {
        int needed = (slots + CHUNK_SLOTS - 1) >> SHIFT;
        if (needed > chunks.length) {
            chunks = Arrays.copyOf(chunks, Math.max(needed, 2 * chunks.length));
        }
    }

    /** Keeps only the first {@code kept} entries. */
    void truncate(int kept) {
        if (kept == count) {
            return;
        }
        for (int i = kept; i < count; i++) {
            bytes -= get(i).encodedSize();
        }
        int end = start + kept;
        int slotsInLastChunk = end & (CHUNK_SLOTS - 1);
        int lastChunk = end >> SHIFT;
        if (slotsInLastChunk != 0) {
            Entry[] shorter = new Entry[CHUNK_SLOTS];
            System.arraycopy(chunks[lastChunk], 0, shorter, 0, slotsInLastChunk);
            chunks[lastChunk] = shorter;
            lastChunk++;
        }
        Arrays.fill(chunks, lastChunk, chunks.length, null);
        count = kept;
    }

    /** Removes the first {@code dropped} entries. */
    void dropFirst(int dropped) {
        for (int i = 0; i < dropped; i++) {
            bytes -= get(i).encodedSize();
        }
        int slot = start + dropped;
        int wholeChunks = slot >> SHIFT;
        if (wholeChunks > 0) {
            System.arraycopy(chunks, wholeChunks, chunks, 0, chunks.length - wholeChunks);
            Arrays.fill(chunks, chunks.length - wholeChunks, chunks.length, null);
        }
        start = slot & (CHUNK_SLOTS - 1);
        count -= dropped;
        if (start > 0) {
            Entry[] rest = new Entry[CHUNK_SLOTS];
            System.arraycopy(chunks[0], start, rest, start, CHUNK_SLOTS - start);
            chunks[0] = rest;
        }
    }

    /**
     * The entries in {@code [lo, hi)}, up to an encoded size of {@code sizeMax} bytes, but at least
     * one.
     */
    List<Entry> slice(int lo, int hi, long sizeMax) {
        int slot = start + lo;
        int inChunk = slot & (CHUNK_SLOTS - 1);
        if (inChunk + hi - lo <= CHUNK_SLOTS) {
            List<Entry> view = EntryList.of(chunks[slot >> SHIFT], inChunk, inChunk + hi - lo);
            return EntryList.limitSize(view, sizeMax);
        }
        Entry[] copy = new Entry[countWithin(lo, hi, sizeMax)];
        for (int i = 0; i < copy.length; i++) {
            copy[i] = get(lo + i);
        }
        return EntryList.of(copy, 0, copy.length);
    }

    /** Number of entries from {@code lo} on that fit into {@code sizeMax} bytes; at least one. */
    private int countWithin(int lo, int hi, long sizeMax) {
        long size = get(lo).encodedSize();
        int at = lo + 1;
        for (; at < hi; at++) {
            size += get(at).encodedSize();
            if (U64.gt(size, sizeMax)) {
                break;
            }
        }
        return at - lo;
    }
}
