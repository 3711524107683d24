package dev.plinth.pagestore;

import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.file.Pages;
import dev.plinth.pagestore.format.BranchPage;
import dev.plinth.pagestore.format.BucketHeader;
import dev.plinth.pagestore.format.Bytes;
import dev.plinth.pagestore.format.LeafPage;
import dev.plinth.pagestore.format.PageHeader;
import dev.plinth.pagestore.tree.BucketPath;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.Errno;
import dev.plinth.walio.io.OpenFlag;
import dev.plinth.walio.io.PosixException;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Re-reads a database in small steps from the device while it is in use, to find damaged pages
 * before someone needs them.
 *
 * <p>A <em>pass</em> checks all pages once, in small steps called <em>turns</em>. A turn reads the
 * durable state (the last checkpoint), whose pages are on the device and do not change. It reads
 * the pages of its trees with direct I/O, because the page cache would hide what the disk has lost.
 * It checks each page with the same rules as the first access through the mapping, and its keys
 * against the parent's. Between turns the scrub holds no read transaction, so it does not make the
 * file grow. The next turn continues at the key where the last one stopped, in whatever state is
 * durable then.
 *
 * <p><b>What it cannot detect:</b> in a database without checksums, a changed value goes unnoticed
 * unless the device reports an error. If the file system does not support direct I/O, the scrub
 * reads the page cache.
 *
 * <p>A turn reads the path from the root once, and then the requested number of bytes. It may
 * exceed that number by 256 KiB, or by one page with its overflow pages. Use an object from one
 * thread.
 */
public final class PageScrub {
    private static final List<byte[]> START = List.of();

    private final Disk disk;
    private final Database database;

    /**
     * Where to continue: the keys of the nested buckets, then the key in the last one. Everything
     * before it is done.
     */
    private List<byte[]> resumePosition = START;

    /** Creates a scrub; the first turn begins a pass. */
    public PageScrub(Disk disk, Database database) {
        this.disk = disk;
        this.database = database;
    }

    /**
     * The result of a turn.
     *
     * @param readBytes how many bytes it read from the device
     * @param isComplete whether the pass is complete; the next turn begins a new one
     */
    public record Turn(long readBytes, boolean isComplete) {}

    /**
     * Reads about {@code bytesMax} more bytes. After a damaged or unreadable page, the next turn
     * starts a new pass.
     *
     * @throws DatabaseException.Corrupted if a page is damaged
     * @throws DatabaseException.NotOpen if the database was closed
     * @throws PosixException if the device cannot read a page ({@link Errno#EIO}), or the file
     *     cannot be opened again
     */
    public Turn turn(long bytesMax) throws IOException {
        try (ReadTransaction pinned = database.beginDurableRead();
                DiskFile file = open();
                RunReader reader = new RunReader(file, pinned.state().pages())) {
            if (!isDatabaseFile(file)) {
                // Another file now has this name. Its owner is responsible for scrubbing it.
                return new Turn(/* readBytes= */ 0, /* isComplete= */ false);
            }
            Walk walk = new Walk(pinned.state().pages(), reader, bytesMax);
            long root = pinned.state().meta().root();
            List<byte[]> resume = resumePosition;
            resumePosition = START; // stays so if the walk throws
            boolean isComplete = walk.run(root, resume);
            resumePosition = walk.stopPosition;
            return new Turn(reader.totalBytesRead(), isComplete);
        }
    }

    /** Opens the file once more, with direct I/O if single pages can be read that way. */
    private DiskFile open() throws IOException {
        // The alignment is 0 if the file has no direct I/O, and negative if the kernel does not
        // tell.
        int alignment = database.pageFile().file().status().directAlignment();
        if (alignment != 0 && (alignment < 0 || database.pageSize() % alignment == 0)) {
            try {
                DiskFile direct =
                        disk.open(database.path(), /* mode= */ 0, OpenFlag.READ, OpenFlag.DIRECT);
                if (alignment > 0 || canReadSinglePages(direct)) {
                    return direct;
                }
                direct.close();
            } catch (PosixException e) {
                if (e.errno() != Errno.EINVAL) {
                    throw e;
                }
            }
        }
        return disk.open(database.path(), /* mode= */ 0, OpenFlag.READ);
    }

    /**
     * Whether direct reads of single pages work. It tries the second page, whose offset is a
     * multiple of the page size but of nothing larger.
     */
    private boolean canReadSinglePages(DiskFile direct) throws IOException {
        int pageSize = database.pageSize();
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment pages = arena.allocate(2L * pageSize, 2L * pageSize);
            direct.pread(pages.asSlice(pageSize, pageSize), pageSize);
            return true;
        } catch (PosixException e) {
            if (e.errno() != Errno.EINVAL) {
                direct.close();
                throw e;
            }
            return false;
        }
    }

    private boolean isDatabaseFile(DiskFile file) throws IOException {
        return file.status().isSameFile(database.pageFile().file().status());
    }

    /**
     * Key range of a subtree: from {@code low} (inclusive) to {@code high} (exclusive); null means
     * unbounded.
     */
    private record Bounds(byte @Nullable [] low, byte @Nullable [] high) {
        static final Bounds NONE = new Bounds(null, null);

        boolean contains(byte[] first, byte[] last) {
            return (low == null || Arrays.compareUnsigned(first, low) >= 0)
                    && (high == null || Arrays.compareUnsigned(last, high) < 0);
        }

        /** Whether the last turn has already covered all of this range. */
        boolean endsBefore(List<byte[]> resume) {
            return !resume.isEmpty()
                    && high != null
                    && Arrays.compareUnsigned(high, resume.getFirst()) <= 0;
        }
    }

    private record NestedBucket(byte[] key, long root) {}

    /** What a walk has still to do. */
    private sealed interface Task {}

    /**
     * A subtree to check, with its nested buckets.
     *
     * @param readAhead how many pages to read together, beginning with the first one
     * @param resume where the last turn stopped, relative to this subtree; empty for its start
     * @param level how far the page is below the root of its bucket
     */
    private record Subtree(
            long page,
            long readAhead,
            BucketPath path,
            List<byte[]> resume,
            Bounds bounds,
            int level)
            implements Task {
        static Subtree ofBucket(long root, BucketPath path, List<byte[]> resume) {
            return new Subtree(root, /* readAhead= */ 1, path, resume, Bounds.NONE, /* level= */ 0);
        }
    }

    /** A place at which a turn may stop: everything before this key of this bucket is done. */
    @SuppressWarnings("ArrayRecordComponent") // never compared
    private record Position(BucketPath path, byte[] key) implements Task {}

    /** A single turn through the trees. */
    private static final class Walk {
        private final Pages pages;
        private final RunReader reader;
        private final long bytesMax;

        /** The next task is the first. Buckets nest too deep for the thread's stack. */
        private final Deque<Task> waiting = new ArrayDeque<>();

        /** Where the turn stopped. */
        List<byte[]> stopPosition = START;

        Walk(Pages pages, RunReader reader, long bytesMax) {
            this.pages = pages;
            this.reader = reader;
            this.bytesMax = bytesMax;
        }

        /** Returns true if the pass is complete, and false if enough was read before that. */
        boolean run(long root, List<byte[]> resume) throws IOException {
            waiting.push(Subtree.ofBucket(root, BucketPath.TOP, resume));
            Position reached = null;
            while (!waiting.isEmpty()) {
                switch (waiting.pop()) {
                    case Position position -> reached = position;
                    case Subtree subtree -> {
                        if (reached != null && reader.totalBytesRead() >= bytesMax) {
                            stopPosition = reached.path.names();
                            stopPosition.add(reached.key);
                            return false;
                        }
                        reached = null;
                        checkPage(subtree);
                    }
                }
            }
            return true;
        }

        /** Checks the first page of a subtree, and queues what is below it. */
        private void checkPage(Subtree subtree) throws IOException {
            long page = subtree.page;
            if (subtree.level > Pages.DEPTH_MAX) {
                throw pages.corrupted(page, "tree too deep: a cycle of pages");
            }
            reader.load(page, subtree.readAhead);
            MemorySegment bytes = reader.bytes();
            long offset = reader.offset();
            int count = PageHeader.count(bytes, offset);
            boolean isLeaf = PageHeader.isLeaf(bytes, offset);
            // Of a leaf, only the first and the last key are compared with the bounds.
            byte[][] keys = new byte[isLeaf ? Math.min(count, 2) : count][];
            if (isLeaf) {
                if (count > 0) {
                    keys[0] = leafKey(bytes, offset, 0);
                    keys[keys.length - 1] = leafKey(bytes, offset, count - 1);
                }
            } else {
                for (int i = 0; i < count; i++) {
                    keys[i] = branchKey(bytes, offset, i);
                }
            }
            if (count > 0 && !subtree.bounds.contains(keys[0], keys[keys.length - 1])) {
                throw pages.corrupted(page, "keys outside the range given by its parent");
            }
            if (isLeaf) {
                queueBuckets(subtree, nestedBuckets(page, bytes, offset, count));
            } else {
                queueChildren(subtree, childPages(bytes, offset, count), keys);
            }
        }

        private void queueChildren(Subtree branch, long[] children, byte[][] keys) {
            for (int i = children.length - 1; i >= 0; i--) {
                // A search for a key smaller than all others goes to child 0, so keys[0] is not a
                // lower bound for that child.
                Bounds bounds =
                        new Bounds(
                                i == 0 ? branch.bounds.low : keys[i],
                                i == children.length - 1 ? branch.bounds.high : keys[i + 1]);
                if (!bounds.endsBefore(branch.resume)) {
                    waiting.push(
                            new Subtree(
                                    children[i],
                                    pagesToReadAhead(children, i),
                                    branch.path,
                                    branch.resume,
                                    bounds,
                                    branch.level + 1));
                }
            }
        }

        /** How many pages, beginning with this child, are close enough together to read at once. */
        private long pagesToReadAhead(long[] children, int from) {
            long last = children[from];
            for (int i = from + 1; i < children.length; i++) {
                if (children[i] <= last || children[i] - children[from] >= reader.windowPages()) {
                    break;
                }
                last = children[i];
            }
            return last - children[from] + 1;
        }

        private void queueBuckets(Subtree leaf, List<NestedBucket> nestedBuckets) {
            if (leaf.bounds.high != null) {
                waiting.push(new Position(leaf.path, leaf.bounds.high));
            }
            List<byte[]> resume = leaf.resume;
            for (NestedBucket bucket : nestedBuckets.reversed()) {
                int order =
                        resume.isEmpty()
                                ? 1
                                : Arrays.compareUnsigned(bucket.key, resume.getFirst());
                if (order < 0) {
                    continue;
                }
                // The smallest key after this one has one more byte, which is 0.
                byte[] next = Arrays.copyOf(bucket.key, bucket.key.length + 1);
                waiting.push(new Position(leaf.path, next));
                waiting.push(
                        Subtree.ofBucket(
                                bucket.root,
                                leaf.path.child(bucket.key, bucket.root, pages),
                                order == 0 ? resume.subList(1, resume.size()) : START));
            }
        }

        private static byte[] leafKey(MemorySegment bytes, long offset, int index) {
            long element = LeafPage.element(offset, index);
            return Bytes.copy(
                    bytes, LeafPage.keyOffset(bytes, element), LeafPage.keySize(bytes, element));
        }

        private static byte[] branchKey(MemorySegment bytes, long offset, int index) {
            long element = BranchPage.element(offset, index);
            return Bytes.copy(
                    bytes,
                    BranchPage.keyOffset(bytes, element),
                    BranchPage.keySize(bytes, element));
        }

        private static long[] childPages(MemorySegment bytes, long offset, int count) {
            long[] children = new long[count];
            for (int i = 0; i < count; i++) {
                children[i] = BranchPage.child(bytes, BranchPage.element(offset, i));
            }
            return children;
        }

        /**
         * Returns the buckets in a leaf that have pages of their own, and checks those stored
         * inline.
         */
        private List<NestedBucket> nestedBuckets(
                long page, MemorySegment bytes, long offset, int count) {
            List<NestedBucket> nestedBuckets = new ArrayList<>();
            for (int i = 0; i < count; i++) {
                long element = LeafPage.element(offset, i);
                if (!LeafPage.isBucket(bytes, element)) {
                    continue;
                }
                long value = LeafPage.valueOffset(bytes, element);
                long valueSize = LeafPage.valueSize(bytes, element);
                if (valueSize < BucketHeader.SIZE) {
                    throw pages.corrupted(page, "bucket value is shorter than its header");
                }
                long root = BucketHeader.root(bytes, value);
                if (root != 0) {
                    nestedBuckets.add(new NestedBucket(leafKey(bytes, offset, i), root));
                } else {
                    pages.rules()
                            .requireInline(
                                    bytes,
                                    value + BucketHeader.SIZE,
                                    valueSize - BucketHeader.SIZE,
                                    page);
                }
            }
            return nestedBuckets;
        }
    }
}
