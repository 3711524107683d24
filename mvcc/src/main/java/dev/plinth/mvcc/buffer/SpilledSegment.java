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
 * takes does not depend on their number. Immutable. Readers must keep an epoch pinned, as for the
 * page store.
 *
 * <p>The file has the offset of each pair and of the end, then a byte per entry that marks a
 * tombstone, then the pairs.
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
        super(first.firstMain, first.firstSub, 0, 0);
        this.file = file;
        this.checksum = checksum(image);
        this.mapped = file.append(image);
        this.count = count;
        this.countedBytes = bytes;
    }

    /** Joins closed segments that have nothing but changes of the same transaction. */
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
            int at = Math.toIntExact(markOffset(count, count));
            // The offsets are ints.
            int imageBytes = Math.toIntExact(at + pairBytes);
            MemorySegment image = arena.allocate(imageBytes);
            int index = 0;
            for (RevisionSegment part : parts) {
                for (int entry = 0; entry < part.entries(); entry++, index++) {
                    image.setAtIndex(OFFSET, index, at);
                    image.set(
                            ValueLayout.JAVA_BOOLEAN,
                            markOffset(count, index),
                            part.isTombstone(entry));
                    part.copyTo(entry, image, at);
                    at += part.length(entry);
                }
            }
            image.setAtIndex(OFFSET, count, at);
            return new SpilledSegment(parts.getFirst(), file, image, count, countedBytes);
        }
    }

    private static long markOffset(int count, int entry) {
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
        return mapped.get(ValueLayout.JAVA_BOOLEAN, markOffset(count, entry));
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

    /** The same as for the segments that this one has replaced. */
    @Override
    public long bytes() {
        return countedBytes;
    }
}
