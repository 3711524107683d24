package dev.plinth.pagestore.map;

import dev.plinth.pagestore.check.CheckOptions;
import dev.plinth.pagestore.check.Finding;
import dev.plinth.pagestore.format.Meta;
import dev.plinth.pagestore.inspect.InspectedFile;
import dev.plinth.pagestore.inspect.TreePages;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * Records the kind, the bucket and the fill level of each page of a database file, so that {@link
 * PageMapHtml} can draw them. Needs four bytes of heap per page.
 */
public final class PageMap {
    /** How many findings of the consistency check to keep; the others are only counted. */
    private static final int FINDINGS_MAX = 100;

    /**
     * The highest bucket index that fits into {@link #buckets}. Pages of all further buckets get
     * this index too.
     */
    private static final int BUCKET_INDEX_MAX = 0xFFFE;

    private static final int FILL_FULL = 255;

    private final String fileName;
    private final long fileBytes;
    private final int pageSize;
    private final Meta meta;
    private final byte[] kinds;
    private final byte[] fills;
    private final char[] buckets;
    private final BucketShape root;
    private final List<BucketShape> bucketShapes = new ArrayList<>();
    private final FreeRuns freeRuns = new FreeRuns();
    private final List<String> findings = new ArrayList<>();
    private long findingCount;
    private long usedBytes;
    private long trailingFreePages;

    private PageMap(InspectedFile file) {
        this.fileName = String.valueOf(file.path().getFileName());
        this.fileBytes = file.fileBytes();
        this.pageSize = file.pageSize();
        this.meta = file.meta();
        long pagesInFile = fileBytes / pageSize;
        long highWaterMark = meta.highWaterMark();
        long pages =
                Long.compareUnsigned(highWaterMark, pagesInFile) < 0 ? highWaterMark : pagesInFile;
        int count = (int) Math.min(pages, Integer.MAX_VALUE - 8); // the longest possible array
        this.kinds = new byte[count];
        this.fills = new byte[count];
        this.buckets = new char[count];
        this.root = new BucketShape("(root)".getBytes(StandardCharsets.UTF_8));
    }

    /** Analyses the whole file. */
    public static PageMap of(InspectedFile file) {
        PageMap map = new PageMap(file);
        map.markFree(file.freePages());
        map.mark(/* first= */ 0, /* count= */ 2, PageKind.META);
        if (map.meta.isFreelistPersisted()) {
            map.mark(map.meta.freelist(), file.freelistRunLength(), PageKind.FREELIST);
        }
        file.scanTrees(map.new TreePageRecorder());
        file.check(
                new CheckOptions(/* startPage= */ 0, /* printableKeys= */ true), map::addFinding);
        map.measureFreeRuns();
        return map;
    }

    private void markFree(long[] pages) {
        for (long page : pages) {
            mark(page, 1, PageKind.FREE);
        }
    }

    private void mark(long first, long count, PageKind kind) {
        if (first >= 0 && first < kinds.length) {
            int from = (int) first;
            Arrays.fill(
                    kinds, from, (int) Math.min(kinds.length, from + count), (byte) kind.code());
        }
    }

    /** Adds the pages of the trees to the map. */
    private final class TreePageRecorder implements TreePages {
        @Override
        public void page(TreePage page) {
            long runPages = page.overflow() + 1;
            mark(page.id(), 1, page.isBranch() ? PageKind.BRANCH : PageKind.LEAF);
            mark(page.id() + 1, page.overflow(), PageKind.OVERFLOW);
            byte fill =
                    (byte)
                            Math.min(
                                    FILL_FULL,
                                    page.usedBytes() * FILL_FULL / (runPages * pageSize));
            // Add 1, because the index of the root bucket is -1.
            char bucket = (char) (Math.min(page.bucket(), BUCKET_INDEX_MAX) + 1);
            int from = (int) page.id();
            int to = (int) Math.min(kinds.length, from + runPages);
            Arrays.fill(fills, from, to, fill);
            Arrays.fill(buckets, from, to, bucket);
            usedBytes += page.usedBytes();
            BucketShape shape =
                    page.bucket() == ROOT_BUCKET ? root : bucketShapes.get(page.bucket());
            shape.addKeys(page.keys());
            shape.addPage(
                    page.level(), page.isBranch(), page.id(), runPages, page.usedBytes(), pageSize);
        }

        @Override
        public void topLevelBucket(int index, byte[] name, int inlineKeys) {
            BucketShape shape = new BucketShape(name);
            shape.addKeys(inlineKeys);
            bucketShapes.add(shape);
        }

        @Override
        public void nestedBucket(int bucket, int inlineKeys) {
            bucketShapes.get(bucket).addNestedBucket(inlineKeys);
        }

        @Override
        public void unreadable(long page) {
            mark(page, 1, PageKind.DAMAGED);
        }
    }

    private void addFinding(Finding finding) {
        findingCount++;
        if (findings.size() < FINDINGS_MAX) {
            findings.add(finding.text());
        }
        // An unreachable page is not damaged. The map already shows it as lost.
        if (finding.kind() != Finding.Kind.UNREACHABLE) {
            mark(finding.page(), 1, PageKind.DAMAGED);
        }
    }

    private void measureFreeRuns() {
        long length = 0;
        for (byte kind : kinds) {
            if (kind == PageKind.FREE.code()) {
                length++;
            } else if (length > 0) {
                freeRuns.add(length);
                length = 0;
            }
        }
        if (length > 0) {
            freeRuns.add(length);
        }
        trailingFreePages = length; // 0 if the last page is in use
    }

    String fileName() {
        return fileName;
    }

    long fileBytes() {
        return fileBytes;
    }

    int pageSize() {
        return pageSize;
    }

    Meta meta() {
        return meta;
    }

    /** Number of pages below the high water mark that exist in the file. */
    int pageCount() {
        return kinds.length;
    }

    PageKind kind(int page) {
        return PageKind.of(kinds[page]);
    }

    /**
     * How full a page is together with its overflow pages, from 0 to 255; 0 for pages that are not
     * in a tree.
     */
    int fill(int page) {
        return fills[page] & 0xFF;
    }

    /**
     * The index of the page's bucket, plus 1; 0 for the root bucket and for pages without a bucket.
     */
    int bucket(int page) {
        return buckets[page];
    }

    BucketShape root() {
        return root;
    }

    /** The figures of the top-level buckets, by index. */
    List<BucketShape> bucketShapes() {
        return bucketShapes;
    }

    FreeRuns freeRuns() {
        return freeRuns;
    }

    List<String> findings() {
        return findings;
    }

    /** Number of findings, including those not kept. */
    public long findingCount() {
        return findingCount;
    }

    /** Number of bytes in use on tree pages. */
    long usedBytes() {
        return usedBytes;
    }

    /** Number of free pages after the last one in use. */
    long trailingFreePages() {
        return trailingFreePages;
    }
}
