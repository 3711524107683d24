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
 * too large for the heap. Its entries are consecutive changes of that one transaction, so they
 * share one {@code main} revision and differ in their {@code sub} revisions. Its heap use does not
 * depend on the number of entries. Immutable. Readers must keep an epoch pinned, which keeps the
 * file from being closed.
 *
 * <p>The segment's <em>image</em> in the file has three parts:
 *
 * <ol>
 *   <li>an int for the offset of each key-value pair, and one for the end of the last
 *   <li>a byte per entry that says whether it is a tombstone
 *   <li>the encoded pairs
 * </ol>
 */
public final class SpilledSegment extends RevisionSegment {
    private static final ValueLayout.OfInt OFFSET = ValueLayout.JAVA_INT_UNALIGNED;

    private final ScratchFile file;
    private final MemorySegment mappedImage;
    private final long checksum;
    private final int entryCount;
    private final long replacedBytes;

    private SpilledSegment(
            RevisionSegment first,
            ScratchFile file,
            MemorySegment image,
            int entryCount,
            long replacedBytes) {
        super(first.firstMain, first.firstSub, /* dataBytes= */ 0, /* entriesMax= */ 0);
        this.file = file;
        this.checksum = checksum(image);
        this.mappedImage = file.append(image);
        this.entryCount = entryCount;
        this.replacedBytes = replacedBytes;
    }

    /**
     * Appends closed segments to {@code file} as one segment. They must contain only changes of the
     * same transaction.
     */
    static SpilledSegment of(List<RevisionSegment> parts, ScratchFile file) {
        int count = 0;
        long pairBytes = 0;
        long replacedBytes = 0;
        for (RevisionSegment part : parts) {
            count += part.entryCount();
            replacedBytes += part.pairBytes();
            for (int entry = 0; entry < part.entryCount(); entry++) {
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
                for (int entry = 0; entry < part.entryCount(); entry++, index++) {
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
            return new SpilledSegment(parts.getFirst(), file, image, count, replacedBytes);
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
     * @throws DatabaseException.Failed if the content has changed
     */
    public void requireIntact() {
        long found = checksum(mappedImage);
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
        return mappedImage;
    }

    @Override
    public int offset(int entry) {
        return mappedImage.getAtIndex(OFFSET, entry);
    }

    @Override
    public int length(int entry) {
        return offset(entry + 1) - offset(entry);
    }

    @Override
    public void copyTo(int entry, MemorySegment target, long offset) {
        MemorySegment.copy(mappedImage, offset(entry), target, offset, length(entry));
    }

    @Override
    public boolean isTombstone(int entry) {
        return mappedImage.get(ValueLayout.JAVA_BOOLEAN, tombstoneFlagOffset(entryCount, entry));
    }

    @Override
    public int entryCountUpTo(long main) {
        return main < firstMain ? 0 : entryCount;
    }

    @Override
    public long mainRevision(int entry) {
        return firstMain;
    }

    @Override
    public int subRevision(int entry, long main) {
        return firstSub + entry;
    }

    /**
     * The total size that the replaced segments reported, so that the buffer's count of bytes stays
     * right.
     */
    @Override
    public long pairBytes() {
        return replacedBytes;
    }
}
