package dev.plinth.pagestore;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.options.FreelistKind;
import dev.plinth.pagestore.options.Options;
import dev.plinth.pagestore.tree.TreeCounters;
import dev.plinth.walio.io.sim.SimulatedDisk;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Random;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Counts what changes cost: descents, copies, pages and write calls. */
class WriteCostTest {
    private static final byte[] NAME = {'b'};
    private static final int KEYS = 10_000;
    private static final int PAGE = 4096;

    private static Database open(Options options) {
        SimulatedDisk disk = new SimulatedDisk();
        disk.makeDurableDirectory(Path.of("/data"));
        return Database.open(disk, Path.of("/data/db"), options.withAllocationStepBytes(1 << 20));
    }

    private static byte[] key(int number) {
        return ByteBuffer.allocate(24).putInt(number).array();
    }

    private static TreeCounters commit(Database database, Consumer<Bucket> change) {
        try (WriteTransaction write = database.beginWrite()) {
            change.accept(write.createBucketIfMissing(NAME));
            write.commit();
            return write.counters();
        }
    }

    /** Puts the even numbers in ascending order, 500 in each commit. */
    private static void load(Database database, Consumer<Bucket> first) {
        for (int start = 0; start < KEYS; start += 500) {
            IntStream numbers = IntStream.range(start, start + 500);
            commit(
                    database,
                    first.andThen(
                            bucket -> numbers.forEach(i -> bucket.put(key(2 * i), new byte[100]))));
        }
    }

    private static double leafFill(Options options, Consumer<Bucket> first) {
        try (Database database = open(options)) {
            load(database, first);
            BucketStats stats = database.view(read -> requireNonNull(read.bucket(NAME)).stats());
            return (double) stats.leafUsedBytes() / stats.leafBytes();
        }
    }

    @Test
    void putAndDeleteDescendOnceAndAppendsNotAtAll() {
        try (Database database = open(Options.defaults())) {
            load(database, _ -> {});
            try (WriteTransaction write = database.beginWrite()) {
                Bucket bucket = requireNonNull(write.bucket(NAME));
                bucket.put(key(1001), NAME);
                bucket.put(key(4000), NAME);
                bucket.delete(key(8000));
                assertThat(write.counters().descents).isEqualTo(3);
                for (int i = 0; i < 100; i++) {
                    bucket.put(key(2 * KEYS + i), NAME);
                }
                assertThat(write.counters().descents).isEqualTo(4);
            }
        }
    }

    @Test
    void changeWithoutEffectLoadsNoPage() {
        try (Database database = open(Options.defaults())) {
            load(database, bucket -> bucket.createBucketIfMissing(key(1)));
            try (WriteTransaction write = database.beginWrite()) {
                Bucket bucket = requireNonNull(write.bucket(NAME));
                bucket.delete(key(1001));
                assertThatThrownBy(() -> bucket.put(key(1), NAME))
                        .isInstanceOf(DatabaseException.IncompatibleValue.class);
                assertThatThrownBy(() -> bucket.delete(key(1)))
                        .isInstanceOf(DatabaseException.IncompatibleValue.class);
                assertThat(write.stats().nodes()).isZero();
            }
        }
    }

    @Test
    void unchangedElementsAreCopiedTogether() {
        try (Database database = open(Options.defaults())) {
            load(database, _ -> {});
            TreeCounters counters = commit(database, bucket -> bucket.put(key(1000), NAME));
            // The leaf takes three, and each of the two branches and the file's root takes one.
            assertThat(counters.spills).isEqualTo(4);
            assertThat(counters.copies).isEqualTo(6);
        }
    }

    @Test
    void ascendingKeysFillTheirPages() {
        assertThat(leafFill(Options.defaults(), _ -> {})).isGreaterThan(0.97);
    }

    @Test
    void chosenFillLevelAndBboltsLayoutLeaveThemHalfFull() {
        assertThat(leafFill(Options.defaults(), bucket -> bucket.setFillPercent(0.5)))
                .isBetween(0.45, 0.5);
        assertThat(leafFill(Options.defaults().withFreelist(FreelistKind.ARRAY), _ -> {}))
                .isBetween(0.45, 0.5);
    }

    @Test
    void largeValueDoesNotCopyItsNeighbours() {
        byte[] value = new byte[10 * PAGE];
        try (Database database = open(Options.defaults())) {
            for (int number : new int[] {90, 80, 70, 60, 50, 40}) {
                commit(database, bucket -> bucket.put(key(number), value));
            }
            for (int number : new int[] {65, 62, 70}) {
                // The value's run, the branch, the file's root and the list of free pages.
                assertThat(commit(database, bucket -> bucket.put(key(number), value)).pageCount)
                        .isEqualTo(11 + 3);
            }
        }
    }

    @Test
    void descendingKeysAfterALargeValueShareAPage() {
        try (Database database = open(Options.defaults())) {
            commit(database, bucket -> bucket.put(key(0), new byte[10 * PAGE]));
            commit(database, bucket -> bucket.put(key(100), new byte[1]));
            long before = usedPages(database);
            for (int number = 99; number > 80; number--) {
                byte[] key = key(number);
                // The leaf, the branch, the file's root and the list of free pages.
                assertThat(commit(database, bucket -> bucket.put(key, new byte[1])).pageCount)
                        .isEqualTo(4);
            }
            assertThat(usedPages(database)).isEqualTo(before);
        }
    }

    /** bbolt panics at a branch with one child, and a deletion could leave it with none. */
    @Test
    void lastLargeLeafBecomesTheRootAlsoIfItsNestedBucketChanges() {
        try (Database database = open(Options.defaults())) {
            commit(
                    database,
                    bucket -> {
                        bucket.setFillPercent(0.9);
                        bucket.put(key(0), new byte[10 * PAGE]);
                        bucket.createBucket(key(1));
                        for (int number = 2; number < 6; number++) {
                            bucket.put(key(number), new byte[500]);
                        }
                    });
            commit(
                    database,
                    bucket -> {
                        assertThat(bucket.stats().branchPages()).isOne();
                        bucket.createBucketIfMissing(key(1)).put(key(0), new byte[1]);
                        for (int number = 2; number < 6; number++) {
                            bucket.delete(key(number));
                        }
                    });
            commit(database, bucket -> assertThat(bucket.stats().branchPages()).isZero());
        }
    }

    private static long usedPages(Database database) {
        Stats stats = database.stats();
        return stats.sizeBytes() / PAGE - stats.freePages() - stats.pendingPages();
    }

    @Test
    void durableCommitOfScatteredKeysTakesFewCalls() {
        try (Database database = open(Options.defaults())) {
            load(database, _ -> {});
            Random random = new Random(1);
            TreeCounters counters =
                    commit(
                            database,
                            bucket ->
                                    random.ints(100, 0, KEYS)
                                            .forEach(i -> bucket.put(key(2 * i), new byte[100])));
            assertThat(counters.pageCount).isGreaterThan(80);
            assertThat(counters.writes).isLessThan(10);
        }
    }
}
