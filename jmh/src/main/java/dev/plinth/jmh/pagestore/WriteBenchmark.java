package dev.plinth.jmh.pagestore;

import dev.plinth.pagestore.options.Durability;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.openjdk.jmh.annotations.Benchmark;
import org.openjdk.jmh.annotations.BenchmarkMode;
import org.openjdk.jmh.annotations.Fork;
import org.openjdk.jmh.annotations.Level;
import org.openjdk.jmh.annotations.Measurement;
import org.openjdk.jmh.annotations.Mode;
import org.openjdk.jmh.annotations.OutputTimeUnit;
import org.openjdk.jmh.annotations.Param;
import org.openjdk.jmh.annotations.Scope;
import org.openjdk.jmh.annotations.Setup;
import org.openjdk.jmh.annotations.State;
import org.openjdk.jmh.annotations.TearDown;
import org.openjdk.jmh.annotations.Warmup;

/**
 * Measures one transaction of puts in a page store that has 200,000 keys with values of 256 bytes.
 * Also measures opening that file. With durability NEVER, the time is only the engine's; with
 * EVERY_COMMIT, it includes the device. A batch of 1 means one commit per put. {@code
 * -Dplinth.bench.dir=DIR} selects the disk.
 */
@State(Scope.Thread)
@BenchmarkMode(Mode.AverageTime)
@OutputTimeUnit(TimeUnit.MICROSECONDS)
@Fork(value = 1, jvmArgsAppend = "--enable-native-access=ALL-UNNAMED")
@Warmup(iterations = 3, time = 1)
@Measurement(iterations = 5, time = 1)
@SuppressWarnings("NullAway.Init") // JMH sets the parameters and calls the set-up.
public class WriteBenchmark {
    @Param({"1", "100", "10000"})
    public int batch;

    @Param({"NEVER", "EVERY_COMMIT"})
    public Durability durability;

    private Path folder;
    private SampleDatabase store;
    private final byte[] value = new byte[SampleData.VALUE_BYTES];
    private long randomPutCount;
    private long nextNewKey;

    @Setup(Level.Iteration)
    public void fill() throws IOException {
        folder = BenchFolder.create("write");
        store = new SampleDatabase(folder);
        store.reopen(/* durable= */ false);
        store.fill(value);
        store.reopen(durability == Durability.EVERY_COMMIT);
        nextNewKey = SampleData.KEY_COUNT;
    }

    @TearDown(Level.Iteration)
    public void delete() throws IOException {
        store.close();
        BenchFolder.delete(folder);
    }

    @Benchmark
    public void randomPuts() {
        store.put(
                batch,
                /* fillFactor= */ 0.5,
                () -> SampleData.randomKeyNumber(randomPutCount++),
                value);
    }

    @Benchmark
    public void sequentialPuts() {
        store.put(batch, /* fillFactor= */ 0.9, () -> nextNewKey++, value);
    }

    /**
     * Syncs and closes the file, and opens it again for writing. Opening walks the tree, because
     * the file has no list of free pages.
     */
    @Benchmark
    public long open() {
        store.reopen(durability == Durability.EVERY_COMMIT);
        return store.database().stats().sizeBytes();
    }
}
