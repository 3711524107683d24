package dev.plinth.jmh.mvcc;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.plinth.mvcc.index.IndexReader;
import dev.plinth.mvcc.index.KeyIndex;
import dev.plinth.mvcc.index.KeyState;
import dev.plinth.mvcc.reclaim.Epochs;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import org.openjdk.jmh.annotations.Benchmark;
import org.openjdk.jmh.annotations.BenchmarkMode;
import org.openjdk.jmh.annotations.Fork;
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
 * Measures the key index, which maps keys to their revisions, with many keys on one thread. It does
 * look-ups, counts and scans, and puts that are <em>published</em> (made visible to readers) one by
 * one, as in a member. {@code -prof gc} shows the garbage. At the end, it prints the native bytes
 * per key.
 */
@State(Scope.Benchmark)
@BenchmarkMode(Mode.AverageTime)
@OutputTimeUnit(TimeUnit.NANOSECONDS)
@Fork(1)
@Warmup(iterations = 3, time = 2)
@Measurement(iterations = 5, time = 2)
public class IndexBenchmark {
    private static final int KEYS_PER_SCAN = 100;
    private static final byte[] NO_END = {};

    @Param("1000000")
    private int keys;

    private final SplittableRandom random = new SplittableRandom(1);
    private final KeyState state = new KeyState();
    private Epochs epochs;
    private KeyIndex index;
    private IndexReader reader;
    private byte[][] initialKeys;
    private long revision = 1;

    /** The root node of the newest published state of the index. */
    private int root;

    private int insertedKeys;

    @Setup
    public void fill() {
        epochs = new Epochs();
        index = new KeyIndex(epochs);
        initialKeys = new byte[keys][];
        for (int i = 0; i < keys; i++) {
            initialKeys[i] = podKey(random.nextInt(Integer.MAX_VALUE), i);
            put(initialKeys[i]);
        }
        reader = index.newReader();
    }

    private static byte[] podKey(int group, int i) {
        return "/registry/pods/ns-%05d/pod-%07d".formatted(group % 2000, i).getBytes(US_ASCII);
    }

    private void put(byte[] key) {
        index.put(key, ++revision, /* sub= */ 0, state);
        root = index.publish();
        // The index reuses a replaced node only when no reader of its epoch (generation) is left,
        // so begin a new epoch.
        index.retireReplacedNodes(epochs.advance());
    }

    @TearDown
    public void report() {
        System.out.printf(
                "%n%,d keys: %.1f bytes used and %.1f reserved for each%n",
                keys + insertedKeys,
                (double) index.usedBytes() / (keys + insertedKeys),
                (double) index.reservedBytes() / (keys + insertedKeys));
        index.close();
    }

    private byte[] randomKey() {
        return initialKeys[random.nextInt(keys)];
    }

    /** Looks up the current state of a key. */
    @Benchmark
    public boolean get() {
        return reader.find(root, randomKey(), /* atRevision= */ Long.MAX_VALUE, state);
    }

    /** Counts the keys from a random one to the end. */
    @Benchmark
    public long count() {
        return reader.countNewest(root, randomKey(), NO_END);
    }

    /** Scans a hundred keys. */
    @Benchmark
    public int scan() {
        int[] left = {KEYS_PER_SCAN};
        reader.scan(root, randomKey(), NO_END, revision, (_, _) -> --left[0] > 0);
        return left[0];
    }

    /** Adds a revision to an existing key. */
    @Benchmark
    public long overwrite() {
        put(randomKey());
        return revision;
    }

    /** Adds a new key. */
    @Benchmark
    public long insert() {
        put(podKey(random.nextInt(Integer.MAX_VALUE), keys + insertedKeys++));
        return revision;
    }
}
