package dev.plinth.pagestore;

import dev.plinth.pagestore.options.Options;
import dev.plinth.walio.io.Disk;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.LongConsumer;

/**
 * Copies a database to another one in key order, like {@code bbolt compact}, filling the pages
 * completely. The copy has no free space. It keeps nested buckets and sequences. The source is only
 * read.
 */
public final class Compaction {
    private static final long PROGRESS_STEP_BYTES = 1 << 20;

    private final Database target;
    private final long transactionBytesMax;
    private final LongConsumer progress;
    private long copiedBytes;
    private long reportedBytes;
    private WriteTransaction transaction;
    private long transactionBytes;

    private Compaction(Database target, long transactionBytesMax, LongConsumer progress) {
        this.target = target;
        this.progress = progress;
        this.transactionBytesMax = transactionBytesMax;
        this.transaction = target.beginWrite();
    }

    /**
     * Copies all of {@code source} into {@code target}.
     *
     * @param transactionBytesMax commit after this many bytes of keys and values; 0 copies
     *     everything in a single transaction
     */
    public static void copy(Database source, Database target, long transactionBytesMax) {
        copy(source, target, transactionBytesMax, _ -> {});
    }

    /**
     * Copies all of {@code source} into {@code target}, and reports progress.
     *
     * @param progress receives the bytes of keys and values copied so far, after each mebibyte and
     *     at the end
     */
    public static void copy(
            Database source, Database target, long transactionBytesMax, LongConsumer progress) {
        try (ReadTransaction sourceTransaction = source.beginRead()) {
            Compaction compaction = new Compaction(target, transactionBytesMax, progress);
            // Make the commits reuse free pages, so that the file grows no more than it must.
            target.commitWriter().setMustReuseFreePages(true);
            try {
                compaction.copyBucket(List.of(), sourceTransaction.root());
                compaction.transaction.commit();
                progress.accept(compaction.copiedBytes);
            } finally {
                target.commitWriter().setMustReuseFreePages(false);
                compaction.transaction.close();
            }
        }
    }

    /** Copies a file to another one, which is created if it does not exist. */
    public static void copy(
            Disk disk, Path source, Path target, Options targetOptions, long transactionBytesMax) {
        Options sourceOptions = Options.defaults().withReadOnly(true);
        try (Database from = Database.open(disk, source, sourceOptions);
                Database to =
                        Database.open(disk, target, targetOptions.withPageSize(from.pageSize()))) {
            copy(from, to, transactionBytesMax);
        }
    }

    /**
     * @deprecated use {@link #copy(Disk, Path, Path, Options, long)}
     */
    @Deprecated(since = "0.2.0")
    @SuppressWarnings("InlineMeSuggester")
    public static void copy(
            Disk disk,
            Path source,
            Path target,
            dev.plinth.pagestore.Options targetOptions,
            long transactionBytesMax) {
        copy(disk, source, target, targetOptions.current(), transactionBytesMax);
    }

    private void copyBucket(List<byte[]> path, Bucket source) {
        Cursor cursor = source.cursor();
        ByteView value = new ByteView();
        Bucket destination = targetBucket(path);
        for (boolean more = cursor.first(); more; more = cursor.next()) {
            byte[] key = cursor.keyBytes();
            if (cursor.isBucket()) {
                Bucket nested = Objects.requireNonNull(source.bucket(key));
                countAndCommitIfFull(key.length);
                targetBucket(path).createBucket(key).setSequence(nested.sequence());
                List<byte[]> inner = new ArrayList<>(path);
                inner.add(key);
                copyBucket(inner, nested);
                destination =
                        targetBucket(path); // the nested copy may have started a new transaction
            } else {
                cursor.value(value);
                if (countAndCommitIfFull((long) key.length + value.length())) {
                    destination = targetBucket(path);
                }
                destination.put(key, value.segment().asSlice(value.offset(), value.length()));
            }
        }
    }

    /**
     * Counts the bytes of the next entry, and reports progress. If the transaction would become too
     * large, this first commits it and starts a new one. Returns whether it did.
     */
    private boolean countAndCommitIfFull(long bytes) {
        boolean full = transactionBytesMax != 0 && transactionBytes + bytes > transactionBytesMax;
        if (full) {
            transaction.commit();
            transaction = target.beginWrite();
            transactionBytes = 0;
        }
        transactionBytes += bytes;
        copiedBytes += bytes;
        if (copiedBytes - reportedBytes >= PROGRESS_STEP_BYTES) {
            reportedBytes = copiedBytes;
            progress.accept(copiedBytes);
        }
        return full;
    }

    /**
     * Returns the target's bucket at a path of names, in the current transaction. It also sets the
     * bucket to fill its pages completely.
     */
    private Bucket targetBucket(List<byte[]> path) {
        Bucket bucket = transaction.root();
        for (byte[] name : path) {
            bucket = Objects.requireNonNull(bucket.bucket(name));
        }
        bucket.setFillPercent(1.0);
        return bucket;
    }
}
