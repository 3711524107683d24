package dev.plinth.raft;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Holds the older raft entries of a {@link MemoryStorage} in encoded form, one after the other in
 * byte arrays (blocks) that are reused.
 *
 * <p>As objects, thousands of entries would be copied by every young collection, and end up as
 * garbage in the old generation. Here the collector has nothing to do with them. In return, reading
 * an entry copies it. Positions count from the first remaining entry. Not thread-safe.
 */
final class PackedEntries {
    private static final int SHIFT = 16;
    static final int BLOCK_BYTES = 1 << SHIFT;
    private static final int SLOTS_MIN = 64;

    /** The first block contains {@link #begin}. An entry may continue in the next block. */
    private final List<byte[]> blocks = new ArrayList<>();

    private final ArrayDeque<byte[]> spareBlocks = new ArrayDeque<>();

    // Two rings with a slot for each entry: where its bytes end, and its term. Their length is a
    // power of two.
    private long[] ends = new long[SLOTS_MIN];
    private long[] terms = new long[SLOTS_MIN];
    private int firstSlot;
    private int count;

    // Where the first entry begins and the last one ends. Like the values in "ends", these offsets
    // count from the first byte that was ever added.
    private long begin;
    private long end;

    int count() {
        return count;
    }

    /** Encoded size of all entries. */
    long bytes() {
        return end - begin;
    }

    long term(int position) {
        return terms[slot(position)];
    }

    int size(int position) {
        return (int) (start(position + 1) - start(position));
    }

    private long start(int position) {
        return position == 0 ? begin : ends[slot(position - 1)];
    }

    private int slot(int position) {
        return (firstSlot + position) & (ends.length - 1);
    }

    /**
     * Decodes an entry from a copy of its bytes, so that it stays valid when its block is used
     * again.
     */
    Entry get(int position) {
        byte[] encoded = new byte[size(position)];
        long from = start(position);
        for (int done = 0; done < encoded.length; ) {
            int inBlock = inBlock(from + done);
            int part = Math.min(encoded.length - done, BLOCK_BYTES - inBlock);
            System.arraycopy(blocks.get(blockOf(from + done)), inBlock, encoded, done, part);
            done += part;
        }
        try {
            return Entry.decode(encoded, 0, encoded.length);
        } catch (RaftDecodeException e) {
            throw new IllegalStateException("the log in memory is damaged", e);
        }
    }

    private int blockOf(long offset) {
        return (int) ((offset >> SHIFT) - (begin >> SHIFT));
    }

    private static int inBlock(long offset) {
        return (int) offset & (BLOCK_BYTES - 1);
    }

    /**
     * Sets aside space at the end for these entries. The caller fills it, and then passes it to
     * {@link #add}. Only one such room may be in use at a time.
     */
    Room reserve(List<Entry> entries) {
        int first = blockOf(end);
        byte[] @Nullable [] targets =
                new byte[blockOf(end + EntryList.encodedSize(entries) - 1) - first + 1][];
        for (int i = 0; i < targets.length; i++) {
            targets[i] = first + i < blocks.size() ? blocks.get(first + i) : spareBlocks.pollLast();
        }
        return new Room(entries, targets, inBlock(end));
    }

    /**
     * Adds the entries of a room that is filled. Nothing may have changed since it was reserved.
     */
    void add(Room room) {
        // Skip the targets that are in the list already.
        for (int i = blocks.size() - blockOf(end); i < room.targets.length; i++) {
            blocks.add(room.target(i));
        }
        for (Entry entry : room.entries) {
            if (count == ends.length) {
                ends = doubled(ends);
                terms = doubled(terms);
                firstSlot = 0;
            }
            end += entry.encodedSize();
            ends[slot(count)] = end;
            terms[slot(count)] = entry.term();
            count++;
        }
    }

    /**
     * The space that is reserved for some entries. Nobody reads there, so filling it needs no lock.
     */
    static final class Room {
        private final List<Entry> entries;

        /** The blocks to write to. A null stands for a block that is not allocated yet. */
        private final byte[] @Nullable [] targets;

        /** Where to write next, counted from the start of the first target. */
        private long position;

        private Room(List<Entry> entries, byte[] @Nullable [] targets, int position) {
            this.entries = entries;
            this.targets = targets;
            this.position = position;
        }

        void fill() {
            byte[] header = new byte[Entry.HEADER_SIZE_MAX];
            for (Entry entry : entries) {
                if (entry.isContiguous()) {
                    Bytes encoded = entry.encoded();
                    write(encoded.array(), encoded.offset(), encoded.length());
                } else {
                    write(header, 0, entry.writeHeader(header, 0));
                    write(entry.dataArray(), entry.dataOffset(), entry.dataLength());
                }
            }
        }

        private void write(byte[] source, int offset, int length) {
            for (int done = 0; done < length; ) {
                int part = Math.min(length - done, BLOCK_BYTES - inBlock(position));
                byte[] block = target((int) (position >> SHIFT));
                System.arraycopy(source, offset + done, block, inBlock(position), part);
                done += part;
                position += part;
            }
        }

        private byte[] target(int i) {
            byte[] block = targets[i];
            if (block == null) {
                block = new byte[BLOCK_BYTES];
                targets[i] = block;
            }
            return block;
        }
    }

    private long[] doubled(long[] ring) {
        long[] longer = new long[2 * ring.length];
        System.arraycopy(ring, firstSlot, longer, 0, ring.length - firstSlot);
        System.arraycopy(ring, 0, longer, ring.length - firstSlot, firstSlot);
        return longer;
    }

    /** Keeps only the first {@code kept} entries. */
    void truncate(int kept) {
        end = start(kept);
        count = kept;
    }

    /** Removes the first {@code dropped} entries. */
    void drop(int dropped) {
        long newBegin = start(dropped);
        List<byte[]> freed = blocks.subList(0, blockOf(newBegin));
        spareBlocks.addAll(freed);
        freed.clear();
        begin = newBegin;
        firstSlot = slot(dropped);
        count -= dropped;
        // After a burst of large entries, most of their memory goes back to the heap.
        while (spareBlocks.size() > blocks.size()) {
            spareBlocks.removeLast();
        }
    }

    /** The memory of all blocks, including the spare ones. */
    long reservedBytes() {
        return (long) (blocks.size() + spareBlocks.size()) * BLOCK_BYTES;
    }
}
