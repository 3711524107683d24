package dev.plinth.pagestore;

import dev.plinth.pagestore.options.Options;
import dev.plinth.pagestore.tree.BucketPath;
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

    /** The buckets being copied, from the root on. They nest too deep for the thread's stack. */
    private final List<Level> levels = new ArrayList<>();

    /** A bucket being copied. */
    private static final class Level {
        final byte[] name;
        final BucketPath path;
        final Bucket source;
        final Cursor cursor;
        boolean hasElement;

        /** Its copy, in the current transaction. */
        Bucket copy;

        Level(byte[] name, BucketPath path, Bucket source, Bucket copy) {
            this.name = name;
            this.path = path;
            this.source = source;
            this.copy = copy;
            this.cursor = source.cursor();
            this.hasElement = cursor.first();
        }
    }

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
                compaction.copyAll(sourceTransaction);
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

    private void copyAll(ReadTransaction source) {
        ByteView value = new ByteView();
        levels.add(new Level(new byte[0], BucketPath.TOP, source.root(), transaction.root()));
        while (!levels.isEmpty()) {
            Level level = levels.getLast();
            level.copy.setFillPercent(1.0);
            if (!level.hasElement) {
                levels.removeLast();
                continue;
            }
            byte[] key = level.cursor.keyBytes();
            if (level.cursor.isBucket()) {
                Bucket nested = Objects.requireNonNull(level.source.bucket(key));
                BucketPath path = level.path.child(key, nested.rootPage(), source.pages());
                countAndCommitIfFull(key.length);
                Bucket copy = level.copy.createBucket(key);
                copy.setSequence(nested.sequence());
                levels.add(new Level(key, path, nested, copy));
            } else {
                level.cursor.value(value);
                countAndCommitIfFull((long) key.length + value.length());
                level.copy.put(key, value.segment().asSlice(value.offset(), value.length()));
            }
            level.hasElement = level.cursor.next();
        }
    }

    /**
     * Counts the bytes of the next entry, and reports progress. If the transaction would become too
     * large, this first commits it and starts a new one.
     */
    private void countAndCommitIfFull(long bytes) {
        if (transactionBytesMax != 0 && transactionBytes + bytes > transactionBytesMax) {
            transaction.commit();
            transaction = target.beginWrite();
            transactionBytes = 0;
            reopenCopies();
        }
        transactionBytes += bytes;
        copiedBytes += bytes;
        if (copiedBytes - reportedBytes >= PROGRESS_STEP_BYTES) {
            reportedBytes = copiedBytes;
            progress.accept(copiedBytes);
        }
    }

    private void reopenCopies() {
        Bucket bucket = transaction.root();
        levels.getFirst().copy = bucket;
        for (Level level : levels.subList(1, levels.size())) {
            bucket = Objects.requireNonNull(bucket.bucket(level.name));
            level.copy = bucket;
        }
        bucket.setFillPercent(1.0);
    }
}
