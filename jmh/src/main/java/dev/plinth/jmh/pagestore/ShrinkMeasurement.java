package dev.plinth.jmh.pagestore;

import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.ByteView;
import dev.plinth.pagestore.Cursor;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.OnlineShrink;
import dev.plinth.pagestore.ReadTransaction;
import dev.plinth.pagestore.Stats;
import dev.plinth.pagestore.WriteTransaction;
import dev.plinth.pagestore.options.Durability;
import dev.plinth.pagestore.options.Options;
import dev.plinth.walio.io.LinuxDisk;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Objects;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.locks.LockSupport;

/**
 * Deletes four fifths of a file of 1 GiB and shrinks it while a writer commits and readers read.
 * Prints how the file shrinks and how long the writer's commits took. A commit's time includes
 * waiting for shrinking steps, but no syncs: neither its own nor those of the steps.
 *
 * <pre>
 *   ShrinkMeasurement DIRECTORY [MEBIBYTES] [PAGES-PER-STEP] [READERS] [SCANS-PER-SECOND]
 * </pre>
 *
 * <p>SCANS-PER-SECOND is how often each reader scans 100 values. 0 means as often as possible. With
 * 0 and few cores, the result mostly shows how long the writer waits for a core.
 */
public final class ShrinkMeasurement {
    private static final byte[] BUCKET = "bench".getBytes(StandardCharsets.US_ASCII);
    private static final int VALUE_BYTES = 1000;

    /**
     * One in this many keys stays when the others are deleted. Keys stay in runs of 16 neighbours.
     */
    private static final int KEEP_ONE_IN = 5;

    /**
     * How many commits are measured before the shrinking starts, for comparison. About as many
     * happen during it.
     */
    private static final int BASELINE_COMMITS = 10_000;

    private final Database database;
    private final long keyCount;
    private final byte[] value = new byte[VALUE_BYTES];
    private final OnlineShrink shrink;
    private final CountDownLatch baselineCommitsLeft = new CountDownLatch(BASELINE_COMMITS);
    private volatile boolean finished;

    /** For each commit, its time without syncs. */
    private long[] nanosWithoutSyncs = new long[1 << 10];

    private int commits;
    private long reads;

    private ShrinkMeasurement(Database database, long fileBytes) {
        this.database = database;
        this.shrink = new OnlineShrink(database);
        int keyAndOverheadBytes = 60;
        this.keyCount = fileBytes / (VALUE_BYTES + keyAndOverheadBytes);
    }

    /**
     * Takes the arguments that the class comment lists. Exits with 1 if the file stays larger than
     * 1.3 times its live data.
     */
    public static void main(String[] arguments) throws IOException, InterruptedException {
        Path path = Path.of(arguments[0]).resolve("shrink.db");
        long mebibytes = arguments.length > 1 ? Long.parseLong(arguments[1]) : 1024;
        int pagesPerStep = arguments.length > 2 ? Integer.parseInt(arguments[2]) : 8;
        int readers = arguments.length > 3 ? Integer.parseInt(arguments[3]) : 2;
        int scansPerSecond = arguments.length > 4 ? Integer.parseInt(arguments[4]) : 2_000;
        Files.deleteIfExists(path);
        Options options = Options.etcd().withPopulate(false);
        try (Database filled =
                Database.open(new LinuxDisk(), path, options.withDurability(Durability.NEVER))) {
            new ShrinkMeasurement(filled, mebibytes << 20).fill();
        }
        double ratio;
        try (Database database = Database.open(new LinuxDisk(), path, options)) {
            ratio =
                    new ShrinkMeasurement(database, mebibytes << 20)
                            .run(pagesPerStep, readers, scansPerSecond);
        }
        Files.deleteIfExists(path);
        System.exit(ratio <= 1.3 ? 0 : 1);
    }

    /** Writes all keys, and then deletes four fifths of them. */
    private void fill() {
        long[] next = {0};
        while (next[0] < keyCount) {
            database.update(transaction -> {
                Bucket bucket = transaction.createBucketIfMissing(BUCKET);
                bucket.setFillPercent(0.9);
                for (int i = 0; i < 10_000; i++) {
                    bucket.put(key(next[0]++), value);
                }
            });
        }
        next[0] = 0;
        while (next[0] < keyCount) {
            database.update(transaction -> {
                Bucket bucket = Objects.requireNonNull(transaction.bucket(BUCKET));
                for (int i = 0; i < 10_000 && next[0] < keyCount; i++, next[0]++) {
                    if (next[0] / 16 % KEEP_ONE_IN != 0) {
                        bucket.delete(key(next[0]));
                    }
                }
            });
        }
        database.sync();
    }

    private static byte[] key(long number) {
        byte[] key = new byte[SampleData.KEY_BYTES];
        SampleData.writeKey(number, key);
        return key;
    }

    /**
     * Shrinks the file under load. Returns the file's final size divided by that of its live data.
     */
    private double run(int pagesPerStep, int readerCount, int scansPerSecond)
            throws InterruptedException {
        long live = liveBytes();
        System.out.printf("before: file %d MiB, live %d MiB%n", fileBytes() >> 20, live >> 20);
        Thread writer = Thread.ofPlatform().name("writer").start(this::write);
        Thread[] readers = new Thread[readerCount];
        for (int i = 0; i < readerCount; i++) {
            readers[i] = Thread.ofPlatform().name("reader-" + i).start(() -> read(scansPerSecond));
        }
        baselineCommitsLeft.await();
        long start = System.nanoTime();
        long steps = 0;
        long longestStepNanos = 0;
        OnlineShrink.Step step;
        do {
            long begin = System.nanoTime();
            step = shrink.step(pagesPerStep);
            longestStepNanos = Math.max(longestStepNanos, System.nanoTime() - begin);
            if (++steps % 500 == 0) {
                System.out.printf("step %d: file %d MiB%n", steps, step.fileBytes() >> 20);
            }
        } while (!step.finished());
        long nanos = System.nanoTime() - start;
        finished = true;
        writer.join();
        for (Thread reader : readers) {
            reader.join();
        }
        // Without readers, the last free pages can go.
        shrink.step(pagesPerStep);
        live = liveBytes();
        double ratio = (double) fileBytes() / live;
        System.out.printf(
                "after %.1f s, %d steps (longest %.1f ms): file %d MiB, live %d MiB, ratio %.2f%n",
                nanos / 1e9, steps, longestStepNanos / 1e6, fileBytes() >> 20, live >> 20, ratio);
        report();
        return ratio;
    }

    private void report() {
        report("before", 0, BASELINE_COMMITS);
        report("during", BASELINE_COMMITS, commits);
        System.out.printf("%d reads%n", reads);
    }

    private void report(String when, int from, int to) {
        long[] sorted = Arrays.copyOfRange(nanosWithoutSyncs, from, to);
        Arrays.sort(sorted);
        int count = sorted.length;
        System.out.printf(
                "%s: %d commits, beyond syncs: median %.2f ms, p99 %.2f ms, p99.9 %.2f ms,"
                        + " longest %.2f ms; over 5 ms: %d%n",
                when,
                count,
                sorted[count / 2] / 1e6,
                sorted[count - 1 - count / 100] / 1e6,
                sorted[count - 1 - count / 1000] / 1e6,
                sorted[count - 1] / 1e6,
                Arrays.stream(sorted).filter(nanos -> nanos > 5_000_000).count());
    }

    private void write() {
        long number = 0;
        while (!finished) {
            byte[] key = key(Long.remainderUnsigned(SampleData.mix(number++), keyCount));
            long start = System.nanoTime();
            // Add up the commit's own syncs and those that the shrink does meanwhile. The shrink
            // only has a running total, so subtract that total now and add it again after the
            // commit.
            long syncNanos = -shrink.syncNanos();
            try (WriteTransaction transaction = database.beginWrite()) {
                Objects.requireNonNull(transaction.root().bucket(BUCKET)).put(key, value);
                transaction.commit();
                syncNanos += transaction.stats().syncNanos();
            }
            if (commits == nanosWithoutSyncs.length) {
                nanosWithoutSyncs = Arrays.copyOf(nanosWithoutSyncs, commits * 2);
            }
            syncNanos += shrink.syncNanos();
            nanosWithoutSyncs[commits++] = System.nanoTime() - start - syncNanos;
            baselineCommitsLeft.countDown();
        }
    }

    private void read(int scansPerSecond) {
        ByteView view = new ByteView();
        long count = 0;
        long intervalNanos = scansPerSecond == 0 ? 0 : 1_000_000_000L / scansPerSecond;
        long next = System.nanoTime();
        while (!finished) {
            next += intervalNanos;
            LockSupport.parkNanos(intervalNanos == 0 ? 0 : next - System.nanoTime());
            try (ReadTransaction transaction = database.beginRead()) {
                Cursor cursor = Objects.requireNonNull(transaction.root().bucket(BUCKET)).cursor();
                boolean more =
                        cursor.seek(key(Long.remainderUnsigned(SampleData.mix(count), keyCount)));
                for (int i = 0; more && i < 100; i++) {
                    cursor.value(view);
                    count++;
                    more = cursor.next();
                }
            }
        }
        synchronized (this) {
            reads += count;
        }
    }

    private long fileBytes() {
        try {
            return Files.size(database.path());
        } catch (IOException e) {
            throw new java.io.UncheckedIOException(e);
        }
    }

    private long liveBytes() {
        Stats stats = database.stats();
        long unusedPages = stats.freePages() + stats.pendingPages();
        return stats.sizeBytes() - unusedPages * database.pageSize();
    }
}
