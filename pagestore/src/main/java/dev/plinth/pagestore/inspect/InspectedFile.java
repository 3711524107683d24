package dev.plinth.pagestore.inspect;

import static java.util.Objects.requireNonNull;

import dev.plinth.pagestore.PageInfo;
import dev.plinth.pagestore.check.CheckOptions;
import dev.plinth.pagestore.check.ConsistencyChecker;
import dev.plinth.pagestore.check.Finding;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.file.PageFile;
import dev.plinth.pagestore.file.Pages;
import dev.plinth.pagestore.format.Meta;
import dev.plinth.pagestore.format.PageHeader;
import dev.plinth.pagestore.freelist.FreePages;
import dev.plinth.pagestore.options.LockWait;
import dev.plinth.pagestore.options.Options;
import dev.plinth.walio.io.Disk;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Gives the offline tools access to the newest valid state of a database file, under a shared lock.
 * It never writes, and is not thread-safe.
 *
 * <p>If a writer has locked the file, opening waits as the given {@link LockWait} says.
 */
public final class InspectedFile implements AutoCloseable {
    private final PageFile pageFile;
    private final Meta meta;
    private final Pages pages;
    private long @Nullable [] freePages;

    private InspectedFile(PageFile pageFile) throws IOException {
        this.pageFile = pageFile;
        this.meta = pageFile.readMetas().active(pageFile.path());
        // The file remembers with one bit per page which pages have passed validation.
        pageFile.checkedPages().ensureCapacity(pageFile.fileBytes() / pageFile.pageSize());
        this.pages = pageFile.pages(meta.highWaterMark());
    }

    /**
     * Opens a file.
     *
     * @throws DatabaseException if it is not a page file, or is unreadable
     */
    public static InspectedFile open(Disk disk, Path path, LockWait wait) {
        PageFile file =
                PageFile.open(disk, path, Options.defaults().withReadOnly(true).withLockWait(wait));
        try {
            return new InspectedFile(file);
        } catch (IOException e) {
            file.close();
            throw new DatabaseException.Failed(path, "read", e);
        } catch (RuntimeException | Error e) {
            file.close();
            throw e;
        }
    }

    /**
     * @deprecated use {@link #open(Disk, Path, LockWait)}
     */
    @Deprecated(since = "0.2.0")
    @SuppressWarnings("InlineMeSuggester")
    public static InspectedFile open(Disk disk, Path path, dev.plinth.pagestore.LockWait wait) {
        return open(disk, path, wait.current());
    }

    /** The file's path, as given by the caller. */
    public Path path() {
        return pageFile.path();
    }

    /** Page size in bytes. */
    public int pageSize() {
        return pageFile.pageSize();
    }

    /** Size of the file in bytes. */
    public long fileBytes() {
        return pageFile.fileBytes();
    }

    /** The meta page of the state being read. */
    public Meta meta() {
        return meta;
    }

    /**
     * Returns the free pages in ascending order. If the file stores a list of them, this is that
     * list, including any duplicates. Otherwise, these are the pages that nothing points to.
     */
    public long[] freePages() {
        return loadedFreePages().clone();
    }

    private long[] loadedFreePages() {
        if (freePages == null) {
            loadFreePages();
        }
        return requireNonNull(freePages);
    }

    /** Reads the list of free pages now, so that a damaged one fails here and not later. */
    public void loadFreePages() {
        freePages = FreePages.forCheck(meta, pages);
    }

    /**
     * Runs the consistency check, with the checksums if the file has them. An intact file has no
     * findings.
     */
    public void check(CheckOptions options, Consumer<Finding> findings) {
        long[] free = loadedFreePages();
        // Load the checksums only now. Without them, the other methods can still show damaged
        // pages.
        try {
            pageFile.savedSums().load(/* isWritable= */ false);
        } catch (IOException e) {
            throw new DatabaseException.Failed(path(), "read", e);
        }
        // Forget which pages have passed validation, so that they are compared with their checksums
        // too.
        pageFile.checkedPages().clear();
        new ConsistencyChecker(pages, meta, free, options, findings).run();
    }

    /**
     * Passes a description of each page to {@code consumer}, in order of ids. Overflow pages are
     * skipped, because they belong to the page before them.
     */
    public void forEachPage(Consumer<PageInfo> consumer) {
        long page = 0;
        while (Long.compareUnsigned(page, meta.highWaterMark()) < 0) {
            PageInfo info = row(page);
            consumer.accept(info);
            page += info.isFree() ? 1 : 1 + info.overflow();
        }
    }

    /**
     * Describes the content at a page's location, whether or not anything points to it.
     *
     * @throws DatabaseException.Corrupted if the file ends before this page
     */
    public PageInfo row(long page) {
        if (page < 0 || page >= pages.readableEnd()) {
            throw pages.corrupted(page, "page beyond the end of the file");
        }
        if (Arrays.binarySearch(loadedFreePages(), page) >= 0) {
            return new PageInfo(page, "free", /* count= */ 0, /* overflow= */ 0);
        }
        MemorySegment map = pages.map();
        long offset = page * pages.pageSize();
        return new PageInfo(
                page,
                PageHeader.typeName(PageHeader.flags(map, offset)),
                PageHeader.count(map, offset),
                PageHeader.overflow(map, offset));
    }

    /** Names of the top-level buckets, sorted. */
    public List<byte[]> topLevelBuckets() {
        List<byte[]> names = new ArrayList<>();
        new TreeWalk(pages)
                .forEachElement(
                        TreeWalk.Root.at(meta.root()),
                        entry -> {
                            if (entry.isBucket()) {
                                names.add(entry.key());
                            }
                        });
        return names;
    }

    /** The tree of buckets, with the number of keys in each. */
    public BucketStructure structure() {
        return BucketStructure.of(new TreeWalk(pages), meta.root());
    }

    /** Visits every page of the trees once. Follows damaged trees as far as possible. */
    public void scanTrees(TreePages visitor) {
        new TreeScan(pages, visitor).run(meta.root());
    }

    /** Number of pages of the stored free list; 0 if there is none or it is unreadable. */
    public long freelistRunLength() {
        if (!meta.isFreelistPersisted()) {
            return 0;
        }
        try {
            return pages.runLength(pages.validateRunHeader(meta.freelist()));
        } catch (DatabaseException.Corrupted e) {
            return 0;
        }
    }

    /** Unmaps and unlocks the file. */
    @Override
    public void close() {
        pageFile.close();
    }
}
