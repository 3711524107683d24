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
    private static final int BLOCK_SHIFT = 16;
    static final int BLOCK_BYTES = 1 << BLOCK_SHIFT;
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
        return (int) (startOffset(position + 1) - startOffset(position));
    }

    private long startOffset(int position) {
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
        long from = startOffset(position);
        for (int done = 0; done < encoded.length; ) {
            int inBlock = offsetInBlock(from + done);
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
        return (int) ((offset >> BLOCK_SHIFT) - (begin >> BLOCK_SHIFT));
    }

    private static int offsetInBlock(long offset) {
        return (int) offset & (BLOCK_BYTES - 1);
    }

    /**
     * Reserves space at the end for these entries. The caller fills it, and then passes it to
     * {@link #add}. Only one such space may be in use at a time.
     */
    ReservedSpace reserve(List<Entry> entries) {
        int first = blockOf(end);
        byte[] @Nullable [] targets =
                new byte[blockOf(end + EntryList.encodedSize(entries) - 1) - first + 1][];
        for (int i = 0; i < targets.length; i++) {
            targets[i] = first + i < blocks.size() ? blocks.get(first + i) : spareBlocks.pollLast();
        }
        return new ReservedSpace(entries, targets, offsetInBlock(end));
    }

    /** Adds the entries of a filled space. Nothing may have changed since it was reserved. */
    void add(ReservedSpace space) {
        // Skip the targets that are in the list already.
        for (int i = blocks.size() - blockOf(end); i < space.targets.length; i++) {
            blocks.add(space.target(i));
        }
        for (Entry entry : space.entries) {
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
    static final class ReservedSpace {
        private final List<Entry> entries;

        /** The blocks to write to. A null stands for a block that is not allocated yet. */
        private final byte[] @Nullable [] targets;

        /** Where to write next, counted from the start of the first target. */
        private long writeOffset;

        private ReservedSpace(List<Entry> entries, byte[] @Nullable [] targets, int writeOffset) {
            this.entries = entries;
            this.targets = targets;
            this.writeOffset = writeOffset;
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
                int part = Math.min(length - done, BLOCK_BYTES - offsetInBlock(writeOffset));
                byte[] block = target((int) (writeOffset >> BLOCK_SHIFT));
                System.arraycopy(source, offset + done, block, offsetInBlock(writeOffset), part);
                done += part;
                writeOffset += part;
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
        end = startOffset(kept);
        count = kept;
    }

    /** Removes the first {@code dropped} entries. */
    void dropFirst(int dropped) {
        long newBegin = startOffset(dropped);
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
    long allocatedBytes() {
        return (long) (blocks.size() + spareBlocks.size()) * BLOCK_BYTES;
    }
}
