package dev.plinth.pagestore.freelist;

import dev.plinth.pagestore.format.Bytes;
import dev.plinth.pagestore.format.FreelistPage;
import dev.plinth.walio.io.Check;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import java.util.BitSet;
import java.util.function.LongPredicate;

/**
 * Mirrors the list of free pages as it is stored in the file, so that {@link BitmapFreelist} can
 * write only the parts that change. Each free page's id has a fixed slot in the list. The ids are
 * not sorted; the format allows that. A new page takes the slot of one that was removed. So a
 * commit changes only a few neighbouring slots, however long the list is. {@link #applyChanges}
 * reports which pages of the list changed.
 *
 * <p>Takes 8 bytes of heap for each listed page and 4 for each page of the file. Owned by the
 * writer.
 */
final class StoredFreelistMirror {
    private static final int NONE = 0;

    private final int longsPerPage;

    /** For each slot, the id of its free page. */
    private long[] ids;

    private int size;

    /** For each page, its slot plus one, or {@link #NONE}. */
    private int[] slots;

    private final LongList added = new LongList();
    private final LongList removed = new LongList();

    /** Creates a list with the members of a set in ascending order. */
    StoredFreelistMirror(PageSet pages, int pageSize) {
        longsPerPage = pageSize / Long.BYTES;
        ids = pages.toArray();
        size = ids.length;
        slots = new int[size == 0 ? 64 : Math.toIntExact(ids[size - 1] + 1)];
        for (int slot = 0; slot < size; slot++) {
            slots[(int) ids[slot]] = slot + 1;
        }
    }

    /** Notes a page that joins the list at the next {@link #applyChanges}. */
    void add(long page) {
        added.add(page);
    }

    void remove(long page) {
        removed.add(page);
    }

    int size() {
        return size;
    }

    /**
     * Assigns slots to the pages added since the last call, and frees those of removed pages.
     *
     * @param isReservedForList tests whether a page is reserved for storing the list itself. The
     *     list alternates between two areas of such pages: each commit frees one area and takes the
     *     other. The freed pages then get the slots of the taken ones
     * @param changed receives the pages of the list whose content has changed
     */
    void applyChanges(LongPredicate isReservedForList, BitSet changed) {
        int oldSize = size;
        long[] addedPages = moveMatchesToFront(added, isReservedForList);
        long[] removedPages = moveMatchesToFront(removed, isReservedForList);
        int replaced = Math.min(addedPages.length, removedPages.length);
        for (int i = 0; i < replaced; i++) {
            put(addedPages[i], vacateSlot(removedPages[i]), changed);
        }
        for (int i = replaced; i < addedPages.length; i++) {
            append(addedPages[i], changed);
        }
        if (replaced < removedPages.length) {
            fillHoles(Arrays.copyOfRange(removedPages, replaced, removedPages.length), changed);
        }
        // If the count is too large for the page header, it is "escaped": it is stored before the
        // ids. So when that begins or ends, all ids move by one slot.
        if (FreelistPage.isEscaped(oldSize) != FreelistPage.isEscaped(size)) {
            changed.set(0, listPageOf(Math.max(oldSize, size)) + 1);
        }
        added.truncate(0);
        removed.truncate(0);
    }

    private static long[] moveMatchesToFront(LongList pages, LongPredicate matches) {
        long[] all = pages.toArray();
        long[] ordered = new long[all.length];
        int at = 0;
        for (long page : all) {
            if (matches.test(page)) {
                ordered[at++] = page;
            }
        }
        for (long page : all) {
            if (!matches.test(page)) {
                ordered[at++] = page;
            }
        }
        return ordered;
    }

    /** Removes a page from {@link #slots}, and returns the slot that it had. */
    private int vacateSlot(long page) {
        int slot = slots[(int) page] - 1;
        Check.that(slot >= 0 && ids[slot] == page, "page %d is not listed", page);
        slots[(int) page] = NONE;
        return slot;
    }

    private void put(long page, int slot, BitSet changed) {
        if (page >= slots.length) {
            slots = Arrays.copyOf(slots, Math.max(Math.toIntExact(page + 1), slots.length * 2));
        }
        Check.that(slots[(int) page] == NONE, "page %d is listed twice", page);
        ids[slot] = page;
        slots[(int) page] = slot + 1;
        changed.set(listPageOf(slot));
    }

    private void append(long page, BitSet changed) {
        if (size == ids.length) {
            ids = Arrays.copyOf(ids, Math.max(64, size * 2));
        }
        put(page, size++, changed);
    }

    /** Fills the slots of removed pages with pages from the end of the list. */
    private void fillHoles(long[] removedPages, BitSet changed) {
        int[] holes = new int[removedPages.length];
        for (int i = 0; i < removedPages.length; i++) {
            holes[i] = vacateSlot(removedPages[i]);
            ids[holes[i]] = NONE;
        }
        int newSize = size - holes.length;
        int last = size;
        for (int hole : holes) {
            if (hole < newSize) {
                do {
                    last--;
                } while (ids[last] == NONE);
                long moved = ids[last];
                vacateSlot(moved);
                put(moved, hole, changed);
            }
        }
        size = newSize;
    }

    /** Which page of the stored list contains a slot, counted from 0. */
    private int listPageOf(int slot) {
        return (slot + FreelistPage.idsStart(size) / Long.BYTES) / longsPerPage;
    }

    /**
     * Writes some pages of the list: their ids, then zeros after the last one.
     *
     * @param target exactly the pages starting at {@code firstPage}; the caller writes their header
     */
    void copyTo(MemorySegment target, int firstPage) {
        long start = FreelistPage.idsStart(size);
        long pagesStart = (long) firstPage * longsPerPage * Long.BYTES;
        int slot = (int) Math.max(0, (pagesStart - start) / Long.BYTES);
        long at = Math.max(0, start - pagesStart);
        long room = (target.byteSize() - at) / Long.BYTES;
        int count = (int) Math.clamp(size - (long) slot, 0, room);
        MemorySegment.copy(ids, slot, target, Bytes.LONG, at, count);
        target.asSlice(at + (long) count * Long.BYTES).fill((byte) 0);
    }
}
