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
import java.util.stream.LongStream;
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
 * <p>The writer calls {@link #recordCommit}. Everything else is for the thread that opens the file
 * or makes a checkpoint.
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
    private final SideFile sideFile;
    private final Queue<Commit> unsavedCommits = new ConcurrentLinkedQueue<>();

    /** The pages in use in the state that was loaded or saved last. */
    private final BitSet usedPages = new BitSet();

    private MetaMarks loadedMarks = MetaMarks.NONE;
    private long lastMark = SideFile.NO_MARK;
    private int checkpointsInFile;

    SavedSums(PageFile pageFile, PageSums sums) {
        this.pageFile = pageFile;
        this.sums = sums;
        this.sideFile = pageFile.sideFile(KIND, FORMAT);
    }

    /** Reads the checksums of the file's active state, if it has any. */
    public void load(boolean isWritable) throws IOException {
        MetaPages metas = pageFile.readMetas();
        long pages = metas.active(pageFile.path()).highWaterMark();
        MetaMarks marks =
                MetaMarks.read(pageFile.file(), (long) metas.activeIndex() * pageFile.pageSize());
        if (marks.checksumsMark() == SideFile.NO_MARK
                || Long.compareUnsigned(pages, pageFile.fileBytes() / pageFile.pageSize()) > 0) {
            return;
        }
        try {
            if (isWritable) {
                // A copy from another machine carries its side files after its last page.
                Trailer.unpack(pageFile, pages * pageFile.pageSize(), marks);
            }
            long[] positions = sideFile.open(marks.checksumsMark(), isWritable);
            for (long position : positions) {
                applyRecord(
                        ByteBuffer.wrap(sideFile.read(position))
                                .order(ByteOrder.LITTLE_ENDIAN)
                                .asIntBuffer(),
                        pages);
            }
            // The file begins with a complete set of groups, which may take several records. Count
            // each record after those as one checkpoint.
            checkpointsInFile = positions.length - groupCount(pages) / GROUPS_PER_RECORD;
            loadedMarks = marks;
            lastMark = marks.checksumsMark();
        } catch (IOException e) {
            sums.clear();
            usedPages.clear();
            sideFile.close();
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
            // An older record may cover more pages than the database has now.
            for (int i = 0; i < GROUP_PAGES && first + i < pages; i++) {
                sums.set(first + i, group[1 + i]);
                usedPages.set((int) (first + i), group[1 + i] != PageSums.NONE);
            }
        }
    }

    /** The mark of the state that was loaded or saved last. */
    public long lastMark() {
        return lastMark;
    }

    /** Whether {@link #load} has found checksums. */
    public boolean isLoaded() {
        return loadedMarks.checksumsMark() != SideFile.NO_MARK;
    }

    /**
     * The mark that the application had stored in the meta page of the opened state, besides the
     * mark of the checksums. It is {@link SideFile#NO_MARK} unless the checksums were loaded.
     */
    public long callerMark() {
        return loadedMarks.callerMark();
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
    public void recordCommit(long txid, CommitBuffer buffer) {
        long[] written = new long[2 * buffer.runCount()];
        for (int run = 0; run < buffer.runCount(); run++) {
            written[2 * run] = buffer.firstPageOf(run);
            written[2 * run + 1] = buffer.runLength(run);
        }
        unsavedCommits.add(new Commit(txid, written, buffer.freedRuns()));
    }

    /** Notes that a state uses old pages again in place of newer ones, as for a commit. */
    public void recordUndo(long txid, BitSet restored, BitSet freed) {
        unsavedCommits.add(new Commit(txid, runsOf(restored), runsOf(freed)));
    }

    private static long[] runsOf(BitSet pages) {
        LongStream.Builder runs = LongStream.builder();
        for (int first = pages.nextSetBit(0); first >= 0; ) {
            int end = pages.nextClearBit(first);
            runs.add(first).add(end - first);
            first = pages.nextSetBit(end);
        }
        return runs.build().toArray();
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
        BitSet changedGroups = new BitSet();
        changedGroups.set(0); // a mark needs at least one record
        for (Commit next = unsavedCommits.peek();
                next != null && next.txid <= state.txid();
                next = unsavedCommits.peek()) {
            setRunsUsed(next.written, /* isUsed= */ true, changedGroups);
            setRunsUsed(next.freed, /* isUsed= */ false, changedGroups);
            unsavedCommits.remove();
        }
        if (!pageFile.isStillAtPath()) {
            return SideFile.NO_MARK;
        }
        int groups = groupCount(state.highWaterMark());
        try {
            // Write all groups anew if the file has many checkpoints, or over twice the needed
            // size.
            if (!sideFile.isOpen()
                    || ++checkpointsInFile > CHECKPOINTS_PER_FILE
                    || sideFile.sizeBytes() > (2L * groups + GROUPS_PER_RECORD) * GROUP_BYTES) {
                sideFile.startOver();
                checkpointsInFile = 0;
                changedGroups.set(0, groups);
            }
            append(changedGroups);
            lastMark = sideFile.seal();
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
            sideFile.close();
            return SideFile.NO_MARK;
        }
    }

    private static int groupCount(long pages) {
        return Math.toIntExact(Math.ceilDiv(pages, GROUP_PAGES));
    }

    /**
     * Marks the pages of the runs as used or free, and adds their groups to {@code changedGroups}.
     */
    private void setRunsUsed(long[] runs, boolean isUsed, BitSet changedGroups) {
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
                sideFile.append(record.array(), record.position());
                record.clear();
            }
            record.putInt(group);
            for (int page = group * GROUP_PAGES; page < (group + 1) * GROUP_PAGES; page++) {
                record.putInt(usedPages.get(page) ? sums.get(page) : PageSums.NONE);
            }
        }
        sideFile.append(record.array(), record.position());
    }

    void close() throws IOException {
        sideFile.close();
    }
}
