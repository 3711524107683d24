package dev.plinth.steward.process;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.ReadTransaction;
import dev.plinth.pagestore.format.BranchPage;
import dev.plinth.pagestore.format.Meta;
import dev.plinth.pagestore.format.PageHeader;
import dev.plinth.pagestore.options.Options;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.io.OpenFlag;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.lang.foreign.MemorySegment;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * The kinds of pages in a database that {@link ApiServerLoad} has filled, and how to change a byte
 * in each.
 */
enum DamagedPageKind {
    META(true, true),
    /** Only other programs store a free list. */
    FREELIST(true, true),
    TOP_BRANCH(false, false),
    INNER_BRANCH(false, true),
    OLD_LEAF(false, true),
    CURRENT_LEAF(false, true),
    /** Every flush appends to it. */
    NEWEST_LEAF(false, false),
    OVERFLOW(false, true),
    LEASES(false, false),
    /** The list of buckets, which also contains the small ones. */
    BUCKETS(false, false),
    BUCKETS_AT_START(true, false);

    private static final int PAGE_BYTES = 4096;

    /** Whether the member must not run when the byte changes. */
    final boolean needsStop;

    /** Whether writes can do without the page. */
    final boolean keepsWrites;

    DamagedPageKind(boolean needsStop, boolean keepsWrites) {
        this.needsStop = needsStop;
        this.keepsWrites = keepsWrites;
    }

    /**
     * Changes the byte. Everything must be in the last checkpoint, and both files on one device.
     */
    void damage(Path file, Path scratch) throws IOException {
        if (this == FREELIST) {
            Database.open(new LinuxDisk(), file, Options.defaults()).close();
        }
        byte[] bytes = Files.readAllBytes(file);
        List<Long> positions = positions(bytes, Files.write(scratch, bytes));
        assertThat(positions).isNotEmpty();
        try (RandomAccessFile open = new RandomAccessFile(file.toFile(), "rw")) {
            for (long position : positions) {
                open.seek(position);
                open.write(bytes[(int) position] ^ 1);
            }
        }
        readFromDevice(scratch);
    }

    /**
     * Real damage arrives with a read from the device, but ours goes straight into the page cache.
     * Unless the device has been read, a member trusts a large value that it has just checked.
     */
    private static void readFromDevice(Path file) throws IOException {
        try (DiskFile open = new LinuxDisk().open(file, 0, OpenFlag.READ)) {
            open.fsync();
            open.dropCache(0, Files.size(file));
        }
        var _ = Files.readAllBytes(file);
    }

    private List<Long> positions(byte[] bytes, Path copy) {
        MemorySegment pages = MemorySegment.ofArray(bytes);
        int newest = Meta.read(pages, 0).txid() > Meta.read(pages, PAGE_BYTES).txid() ? 0 : 1;
        Meta meta = Meta.read(pages, (long) newest * PAGE_BYTES);
        return switch (this) {
            case META -> inPage(newest);
            case FREELIST -> inPage(meta.freelist());
            case TOP_BRANCH -> inPage(branch(pages, root(copy, "key")));
            case INNER_BRANCH ->
                    inPage(
                            branch(
                                    pages,
                                    BranchPage.child(
                                            pages,
                                            BranchPage.element(
                                                    root(copy, "key") * PAGE_BYTES, 1))));
            case OLD_LEAF -> ofText(bytes, ApiServerLoad.OLD);
            case CURRENT_LEAF -> ofText(bytes, ApiServerLoad.CURRENT);
            case NEWEST_LEAF -> ofText(bytes, ApiServerLoad.NEWEST);
            case OVERFLOW -> ofText(bytes, ApiServerLoad.LARGE);
            case LEASES -> inPage(root(copy, "lease"));
            case BUCKETS, BUCKETS_AT_START -> inPage(meta.root());
        };
    }

    private static List<Long> inPage(long page) {
        assertThat(page).isNotNegative();
        return List.of(page * PAGE_BYTES + PageHeader.SIZE + 16);
    }

    private static long branch(MemorySegment pages, long page) {
        assertThat(PageHeader.flags(pages, page * PAGE_BYTES)).isEqualTo(PageHeader.BRANCH);
        return page;
    }

    private static long root(Path copy, String bucket) {
        try (Database database =
                        Database.open(new LinuxDisk(), copy, Options.etcd().withReadOnly(true));
                ReadTransaction read = database.beginRead()) {
            long page = requireNonNull(read.bucket(bucket.getBytes(ISO_8859_1))).rootPage();
            assertThat(page).as("the bucket has its own page").isPositive();
            return page;
        }
    }

    /** All but one of the places are in free pages. */
    private static List<Long> ofText(byte[] bytes, String text) {
        String content = new String(bytes, ISO_8859_1);
        List<Long> positions = new ArrayList<>();
        for (int at = content.indexOf(text); at >= 0; at = content.indexOf(text, at + 1)) {
            positions.add((long) at);
        }
        return positions;
    }
}
