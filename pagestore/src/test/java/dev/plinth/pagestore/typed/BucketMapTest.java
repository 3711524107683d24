package dev.plinth.pagestore.typed;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.Cursor;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.ReadTransaction;
import dev.plinth.pagestore.Transaction;
import dev.plinth.pagestore.WriteTransaction;
import dev.plinth.pagestore.error.DatabaseException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NoSuchElementException;
import java.util.Objects;
import java.util.Random;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Compares a map with a {@link TreeMap}. The property {@code plinth.seeds} adds seeds. */
class BucketMapTest {
    /** Hexadecimal strings sort like their bytes, and can express any of them. */
    private static final Codec<String> HEX =
            Codec.of(HexFormat.of()::parseHex, HexFormat.of()::formatHex);

    private static final List<String> KEY_PARTS = List.of("00", "01", "7f", "80", "fe", "ff");
    private static final byte[] OUTER = {'o'};
    private static final byte[] INNER = {'i'};

    @TempDir Path folder;

    private final TreeMap<String, String> model = new TreeMap<>();

    /** The keys that name nested buckets. */
    private final TreeSet<String> nested = new TreeSet<>();

    private Random random = new Random(0);

    static LongStream seeds() {
        return LongStream.rangeClosed(1, Long.getLong("plinth.seeds", 4));
    }

    private Database open() {
        return Database.open(
                folder.resolve("db"), options -> options.withoutSync().withPageSize(1024));
    }

    @ParameterizedTest
    @MethodSource("seeds")
    void behavesLikeATreeMap(long seed) {
        random = new Random(seed);
        try (Database database = open()) {
            database.update(transaction -> transaction.createBucket(OUTER).createBucket(INNER));
            for (int round = 0; round < 12; round++) {
                try (WriteTransaction transaction = database.beginWrite()) {
                    BucketMap<String, String> map = mapOf(transaction);
                    for (int batch = 0; batch < 4; batch++) {
                        compareReads(map);
                        for (int i = random.nextInt(150); i > 0; i--) {
                            change(map);
                        }
                        if (random.nextInt(3) == 0) {
                            iterateWhileChanging(map);
                        }
                    }
                    compareReads(map);
                    transaction.commit();
                }
                try (ReadTransaction transaction = database.beginRead()) {
                    compareReads(mapOf(transaction));
                }
            }
        }
    }

    private static BucketMap<String, String> mapOf(Transaction transaction) {
        Bucket outer = Objects.requireNonNull(transaction.bucket(OUTER));
        return BucketMap.of(Objects.requireNonNull(outer.bucket(INNER)), HEX, Codec.STRING);
    }

    private String key(int partsMin) {
        StringBuilder key = new StringBuilder();
        for (int i = random.nextInt(partsMin, 5); i > 0; i--) {
            key.append(KEY_PARTS.get(random.nextInt(KEY_PARTS.size())));
        }
        return key.toString();
    }

    private void change(BucketMap<String, String> map) {
        String key = key(1);
        String value = "v".repeat(random.nextInt(200));
        int choice = random.nextInt(60);
        if (nested.contains(key)) {
            assertThatThrownBy(() -> map.putIfAbsent(key, value))
                    .isInstanceOf(DatabaseException.IncompatibleValue.class);
        } else if (choice == 0 && !model.containsKey(key)) {
            map.bucket().createBucket(HEX.encode(key)).put(INNER, INNER);
            nested.add(key);
        } else if (choice < 25) {
            map.put(key, value);
            model.put(key, value);
        } else if (choice < 50) {
            boolean wasAbsent = model.putIfAbsent(key, value) == null;
            assertThat(map.putIfAbsent(key, value)).isEqualTo(wasAbsent);
        } else {
            map.delete(key);
            model.remove(key);
        }
    }

    private void iterateWhileChanging(BucketMap<String, String> map) {
        boolean isReversed = random.nextBoolean();
        NavigableMap<String, String> ordered = isReversed ? model.descendingMap() : model;
        Iterator<Map.Entry<String, String>> entries =
                (isReversed ? map.entries().reversed() : map.entries()).iterator();
        int removedPercent = 50 * random.nextInt(3);
        for (var next = ordered.firstEntry(); next != null; ) {
            assertThat(entries.next()).isEqualTo(next);
            if (random.nextInt(100) < removedPercent) {
                entries.remove();
                model.remove(next.getKey());
            }
            if (random.nextInt(4) == 0) {
                change(map);
            }
            next = ordered.higherEntry(next.getKey());
        }
        assertThat(entries.hasNext()).isFalse();
    }

    private void compareReads(BucketMap<String, String> map) {
        TreeSet<String> elements = new TreeSet<>(nested);
        elements.addAll(model.keySet());
        Cursor cursor = map.bucket().cursor();
        for (int i = 0; i < 10; i++) {
            String key = key(0);
            assertThat(map.get(key)).isEqualTo(model.get(key));
            assertThat(map.floor(key)).isEqualTo(model.floorEntry(key));
            assertThat(map.ceiling(key)).isEqualTo(model.ceilingEntry(key));
            assertThat(cursor.seekFloor(HEX.encode(key)) ? HEX.decode(cursor.keyBytes()) : null)
                    .isEqualTo(elements.floor(key));
            compareRange(map);
        }
    }

    private void compareRange(BucketMap<String, String> map) {
        Entries<String, String> range = map.entries();
        List<Map.Entry<String, String>> expected = new ArrayList<>(model.entrySet());
        for (int i = random.nextInt(4); i > 0; i--) {
            String bound = key(0);
            Predicate<String> isInside = _ -> true;
            switch (random.nextInt(7)) {
                case 0 -> {
                    range = range.from(bound);
                    isInside = key -> key.compareTo(bound) >= 0;
                }
                case 1 -> {
                    range = range.after(bound);
                    isInside = key -> key.compareTo(bound) > 0;
                }
                case 2 -> {
                    range = range.before(bound);
                    isInside = key -> key.compareTo(bound) < 0;
                }
                case 3 -> {
                    range = range.through(bound);
                    isInside = key -> key.compareTo(bound) <= 0;
                }
                case 4, 5 -> {
                    range = range.withPrefix(bound);
                    isInside = key -> key.startsWith(bound);
                }
                default -> {
                    range = range.reversed();
                    expected = expected.reversed();
                }
            }
            Predicate<String> filter = isInside;
            expected = expected.stream().filter(entry -> filter.test(entry.getKey())).toList();
        }
        assertThat(range.stream().toList()).isEqualTo(expected);
        assertThat(range.reversed().stream().toList()).isEqualTo(expected.reversed());
    }

    @Test
    void misuseOfAnIteratorOrAReadTransactionThrows() {
        try (Database database = open()) {
            assertThatThrownBy(() -> database.view(BucketMapTest::counts))
                    .isInstanceOf(DatabaseException.BucketNotFound.class);
            database.update(transaction -> counts(transaction).put("a", 1L));
            Iterator<Map.Entry<String, Long>> late;
            try (ReadTransaction transaction = database.beginRead()) {
                BucketMap<String, Long> counts = counts(transaction);
                assertThatThrownBy(() -> counts.putIfAbsent("a", 2L))
                        .isInstanceOf(DatabaseException.TransactionNotWritable.class);
                Iterator<Map.Entry<String, Long>> entries = counts.entries().iterator();
                assertThatIllegalStateException().isThrownBy(entries::remove);
                assertThat(entries.next()).isEqualTo(Map.entry("a", 1L));
                assertThatThrownBy(entries::next).isInstanceOf(NoSuchElementException.class);
                late = counts.entries().iterator();
            }
            assertThatThrownBy(late::hasNext)
                    .isInstanceOf(DatabaseException.TransactionClosed.class);
        }
    }

    @Test
    void iteratorThatHasReadAheadThrowsAfterItsTransaction() {
        try (Database database = open()) {
            Iterator<Map.Entry<String, Long>> late =
                    database.updateAndGet(transaction -> {
                        counts(transaction).put("a", 1L);
                        var entries = counts(transaction).entries().iterator();
                        assertThat(entries.hasNext()).isTrue();
                        return entries;
                    });
            assertThatThrownBy(late::next).isInstanceOf(DatabaseException.TransactionClosed.class);
        }
    }

    @Test
    void iteratorRemovesItsEntryAfterTheCallerHasChangedTheKey() {
        try (Database database = open();
                WriteTransaction transaction = database.beginWrite()) {
            BucketMap<byte[], Long> map = BucketMap.open(transaction, "m", Codec.BYTES, Codec.LONG);
            map.put(OUTER, 1L);
            Iterator<Map.Entry<byte[], Long>> entries = map.entries().iterator();
            byte[] key = entries.next().getKey();
            key[0] = INNER[0];
            map.put(key, 2L);
            entries.remove();
            assertThat(map.get(OUTER)).isNull();
            assertThat(map.get(INNER)).isEqualTo(2L);
        }
    }

    @Test
    void updateAndGetReturnsTheResultOfWhatItHasCommitted() {
        Path file = folder.resolve("db");
        try (Database database = Database.open(file)) {
            for (boolean isFirst : new boolean[] {true, false}) {
                boolean isNew = database.updateAndGet(write -> counts(write).putIfAbsent("a", 1L));
                assertThat(isNew).isEqualTo(isFirst);
            }
            assertThatThrownBy(() ->
                            Database.open(file, options -> options.withLockTimeout(Duration.ZERO)))
                    .isInstanceOf(DatabaseException.LockTimeout.class);
        }
    }

    private static BucketMap<String, Long> counts(Transaction transaction) {
        return BucketMap.open(transaction, "counts", Codec.STRING, Codec.LONG);
    }
}
