package dev.plinth.mvcc.buffer;

import dev.plinth.mvcc.codec.Crc32c;
import dev.plinth.pagestore.error.DatabaseException;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.List;

/**
 * A segment of the write buffer that was moved to a {@link ScratchFile}, because its transaction is
 * too large for the heap. It has consecutive changes of that one transaction. The heap that it
 * takes does not depend on their number. Immutable. Readers must keep an epoch pinned, which keeps
 * the file from being closed.
 *
 * <p>The segment's <em>image</em> in the file has three parts: an int for the offset of each
 * encoded pair and one for the end of the last, a byte per entry that says whether it is a
 * tombstone, and the pairs.
 */
public final class SpilledSegment extends RevisionSegment {
    private static final ValueLayout.OfInt OFFSET = ValueLayout.JAVA_INT_UNALIGNED;

    private final ScratchFile file;
    private final MemorySegment mapped;
    private final long checksum;
    private final int count;
    private final long countedBytes;

    private SpilledSegment(
            RevisionSegment first, ScratchFile file, MemorySegment image, int count, long bytes) {
        super(first.firstMain, first.firstSub, /* dataBytes= */ 0, /* entriesMax= */ 0);
        this.file = file;
        this.checksum = checksum(image);
        this.mapped = file.append(image);
        this.count = count;
        this.countedBytes = bytes;
    }

    /**
     * Appends closed segments to {@code file} as one segment. They must contain only changes of the
     * same transaction.
     */
    static SpilledSegment of(List<RevisionSegment> parts, ScratchFile file) {
        int count = 0;
        long pairBytes = 0;
        long countedBytes = 0;
        for (RevisionSegment part : parts) {
            count += part.entries();
            countedBytes += part.bytes();
            for (int entry = 0; entry < part.entries(); entry++) {
                pairBytes += part.length(entry);
            }
        }
        try (Arena arena = Arena.ofConfined()) {
            // The pairs begin after the last flag.
            int at = Math.toIntExact(tombstoneFlagOffset(count, count));
            // The size must fit into an int, because the offsets are ints.
            int imageBytes = Math.toIntExact(at + pairBytes);
            MemorySegment image = arena.allocate(imageBytes);
            int index = 0;
            for (RevisionSegment part : parts) {
                for (int entry = 0; entry < part.entries(); entry++, index++) {
                    image.setAtIndex(OFFSET, index, at);
                    image.set(
                            ValueLayout.JAVA_BOOLEAN,
                            tombstoneFlagOffset(count, index),
                            part.isTombstone(entry));
                    part.copyTo(entry, image, at);
                    at += part.length(entry);
                }
            }
            image.setAtIndex(OFFSET, count, at);
            return new SpilledSegment(parts.getFirst(), file, image, count, countedBytes);
        }
    }

    private static long tombstoneFlagOffset(int count, int entry) {
        return (count + 1L) * Integer.BYTES + entry;
    }

    private static long checksum(MemorySegment bytes) {
        Crc32c crc = new Crc32c();
        crc.update(bytes);
        return crc.value();
    }

    /**
     * Checks that the file still has what was written. It is never synced, so nothing else reports
     * that the kernel has failed to write a page and then dropped it.
     *
     * @throws DatabaseException.Failed if it does not
     */
    public void requireIntact() {
        long found = checksum(mapped);
        if (found != checksum) {
            throw new DatabaseException.Failed(
                    file.path(),
                    "read",
                    new IOException("expected checksum " + checksum + ", found " + found));
        }
    }

    ScratchFile file() {
        return file;
    }

    @Override
    public int entry(long main, int sub) {
        return sub - firstSub;
    }

    @Override
    public MemorySegment memory(int entry) {
        return mapped;
    }

    @Override
    public int offset(int entry) {
        return mapped.getAtIndex(OFFSET, entry);
    }

    @Override
    public int length(int entry) {
        return offset(entry + 1) - offset(entry);
    }

    @Override
    public void copyTo(int entry, MemorySegment target, long offset) {
        MemorySegment.copy(mapped, offset(entry), target, offset, length(entry));
    }

    @Override
    public boolean isTombstone(int entry) {
        return mapped.get(ValueLayout.JAVA_BOOLEAN, tombstoneFlagOffset(count, entry));
    }

    @Override
    public int entriesUpTo(long main) {
        return main < firstMain ? 0 : count;
    }

    @Override
    public long main(int entry) {
        return firstMain;
    }

    @Override
    public int sub(int entry, long main) {
        return firstSub + entry;
    }

    /**
     * The total size that the replaced segments reported, so that the buffer's count of bytes stays
     * right.
     */
    @Override
    public long bytes() {
        return countedBytes;
    }
}
