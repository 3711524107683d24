package dev.plinth.pagestore.model;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.ReadTransaction;
import dev.plinth.pagestore.Transaction;
import dev.plinth.pagestore.check.CheckOptions;
import dev.plinth.pagestore.options.Durability;
import dev.plinth.pagestore.options.FreelistKind;
import dev.plinth.pagestore.options.Options;
import dev.plinth.pagestore.typed.BucketMap;
import dev.plinth.pagestore.typed.Codec;
import dev.plinth.walio.io.sim.SimulatedDisk;
import dev.plinth.walio.peers.Sizes;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Random steps throw, inside each other too, between checkpoints and beside open readers. */
class UndoneStepsTest {
    private static final Path FILE = Path.of("/data/db");

    private record Reader(ReadTransaction transaction, Map<Integer, String> content) {}

    private final SimulatedDisk disk = new SimulatedDisk();
    private final Deque<Reader> readers = new ArrayDeque<>();
    private SplittableRandom random = new SplittableRandom(0);
    private Map<Integer, String> expected = new HashMap<>();

    static IntStream seeds() {
        return IntStream.range(0, Sizes.of(6, 200));
    }

    @ParameterizedTest
    @MethodSource("seeds")
    void stepsThatThrowLeaveNoTrace(int seed) {
        random = new SplittableRandom(seed);
        disk.makeDurableDirectory(Path.of("/data"));
        Options options =
                Options.defaults()
                        .withPageSize(1024)
                        .withFreelist(seed % 3 == 2 ? FreelistKind.ARRAY : FreelistKind.BITMAP);
        try (Database withStoredList = Database.open(disk, FILE, options)) {
            withStoredList.update(UndoneStepsTest::map);
        }
        // The strict check of each commit finds a page that is lost, or both used and free.
        options = options.withDurability(Durability.AT_CHECKPOINT).withStrict(true);
        try (Database database = Database.openWithChecksums(disk, FILE, options)) {
            for (int round = 0; round < 12; round++) {
                runSteps(database, /* depth= */ 0);
                if (random.nextBoolean()) {
                    database.checkpoint();
                }
                if (random.nextBoolean()) {
                    commit(database);
                }
            }
            closeReadersBeyond(0);
        }
        try (Database again = Database.openWithChecksums(disk.crash(seed), FILE, options)) {
            assertThat(again.hasFoundChecksums()).isTrue();
            again.requireChecksums();
            commit(again);
            closeReadersBeyond(0);
        }
    }

    private void runSteps(Database database, int depth) {
        Map<Integer, String> before = new HashMap<>(expected);
        long mark = database.mark();
        Runnable steps =
                () -> {
                    for (int i = random.nextInt(1, 4); i > 0; i--) {
                        if (depth < 2 && random.nextInt(4) == 0) {
                            runSteps(database, depth + 1);
                        } else {
                            commit(database);
                        }
                    }
                };
        if (random.nextInt(3) == 0) {
            database.commitInSteps(steps);
            return;
        }
        Error error = new StackOverflowError();
        Runnable failing =
                () -> {
                    steps.run();
                    throw error;
                };
        assertThatThrownBy(() -> database.commitInSteps(failing)).isSameAs(error);
        expected = before;
        assertThat(database.acceptsWrites()).isTrue();
        assertThat(database.mark()).isEqualTo(mark);
        beginReader(database);
    }

    private void commit(Database database) {
        database.update(write -> {
            write.setMark(write.id());
            for (int i = random.nextInt(12); i > 0; i--) {
                int key = random.nextInt(60);
                if (random.nextInt(3) == 0) {
                    map(write).delete(key);
                    expected.remove(key);
                } else {
                    String value = write.id() + "x".repeat(1 << random.nextInt(14));
                    map(write).put(key, value);
                    expected.put(key, value);
                }
            }
        });
        beginReader(database);
    }

    private void beginReader(Database database) {
        readers.add(new Reader(database.beginRead(), new HashMap<>(expected)));
        closeReadersBeyond(random.nextInt(6));
    }

    private void closeReadersBeyond(int count) {
        while (readers.size() > count) {
            Reader reader = readers.remove();
            try (ReadTransaction read = reader.transaction) {
                Map<Integer, String> found = new HashMap<>();
                map(read).entries().forEach(each -> found.put(each.getKey(), each.getValue()));
                assertThat(found).isEqualTo(reader.content);
                read.check(CheckOptions.wholeFile(), finding -> assertThat(finding).isNull());
            }
        }
    }

    private static BucketMap<Integer, String> map(Transaction transaction) {
        return BucketMap.open(transaction, "values", Codec.INT, Codec.STRING);
    }
}
