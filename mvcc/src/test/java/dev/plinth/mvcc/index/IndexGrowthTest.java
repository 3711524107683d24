package dev.plinth.mvcc.index;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.mvcc.reclaim.Epochs;
import dev.plinth.walio.peers.Growth;
import java.util.Arrays;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Counts the entries and blocks that reads of the index look at. */
@Tag("slow")
class IndexGrowthTest {
    private static final byte[] ALL = {};

    private final KeyState state = new KeyState();

    private static byte[] key(int number) {
        return ("k" + (10_000_000 + number)).getBytes(UTF_8);
    }

    @ParameterizedTest
    @ValueSource(strings = {"written", "compacted", "loaded"})
    void readingEachVersionOfAKeyIsLinear(String origin) throws Exception {
        byte[] key = key(0);
        Growth.assertLinear(
                10_000,
                size -> {
                    try (KeyIndex index = new KeyIndex(new Epochs());
                            KeyIndex loaded = new KeyIndex(new Epochs())) {
                        for (int main = 1; main <= size; main++) {
                            index.put(key, main, 0, state);
                        }
                        if (origin.equals("compacted")) {
                            assertThat(index.compactLeaf(key, 500)).isNull();
                        }
                        PieceWriter piece = index.newPieceWriter(index.publish());
                        assertThat(piece.write(ALL, null, 1, Integer.MAX_VALUE, null)).isNull();
                        PieceLoader loader = loaded.newPieceLoader();
                        loader.add(
                                Arrays.copyOf(piece.array(), piece.length()),
                                new TreeMap<>(Arrays::compareUnsigned));
                        loader.finish();
                        KeyIndex read = origin.equals("loaded") ? loaded : index;
                        IndexReader reader = read.newReader();
                        int reads = 0;
                        for (int main = 500; main <= size; main += 17, reads++) {
                            assertThat(
                                            reader.find(read.root(), key, main, state)
                                                    && state.version == main)
                                    .isTrue();
                        }
                        // Besides the search, each read decodes half a block of about 190
                        // revisions.
                        return reader.work() + 20L * reads;
                    }
                });
    }

    @Test
    void emptyingAQueueIsLinear() throws Exception {
        Growth.assertLinear(
                1500,
                size -> {
                    try (KeyIndex index = filled(size)) {
                        IndexReader reader = index.newReader();
                        byte[][] first = new byte[1][];
                        for (int i = 0; i < size; i++) {
                            reader.scan(
                                    index.root(),
                                    ALL,
                                    ALL,
                                    size + i,
                                    (found, _) -> {
                                        first[0] = found.currentKey();
                                        return false;
                                    });
                            assertThat(Arrays.equals(first[0], key(i))).isTrue();
                            assertThat(index.addTombstone(first[0], size + i + 1, 0, state))
                                    .isTrue();
                        }
                        return reader.work();
                    }
                });
    }

    /** Each page of a list says how many keys remain at the list's revision. */
    @Test
    void countingForEachPageOfAnOldRevisionIsLinear() throws Exception {
        Growth.assertLinear(
                5000,
                size -> {
                    try (KeyIndex index = filled(size)) {
                        assertThat(index.addTombstone(key(size - 1), size + 1, 0, state)).isTrue();
                        index.put(key(size + 1), size + 2, 0, state);
                        index.put(key(size + 2), size + 3, 0, state);
                        IndexReader reader = index.newReader();
                        for (int i = 0; i < size; i += 100) {
                            assertThat(reader.countAt(index.root(), key(i), ALL, size))
                                    .isEqualTo(size - i);
                        }
                        return reader.work();
                    }
                });
    }

    @ParameterizedTest
    @ValueSource(longs = {10, (1L << 42) - 2, Long.MAX_VALUE - 10})
    void oldRevisionsAreRightAfterALoadAndAtAnyHeight(long base) {
        try (KeyIndex index = new KeyIndex(new Epochs())) {
            index.restore(key(0), base, 0, false, base, 1);
            index.restore(key(0), base + 1, 0, true, 0, 0);
            IndexReader reader = index.newReader();
            assertThat(reader.countAt(index.root(), ALL, ALL, base)).isOne();
            for (int i = 2; i < 6; i++) {
                index.put(key(i), base + i, 0, state);
                for (int at = 1; at <= i; at++) {
                    assertThat(reader.countAt(index.root(), ALL, ALL, base + at)).isEqualTo(at - 1);
                }
            }
        }
    }

    private KeyIndex filled(int size) {
        KeyIndex index = new KeyIndex(new Epochs());
        for (int i = 0; i < size; i++) {
            index.put(key(i), i + 1, 0, state);
        }
        return index;
    }
}
