package dev.plinth.raft;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;

/**
 * A sequence of encoded entries, one after the other in blocks that are used again and again.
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
    private final byte[] header = new byte[Entry.HEADER_SIZE_MAX];

    // Two rings with a slot for each entry. Their length is a power of two.
    private long[] ends = new long[SLOTS_MIN];
    private long[] terms = new long[SLOTS_MIN];
    private int firstSlot;
    private int count;

    // Like the ends of the entries, these count all bytes that were ever added.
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

    /** Returns a copy that stays valid when its block is used again. */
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

    void add(Entry entry) {
        if (entry.isContiguous()) {
            Bytes encoded = entry.encoded();
            write(encoded.array(), encoded.offset(), encoded.length());
        } else {
            write(header, 0, entry.writeHeader(header, 0));
            write(entry.dataArray(), entry.dataOffset(), entry.dataLength());
        }
        if (count == ends.length) {
            ends = doubled(ends);
            terms = doubled(terms);
            firstSlot = 0;
        }
        ends[slot(count)] = end;
        terms[slot(count)] = entry.term();
        count++;
    }

    private void write(byte[] source, int offset, int length) {
        for (int done = 0; done < length; ) {
            if (blockOf(end) == blocks.size()) {
                byte[] spare = spareBlocks.pollLast();
                blocks.add(spare == null ? new byte[BLOCK_BYTES] : spare);
            }
            int part = Math.min(length - done, BLOCK_BYTES - inBlock(end));
            System.arraycopy(source, offset + done, blocks.get(blockOf(end)), inBlock(end), part);
            done += part;
            end += part;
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
