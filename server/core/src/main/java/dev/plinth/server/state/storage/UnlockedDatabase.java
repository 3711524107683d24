package dev.plinth.server.state.storage;

import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.pagestore.format.BucketHeader;
import dev.plinth.pagestore.format.LeafPage;
import dev.plinth.pagestore.format.Meta;
import dev.plinth.pagestore.format.PageHeader;
import dev.plinth.pagestore.inspect.RawPages;
import dev.plinth.pagestore.inspect.RawRun;
import dev.plinth.walio.io.Disk;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;

/**
 * Reads small buckets of a database that another process has open, such as a running etcd. That
 * process may reuse a page during the read, so a read that has overlapped a commit is repeated.
 */
final class UnlockedDatabase {
    private static final int ATTEMPTS_MAX = 20;

    /** A reused page can make the pages form a cycle. */
    private static final int DEPTH_MAX = 8;

    private UnlockedDatabase() {}

    /**
     * @param rows the rows of each bucket by their keys, which are text. A missing bucket has none
     * @param sizeBytes the size that counts against the quota. The file can be larger
     */
    record Content(Map<SchemaBucket, Map<String, byte[]>> rows, long sizeBytes) {}

    static Content read(Disk disk, Path file, SchemaBucket... buckets) throws IOException {
        RuntimeException failure = null;
        for (int attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
            try (RawPages pages = RawPages.open(disk, file)) {
                Meta meta = newestMeta(pages);
                Map<String, byte[]> root = new LinkedHashMap<>();
                addTree(pages, meta.root(), /* depth= */ 0, root);
                Map<SchemaBucket, Map<String, byte[]>> rows = new EnumMap<>(SchemaBucket.class);
                for (SchemaBucket bucket : buckets) {
                    byte[] header = root.get(text(bucket.nameBytes()));
                    rows.put(bucket, header == null ? Map.of() : rowsOf(pages, header));
                }
                if (newestMeta(pages).txid() == meta.txid()) {
                    return new Content(rows, meta.highWaterMark() * meta.pageSize());
                }
            } catch (RuntimeException e) {
                failure = e;
            }
        }
        throw new IOException(
                failure == null ? file + " changes too often" : failure.getMessage(), failure);
    }

    private static Meta newestMeta(RawPages pages) {
        Meta newest = null;
        for (int page = 0; page < 2; page++) {
            MemorySegment bytes = MemorySegment.ofArray(pages.pageBytes(page));
            Meta meta = Meta.read(bytes, 0);
            if (Meta.checksum(bytes, 0) == Meta.computedChecksum(bytes, 0)
                    && (newest == null || meta.txid() > newest.txid())) {
                newest = meta;
            }
        }
        return Objects.requireNonNull(newest, pages.path() + " has no valid meta page");
    }

    private static Map<String, byte[]> rowsOf(RawPages pages, byte[] header) {
        Map<String, byte[]> rows = new LinkedHashMap<>();
        MemorySegment bucket = MemorySegment.ofArray(header);
        long root = BucketHeader.root(bucket, 0);
        if (root == 0) {
            // A small bucket has its only page right after its header.
            addLeaf(bucket, BucketHeader.SIZE, rows);
        } else {
            addTree(pages, root, /* depth= */ 0, rows);
        }
        return rows;
    }

    private static void addTree(RawPages pages, long page, int depth, Map<String, byte[]> rows) {
        try (RawRun run = pages.read(page)) {
            if (run.flags() == PageHeader.LEAF) {
                addLeaf(run.segment(), /* page= */ 0, rows);
            } else if (run.flags() == PageHeader.BRANCH && depth < DEPTH_MAX) {
                for (int i = 0; i < run.count(); i++) {
                    addTree(pages, run.child(i), depth + 1, rows);
                }
            } else {
                throw new IllegalStateException(pages.path() + ": unexpected page " + page);
            }
        }
    }

    private static void addLeaf(MemorySegment bytes, long page, Map<String, byte[]> rows) {
        for (int i = 0; i < PageHeader.count(bytes, page); i++) {
            long element = LeafPage.element(page, i);
            byte[] key =
                    copy(
                            bytes,
                            LeafPage.keyOffset(bytes, element),
                            LeafPage.keySize(bytes, element));
            rows.put(
                    text(key),
                    copy(
                            bytes,
                            LeafPage.valueOffset(bytes, element),
                            LeafPage.valueSize(bytes, element)));
        }
    }

    private static byte[] copy(MemorySegment bytes, long offset, int size) {
        return bytes.asSlice(offset, size).toArray(ValueLayout.JAVA_BYTE);
    }

    static String text(byte[] bytes) {
        return new String(bytes, StandardCharsets.UTF_8);
    }
}
