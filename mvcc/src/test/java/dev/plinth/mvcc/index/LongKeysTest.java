package dev.plinth.mvcc.index;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.mvcc.reclaim.Epochs;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Long keys cost their own length, and nothing when other keys change. */
class LongKeysTest {
    private static final byte[] ALL = new byte[0];

    private final Epochs epochs = new Epochs();
    private final KeyIndex index = new KeyIndex(epochs, new IndexMemory(8));
    private final KeyState state = new KeyState();
    private long main = 1;

    @AfterEach
    void close() {
        index.close();
    }

    private static byte[] key(int prefixBytes, Object rest) {
        return ("x".repeat(prefixBytes) + rest).getBytes(UTF_8);
    }

    private void put(byte[] key) {
        index.put(key, ++main, 0, state);
        publish();
    }

    private void publish() {
        index.publish();
        index.retireReplacedNodes(epochs.advance());
    }

    /** A slow reader keeps every version of the tree, so the growth is what the puts copied. */
    private long bytesCopiedPerPut(byte[] key) {
        int ticket = epochs.pin();
        put(key);
        long before = index.usedBytes();
        for (int i = 0; i < 4; i++) {
            put(key);
        }
        long copied = index.usedBytes() - before;
        epochs.unpin(ticket);
        return copied / 4;
    }

    @Test
    void aPutCopiesNoLongKey() {
        put(key(300_000, "a"));
        put(key(300_000, "b"));
        assertThat(bytesCopiedPerPut(key(0, "small"))).isLessThan(4096);
        assertThat(bytesCopiedPerPut(key(300_000, "a"))).isLessThan(4096);
    }

    /** Without their common prefix, the entries of a node would take a hundred times the space. */
    @Test
    void aKeyWithoutTheCommonPrefixMakesNoLargeNode() {
        for (int i = 0; i < 3000; i++) {
            put(key(500, 10_000 + i));
        }
        for (int i = 300; i > 0; i--) {
            put(key(0, 1000 + i));
        }
        assertThat(bytesCopiedPerPut(key(0, "small"))).isLessThan(8192);
    }

    @Test
    void longKeysShareSlabsAndLeaveThemToOtherKeys() {
        for (int round = 0; round < 3; round++) {
            List<byte[]> keys = new ArrayList<>();
            int bytes = 300_000 >> (3 * round);
            for (int i = 0; i < 6_000_000 / bytes; i++) {
                keys.add((i + "x".repeat(bytes)).getBytes(UTF_8));
            }
            keys.forEach(this::put);
            remove(keys);
        }
        assertThat(index.root()).isZero();
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 3_000, 100_000})
    void keysAroundTheLimitsKeepTheirOrderAndLeakNothing(int loaderBytes) {
        Random random = new Random(loaderBytes);
        Set<byte[]> model = new TreeSet<>(Arrays::compareUnsigned);
        int[] lengths = {3, 509, 511, 512, 513, 2022, 2024, 4000};
        while (model.size() < 1200) {
            byte[] key = key(lengths[random.nextInt(lengths.length)] + random.nextInt(3), "");
            key[0] = (byte) random.nextInt(3);
            key[key.length - 1 - random.nextInt(2)] = (byte) (random.nextInt(64) << 2);
            model.add(key);
        }
        List<byte[]> keys = new ArrayList<>(model);
        Collections.shuffle(keys, random);
        if (loaderBytes == 0) {
            keys.forEach(this::put);
        } else {
            load(keys, loaderBytes);
        }
        for (int left = keys.size(); left > 0; left -= 400) {
            assertMatches(model, keys);
            List<byte[]> some = keys.subList(left - 400, left);
            remove(some);
            some.forEach(model::remove);
        }
        // Retired blocks are only freed once enough of them wait.
        for (int i = 0; i < 200 && index.usedBytes() > 256; i++) {
            put(key(0, "k"));
            remove(List.of(key(0, "k")));
        }
        assertThat(index.usedBytes()).isLessThanOrEqualTo(256);
    }

    private void load(List<byte[]> keys, int batchBytes) {
        try (IndexLoader loader = new IndexLoader(index, batchBytes)) {
            for (int version = 1; version <= 2; version++) {
                for (byte[] key : keys) {
                    main++;
                    loader.add(
                            MemorySegment.ofArray(key), 0, key.length, main, 0, false, 2, version);
                }
            }
            loader.finish();
        }
        publish();
    }

    private void assertMatches(Set<byte[]> model, List<byte[]> probes) {
        IndexReader reader = index.newReader();
        List<byte[]> found = new ArrayList<>();
        reader.scan(index.root(), ALL, ALL, main, (at, _) -> found.add(at.currentKey()));
        assertThat(Arrays.deepEquals(found.toArray(), model.toArray())).isTrue();
        for (byte[] key : probes) {
            int position = Collections.binarySearch(found, key, Arrays::compareUnsigned);
            assertThat(reader.find(index.root(), key, main, state)).isEqualTo(position >= 0);
            assertThat(reader.countNewest(index.root(), ALL, key))
                    .isEqualTo(position >= 0 ? position : -position - 1);
        }
    }

    private void remove(List<byte[]> keys) {
        for (byte[] key : keys) {
            assertThat(index.addTombstone(key, ++main, 0, state)).isTrue();
            // The store publishes each revision, which frees the nodes that it has replaced.
            publish();
        }
        main++;
        for (byte[] next = ALL; next != null; publish()) {
            next = index.compactLeaf(next, main);
        }
    }
}
