package dev.plinth.jmh.pagestore;

import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.ByteView;
import dev.plinth.pagestore.Cursor;
import dev.plinth.pagestore.ReadTransaction;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.openjdk.jmh.annotations.Benchmark;
import org.openjdk.jmh.annotations.BenchmarkMode;
import org.openjdk.jmh.annotations.Fork;
import org.openjdk.jmh.annotations.Measurement;
import org.openjdk.jmh.annotations.Mode;
import org.openjdk.jmh.annotations.OperationsPerInvocation;
import org.openjdk.jmh.annotations.OutputTimeUnit;
import org.openjdk.jmh.annotations.Scope;
import org.openjdk.jmh.annotations.Setup;
import org.openjdk.jmh.annotations.State;
import org.openjdk.jmh.annotations.TearDown;
import org.openjdk.jmh.annotations.Warmup;

/**
 * Measures the page store's reads from 200,000 keys with 256-byte values. With {@code -prof gc}, a
 * get into a {@link ByteView}, a seek and a scan step must allocate 0 bytes. {@code
 * -Dplinth.bench.dir=DIR} sets the folder for the data.
 */
@State(Scope.Thread)
@BenchmarkMode(Mode.AverageTime)
@OutputTimeUnit(TimeUnit.NANOSECONDS)
@Fork(value = 1, jvmArgsAppend = "--enable-native-access=ALL-UNNAMED")
@Warmup(iterations = 3, time = 1)
@Measurement(iterations = 5, time = 1)
@SuppressWarnings("NullAway.Init") // JMH sets the parameters and calls the set-up.
public class ReadBenchmark {
    private static final int KEYS_PER_SCAN = 1000;

    private Path folder;
    private SampleDatabase store;
    private ReadTransaction transaction;
    private Bucket bucket;
    private Cursor cursor;
    private final ByteView view = new ByteView();
    private final byte[] key = new byte[SampleData.KEY_BYTES];

    /**
     * Each operation derives a pseudo-random key from this count, and writes it into {@link #key}.
     */
    private long operationCount;

    @Setup
    public void fill() throws IOException {
        folder = BenchFolder.create("read");
        store = new SampleDatabase(folder);
        store.reopen(/* durable= */ false);
        store.fill(new byte[SampleData.VALUE_BYTES]);
        transaction = store.database().beginRead();
        bucket = Objects.requireNonNull(transaction.root().bucket(SampleDatabase.BUCKET));
        cursor = bucket.cursor();
    }

    @TearDown
    public void delete() throws IOException {
        transaction.close();
        store.close();
        BenchFolder.delete(folder);
    }

    @Benchmark
    public int get() {
        SampleData.writeKey(SampleData.randomKeyNumber(operationCount++), key);
        return bucket.get(key, view) ? view.length() : -1;
    }

    @Benchmark
    public int seek() {
        SampleData.writeKey(SampleData.randomKeyNumber(operationCount++), key);
        return cursor.seek(key) ? 1 : 0;
    }

    @Benchmark
    @OperationsPerInvocation(KEYS_PER_SCAN)
    public long scan() {
        // Start in the first half of the keys, so that there are enough to scan.
        SampleData.writeKey(SampleData.randomKeyNumber(operationCount++) / 2, key);
        long sum = 0;
        boolean more = cursor.seek(key);
        for (int i = 0; i < KEYS_PER_SCAN && more; i++) {
            cursor.value(view);
            sum += view.length();
            more = cursor.next();
        }
        return sum;
    }

    /**
     * Uses one transaction per get, and gets the value as a memory segment of its own, which checks
     * its bounds.
     */
    @Benchmark
    public long transactionWithSlice() {
        SampleData.writeKey(SampleData.randomKeyNumber(operationCount++), key);
        return store.database()
                .view(reader ->
                        Objects.requireNonNull(
                                        Objects.requireNonNull(
                                                        reader.root().bucket(SampleDatabase.BUCKET))
                                                .get(key))
                                .byteSize());
    }
}
