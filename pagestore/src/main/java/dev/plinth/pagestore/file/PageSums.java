package dev.plinth.pagestore.file;

import dev.plinth.pagestore.error.DamagedPage;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.format.BranchPage;
import dev.plinth.pagestore.format.Bytes;
import dev.plinth.pagestore.format.KeyText;
import dev.plinth.pagestore.format.LeafPage;
import dev.plinth.pagestore.format.PageHeader;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;
import java.util.zip.CRC32C;

/**
 * Holds the CRC-32C of each database page in memory, and checks pages against it. It takes four
 * bytes per page. bbolt's format has no room for checksums, so {@link SavedSums} stores them beside
 * the file.
 *
 * <p>The writer sets a page's checksum before it publishes the state with that page, and does not
 * change it while anyone can read the page. So readers need no lock.
 */
public final class PageSums {
    /** Stands for a page without a checksum. */
    static final int NONE = 0;

    private static final int CHUNK_SHIFT = 12;
    private static final int CHUNK_PAGES = 1 << CHUNK_SHIFT;
    private static final int PAGES_AT_ONCE = 16;
    private static final int KEY_BYTES_SHOWN = 64;
    private static final int VALUE_BYTES_SHOWN = 512;

    /** The smallest size of the kernel's pages. */
    private static final int MEMORY_PAGE_BYTES = 4096;

    private static final VarHandle BYTE = ValueLayout.JAVA_BYTE.varHandle();

    private final Path file;
    private final int pageSize;
    private volatile int[][] chunks = new int[0][];
    private volatile Consumer<DamagedPage> listener = _ -> {};

    PageSums(Path file, int pageSize) {
        this.file = file;
        this.pageSize = pageSize;
    }

    /** Sets the listener for failed checks. It runs on the thread that has made the check. */
    public void onDamage(Consumer<DamagedPage> newListener) {
        listener = newListener;
    }

    public boolean isEmpty() {
        return chunks.length == 0;
    }

    void clear() {
        chunks = new int[0][];
    }

    int get(long page) {
        int[][] current = chunks;
        long chunk = page >>> CHUNK_SHIFT;
        return chunk < current.length ? current[(int) chunk][(int) page & (CHUNK_PAGES - 1)] : NONE;
    }

    /** Sets a page's checksum. Only the writer may call this. */
    void set(long page, int sum) {
        int[][] current = chunks;
        int chunk = Math.toIntExact(page >>> CHUNK_SHIFT);
        if (chunk >= current.length) {
            int known = current.length;
            current = Arrays.copyOf(current, chunk + 1);
            for (int i = known; i <= chunk; i++) {
                current[i] = new int[CHUNK_PAGES];
            }
            chunks = current;
        }
        current[chunk][(int) page & (CHUNK_PAGES - 1)] = sum;
    }

    /**
     * Computes and sets the checksums of {@code count} pages from {@code first} on, whose content
     * is at an offset in {@code bytes}. Only the writer may call this.
     */
    void update(long first, long count, MemorySegment bytes, long offset, CRC32C crc) {
        for (long done = 0; done < count; done += PAGES_AT_ONCE) {
            int pages = (int) Math.min(PAGES_AT_ONCE, count - done);
            ByteBuffer part = faultInAsBuffer(bytes, offset + done * pageSize, pages);
            for (int i = 0; i < pages; i++) {
                set(first + done + i, sum(crc, part.limit((i + 1) * pageSize)));
            }
        }
    }

    /** Whether the bytes at an offset match the page's checksum. True if it has none. */
    public boolean matches(long page, MemorySegment bytes, long offset) {
        int expected = get(page);
        return expected == NONE || expected == compute(bytes, offset);
    }

    private int compute(MemorySegment bytes, long offset) {
        return sum(new CRC32C(), faultInAsBuffer(bytes, offset, /* pages= */ 1));
    }

    private ByteBuffer faultInAsBuffer(MemorySegment bytes, long offset, int pages) {
        // Touch each page first. If the device cannot read a mapped page, that throws here, while
        // the same fault within the CRC's machine code would crash the JVM.
        long length = (long) pages * pageSize;
        for (long at = 0; at < length; at += MEMORY_PAGE_BYTES) {
            var _ = (byte) BYTE.getOpaque(bytes, offset + at);
        }
        return bytes.asSlice(offset, length).asByteBuffer();
    }

    /** The checksum of the rest of the buffer, which it consumes. Never {@link #NONE}. */
    private static int sum(CRC32C crc, ByteBuffer page) {
        crc.reset();
        crc.update(page);
        int sum = (int) crc.getValue();
        return sum == NONE ? 1 : sum;
    }

    /**
     * Checks {@code count} pages from {@code first} on, whose content is at an offset in {@code
     * bytes}.
     *
     * @throws DatabaseException.Corrupted if one of them is damaged
     */
    void requireMatch(long first, long count, MemorySegment bytes, long offset) {
        for (long i = 0; i < count; i++) {
            if (!matches(first + i, bytes, offset + i * pageSize)) {
                throw reportDamage(first + i, bytes.asSlice(offset, count * pageSize));
            }
        }
    }

    /**
     * Tells the listener that a page is damaged, and returns the error for its reader.
     *
     * @param run the bytes of the run (a page with its overflow pages) that contains the damage, to
     *     name its keys; empty if it is not known
     */
    public DatabaseException.Corrupted reportDamage(long page, MemorySegment run) {
        List<String> keys = new ArrayList<>();
        List<byte[]> values = new ArrayList<>();
        // The page is damaged, so none of its counts, positions and sizes can be trusted.
        long elementsMax = Math.max(0, run.byteSize() - PageHeader.SIZE) / LeafPage.ELEMENT_SIZE;
        for (int i = 0; i < elementsMax && i < PageHeader.count(run, 0); i++) {
            long element = LeafPage.element(0, i);
            boolean isBranch = PageHeader.flags(run, 0) == PageHeader.BRANCH;
            long at =
                    isBranch
                            ? BranchPage.keyOffset(run, element)
                            : LeafPage.keyOffset(run, element);
            int length =
                    isBranch ? BranchPage.keySize(run, element) : LeafPage.keySize(run, element);
            byte[] key = copyIfInside(run, at, Math.min(length, KEY_BYTES_SHOWN));
            if (key.length > 0) {
                keys.add(KeyText.printableOrHex(key));
            }
            if (!isBranch) {
                values.add(
                        copyIfInside(
                                run,
                                at + length,
                                Math.min(LeafPage.valueSize(run, element), VALUE_BYTES_SHOWN)));
            }
        }
        String range =
                keys.isEmpty()
                        ? ""
                        : " in the keys from " + keys.getFirst() + " to " + keys.getLast();
        var error = new DatabaseException.Corrupted(file, page, "checksum mismatch" + range);
        listener.accept(new DamagedPage(error, values));
        return error;
    }

    private static byte[] copyIfInside(MemorySegment run, long at, int length) {
        return at < 0 || length < 0 || at > run.byteSize() - length
                ? new byte[0]
                : Bytes.copy(run, at, length);
    }
}
