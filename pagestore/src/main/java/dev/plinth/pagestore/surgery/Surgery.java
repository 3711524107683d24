package dev.plinth.pagestore.surgery;

import dev.plinth.pagestore.format.BranchPage;
import dev.plinth.pagestore.format.LeafPage;
import dev.plinth.pagestore.format.Meta;
import dev.plinth.pagestore.format.PageHeader;
import dev.plinth.pagestore.inspect.RawPages;
import dev.plinth.pagestore.inspect.RawRun;
import dev.plinth.walio.io.Disk;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * Applies the repairs that an operator has chosen to a damaged database file. It changes the pages
 * in place, so make a copy first ({@link FileCopy}). Each operation is durable on return. The file
 * is not locked. Not thread-safe.
 *
 * <p>The operations are those of {@code bbolt surgery}, and the pages written are identical to
 * bbolt's. A <em>run</em> is a page together with its overflow pages.
 */
public final class Surgery {
    /** As the end of a range of elements, this means "through the last element". */
    public static final int TO_END = -1;

    private final Disk disk;
    private final Path path;

    /** Prepares operations on a file. */
    public Surgery(Disk disk, Path path) {
        this.disk = disk;
        this.path = path;
    }

    /**
     * Copies the older meta page over the newer one. This undoes the last transaction, if no
     * transaction has overwritten pages of the older state yet. Does not check the checksums.
     */
    public void revertMetaPage() {
        long newer;
        try (RawPages pages = RawPages.open(disk, path);
                RawRun meta0 = pages.read(0);
                RawRun meta1 = pages.read(1)) {
            newer = Long.compareUnsigned(meta0.meta().txid(), meta1.meta().txid()) < 0 ? 1 : 0;
        }
        copyPage(1 - newer, newer);
    }

    /** Copies a page with its overflow pages to another place, and adjusts its id. */
    public void copyPage(long from, long to) {
        try (RawPages pages = RawPages.openForWriting(disk, path);
                RawRun run = pages.read(from)) {
            PageHeader.setId(run.segment(), 0, to);
            pages.write(run, run.overflow() + 1);
            pages.sync();
        }
    }

    /**
     * Deletes all elements of a branch or leaf.
     *
     * @return whether pages may have leaked, so that they are neither used nor in the free list
     */
    public boolean clearPage(long page) {
        return clearElements(page, 0, TO_END);
    }

    /**
     * Deletes the elements of a branch or leaf from one index (inclusive) to another (exclusive).
     *
     * @return whether pages may have leaked, so that they are neither used nor in the free list
     */
    public boolean clearElements(long page, int from, int to) {
        try (RawPages pages = RawPages.openForWriting(disk, path);
                RawRun run = pages.read(page)) {
            boolean isBranch = run.flags() == PageHeader.BRANCH;
            if (!isBranch && run.flags() != PageHeader.LEAF) {
                throw new SurgeryException("can't clear elements in \"" + run.type() + "\" page");
            }
            int count = run.count();
            if (count == 0) {
                return false;
            }
            requireRange(from, to, count);
            long usedBytes =
                    to == TO_END || to == count
                            ? keepFirstElements(run, from)
                            : rewriteWithoutRange(run, isBranch, from, to, count);
            // The remaining data may need fewer overflow pages.
            long overflowBefore = run.overflow();
            long overflow = Math.max(1, (usedBytes + pages.pageSize() - 1) / pages.pageSize()) - 1;
            PageHeader.setOverflow(run.segment(), 0, overflow);
            pages.write(run, overflow + 1);
            pages.sync();
            return isBranch || overflow != overflowBefore;
        }
    }

    private static void requireRange(int from, int to, int count) {
        if (from < 0 || from >= count) {
            throw new SurgeryException(
                    "the start index (" + from + ") is out of range [0, " + count + ")");
        }
        if (to != TO_END && (to < 0 || to > count)) {
            throw new SurgeryException(
                    "the end index (" + to + ") is out of range [0, " + count + "]");
        }
        if (to != TO_END && from > to) {
            throw new SurgeryException(
                    "the start index (" + from + ") is bigger than the end index (" + to + ")");
        }
        if (from == to) {
            throw new SurgeryException(
                    "invalid: the start index ("
                            + from
                            + ") is equal to the end index ("
                            + to
                            + ")");
        }
    }

    /**
     * Keeps only the elements below an index, without moving them.
     *
     * @return where the last remaining element's data ends. There is a gap before the data, where
     *     the headers of the deleted elements were
     */
    private static long keepFirstElements(RawRun run, int keep) {
        long end = PageHeader.SIZE;
        for (int i = 0; i < keep; i++) {
            end = Math.max(end, dataEnd(run, i));
        }
        PageHeader.setCount(run.segment(), 0, keep);
        return end;
    }

    /** The offset of an element's header. These have the same size in branches and leaves. */
    private static long elementOffset(int index) {
        return LeafPage.element(0, index);
    }

    private static long dataEnd(RawRun run, int index) {
        long element = elementOffset(index);
        MemorySegment segment = run.segment();
        return run.flags() == PageHeader.BRANCH
                ? BranchPage.keyOffset(segment, element) + run.key(index).length
                : LeafPage.keyOffset(segment, element)
                        + run.key(index).length
                        + run.value(index).length;
    }

    private record Element(int flags, long child, byte[] key, byte[] value) {}

    /**
     * Rewrites {@code run} in memory without the elements from {@code from} up to {@code to}.
     *
     * @return where the last remaining element's data ends
     */
    private static long rewriteWithoutRange(
            RawRun run, boolean isBranch, int from, int to, int count) {
        List<Element> kept = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            if (i < from || i >= to) {
                kept.add(
                        isBranch
                                ? new Element(/* flags= */ 0, run.child(i), run.key(i), new byte[0])
                                : new Element(
                                        run.elementFlags(i),
                                        /* child= */ 0,
                                        run.key(i),
                                        run.value(i)));
            }
        }
        // The data begins after the last element's header.
        long size = elementOffset(kept.size());
        for (Element each : kept) {
            size += each.key.length + each.value.length;
        }
        if (size > run.sizeBytes()) {
            throw new SurgeryException(
                    "the elements share bytes: "
                            + size
                            + " are needed for a page of "
                            + run.sizeBytes());
        }
        MemorySegment segment = run.segment();
        PageHeader.setCount(segment, 0, kept.size());
        long at = elementOffset(kept.size());
        for (int i = 0; i < kept.size(); i++) {
            Element each = kept.get(i);
            long element = elementOffset(i);
            int position = (int) (at - element);
            if (isBranch) {
                BranchPage.writeElement(segment, element, position, each.key.length, each.child);
            } else {
                LeafPage.writeElement(
                        segment, element, each.flags, position, each.key.length, each.value.length);
            }
            at = append(segment, append(segment, at, each.key), each.value);
        }
        return at;
    }

    private static long append(MemorySegment segment, long at, byte[] bytes) {
        MemorySegment.copy(MemorySegment.ofArray(bytes), 0, segment, at, bytes.length);
        return at + bytes.length;
    }

    /**
     * Removes the list of free pages from both meta pages. The next program that opens the file
     * scans the trees instead.
     */
    public void abandonFreelist() {
        try (RawPages pages = RawPages.openForWriting(disk, path)) {
            for (long page = 0; page < 2; page++) {
                try (RawRun run = pages.read(page)) {
                    Meta.writeNoFreelist(run.segment(), 0);
                    pages.write(run, run.overflow() + 1);
                }
            }
            pages.sync();
        }
    }

    /**
     * Whether the newer meta page refers to a stored list of free pages. "Newer" depends on the
     * transaction id alone.
     *
     * @throws dev.plinth.pagestore.error.DatabaseException.Corrupted if the file does not have two
     *     meta pages
     */
    public boolean hasFreelist() {
        int pageSize;
        try (RawPages pages = RawPages.open(disk, path)) {
            pageSize = pages.pageSize();
        }
        Meta meta0 = MetaPage.read(disk, path, /* index= */ 0, pageSize).fields();
        Meta meta1 = MetaPage.read(disk, path, /* index= */ 1, pageSize).fields();
        return (Long.compareUnsigned(meta0.txid(), meta1.txid()) > 0 ? meta0 : meta1)
                .isFreelistPersisted();
    }
}
