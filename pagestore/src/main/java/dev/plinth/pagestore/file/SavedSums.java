package dev.plinth.pagestore.file;

import dev.plinth.pagestore.format.Meta;
import dev.plinth.walio.io.SideFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.IntBuffer;
import java.util.BitSet;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.zip.CRC32C;

/**
 * Saves the page checksums ({@link PageSums}) of the durable state in the {@link SideFile} {@code
 * NAME.sums.N}, and loads them when the database is opened. The meta page stores the <em>mark</em>,
 * a hash that identifies the saved records. Each checkpoint appends the checksums of each group of
 * 32 pages that has changed, before it writes its meta page. Free pages have no checksum there, so
 * a start finds them without reading the trees.
 *
 * <pre>
 *   record:  groups of { u32 number, u32 checksum [32] }
 * </pre>
 *
 * <p>The writer calls {@link #committed}. Everything else is for the thread that opens the file or
 * makes a checkpoint.
 */
public final class SavedSums {
    private static final System.Logger LOG = System.getLogger("dev.plinth.pagestore");
    static final String KIND = "sums";
    private static final int FORMAT = 1;
    private static final int GROUP_PAGES = 32;
    private static final int GROUP_BYTES = Integer.BYTES * (1 + GROUP_PAGES);
    private static final int GROUPS_PER_RECORD = 1024;

    /**
     * After this many checkpoints, the side file is written anew. A start reads the records one by
     * one, so even small ones must not pile up.
     */
    private static final int CHECKPOINTS_PER_FILE = 256;

    /**
     * The runs of adjacent pages that a commit has written and freed, each as its first page and
     * its length.
     */
    private record Commit(long txid, long[] written, long[] freed) {}

    private final PageFile pageFile;
    private final PageSums sums;
    private final SideFile file;
    private final Queue<Commit> commits = new ConcurrentLinkedQueue<>();

    /** The pages of the state that was found or saved last. */
    private final BitSet usedPages = new BitSet();

    private MetaMarks found = MetaMarks.NONE;
    private long lastMark = SideFile.NO_MARK;
    private int checkpointsInFile;

    SavedSums(PageFile pageFile, PageSums sums) {
        this.pageFile = pageFile;
        this.sums = sums;
        this.file = pageFile.sideFile(KIND, FORMAT);
    }

    /** Reads the checksums of the file's active state, if it has any. */
    public void load(boolean isWritable) throws IOException {
        MetaPages metas = pageFile.readMetas();
        long pages = metas.active(pageFile.path()).highWaterMark();
        MetaMarks marks =
                MetaMarks.read(pageFile.file(), (long) metas.activeIndex() * pageFile.pageSize());
        if (marks.sums() == SideFile.NO_MARK
                || Long.compareUnsigned(pages, pageFile.fileBytes() / pageFile.pageSize()) > 0) {
            return;
        }
        try {
            if (isWritable) {
                // A copy from another machine carries its side files after its last page.
                Trailer.unpack(pageFile, pages * pageFile.pageSize(), marks);
            }
            long[] positions = file.open(marks.sums(), isWritable);
            for (long position : positions) {
                applyRecord(
                        ByteBuffer.wrap(file.read(position))
                                .order(ByteOrder.LITTLE_ENDIAN)
                                .asIntBuffer(),
                        pages);
            }
            // The first records have all groups. Each later one counts as a checkpoint.
            checkpointsInFile = positions.length - groupCount(pages) / GROUPS_PER_RECORD;
            found = marks;
            lastMark = marks.sums();
        } catch (IOException e) {
            sums.clear();
            usedPages.clear();
            file.close();
            if (isWritable) {
                LOG.log(
                        System.Logger.Level.WARNING,
                        "cannot use the saved checksums; computing new ones: error={0}",
                        e.getMessage());
            }
        }
    }

    private void applyRecord(IntBuffer record, long pages) {
        int[] group = new int[1 + GROUP_PAGES];
        while (record.remaining() >= group.length) {
            record.get(group);
            long first = Integer.toUnsignedLong(group[0]) * GROUP_PAGES;
            // Earlier states may have been longer.
            for (int i = 0; i < GROUP_PAGES && first + i < pages; i++) {
                sums.set(first + i, group[1 + i]);
                usedPages.set((int) (first + i), group[1 + i] != PageSums.NONE);
            }
        }
    }

    /** The mark of the state that was found or saved last. */
    public long lastMark() {
        return lastMark;
    }

    /** Whether {@link #load} has found checksums. */
    public boolean isLoaded() {
        return found.sums() != SideFile.NO_MARK;
    }

    /**
     * The mark that the database's user had set in the state that was found. It is {@link
     * SideFile#NO_MARK} unless the checksums were loaded.
     */
    public long callerMark() {
        return found.caller();
    }

    /** The free pages of the state that was loaded. */
    public long[] freePages(long highWaterMark) {
        BitSet free = new BitSet();
        free.set(2, Math.toIntExact(highWaterMark)); // pages 0 and 1 are the meta pages
        free.andNot(usedPages);
        return free.stream().asLongStream().toArray();
    }

    /** Computes the checksums of a state that has none, from its pages as they are. */
    public void compute(Pages pages, long[] freePages) {
        usedPages.set(2, Math.toIntExact(pages.highWaterMark()));
        for (long page : freePages) {
            usedPages.clear((int) page);
        }
        CRC32C crc = new CRC32C();
        for (int page = usedPages.nextSetBit(0); page >= 0; page = usedPages.nextSetBit(page + 1)) {
            sums.update(page, /* count= */ 1, pages.map(), (long) page * pages.pageSize(), crc);
        }
    }

    /**
     * Notes which pages a commit has written and freed, for the next {@link #save}. Call this
     * before the commit is published.
     */
    public void committed(long txid, CommitBuffer buffer) {
        long[] written = new long[2 * buffer.runCount()];
        for (int run = 0; run < buffer.runCount(); run++) {
            written[2 * run] = buffer.page(run);
            written[2 * run + 1] = buffer.runLength(run);
        }
        commits.add(new Commit(txid, written, buffer.freedRuns()));
    }

    /**
     * Makes the checksums of a state durable. The caller must keep a read transaction on that state
     * open.
     *
     * @return the mark for its meta page; {@link SideFile#NO_MARK} if the disk is full, or another
     *     file has replaced the database
     */
    public long save(Meta state) throws IOException {
        lastMark = SideFile.NO_MARK;
        BitSet changed = new BitSet();
        changed.set(0); // a mark needs at least one record
        for (Commit next = commits.peek();
                next != null && next.txid <= state.txid();
                next = commits.peek()) {
            markRuns(next.written, /* isUsed= */ true, changed);
            markRuns(next.freed, /* isUsed= */ false, changed);
            commits.remove();
        }
        if (!pageFile.hasItsName()) {
            return SideFile.NO_MARK;
        }
        int groups = groupCount(state.highWaterMark());
        try {
            // Write all groups anew if the file has many checkpoints, or over twice the needed
            // size.
            if (!file.isOpen()
                    || ++checkpointsInFile > CHECKPOINTS_PER_FILE
                    || file.sizeBytes() > (2L * groups + GROUPS_PER_RECORD) * GROUP_BYTES) {
                file.startOver();
                checkpointsInFile = 0;
                changed.set(0, groups);
            }
            append(changed);
            lastMark = file.seal();
            return lastMark;
        } catch (IOException e) {
            if (!SideFile.isOutOfSpace(e)) {
                throw e;
            }
            // A full disk must not fail the checkpoint: a defragmentation needs checkpoints to make
            // room.
            LOG.log(
                    System.Logger.Level.WARNING,
                    "cannot save the checksums; trying again at the next checkpoint: error={0}",
                    e.getMessage());
            file.close();
            return SideFile.NO_MARK;
        }
    }

    private static int groupCount(long pages) {
        return Math.toIntExact(Math.ceilDiv(pages, GROUP_PAGES));
    }

    /**
     * Marks the pages of the runs as used or free, and adds their groups to {@code changedGroups}.
     */
    private void markRuns(long[] runs, boolean isUsed, BitSet changedGroups) {
        for (int i = 0; i < runs.length; i += 2) {
            int first = (int) runs[i];
            int end = Math.toIntExact(runs[i] + runs[i + 1]);
            usedPages.set(first, end, isUsed);
            changedGroups.set(first / GROUP_PAGES, groupCount(end));
        }
    }

    private void append(BitSet groups) throws IOException {
        ByteBuffer record =
                ByteBuffer.allocate(Math.min(groups.cardinality(), GROUPS_PER_RECORD) * GROUP_BYTES)
                        .order(ByteOrder.LITTLE_ENDIAN);
        for (int group = groups.nextSetBit(0); group >= 0; group = groups.nextSetBit(group + 1)) {
            if (!record.hasRemaining()) {
                file.append(record.array(), record.position());
                record.clear();
            }
            record.putInt(group);
            for (int page = group * GROUP_PAGES; page < (group + 1) * GROUP_PAGES; page++) {
                record.putInt(usedPages.get(page) ? sums.get(page) : PageSums.NONE);
            }
        }
        file.append(record.array(), record.position());
    }

    void close() throws IOException {
        file.close();
    }
}
