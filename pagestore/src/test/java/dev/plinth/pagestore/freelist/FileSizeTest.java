package dev.plinth.pagestore.freelist;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.Stats;
import dev.plinth.pagestore.Transaction;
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
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Small values are overwritten, and now and then a large one. At most half of the file ends up
 * free, or it is no larger than with bbolt's choice of pages.
 */
class FileSizeTest {
    private static final Path FILE = Path.of("/data/db");
    private static final int PAGE = 1024;
    private static final int COMMITS = Sizes.of(600, 6000);

    enum Load {
        ONE_LARGE_VALUE(3000, 1, 100, Durability.EVERY_COMMIT, false),
        LARGER_THAN_THE_REST(500, 1, 200, Durability.EVERY_COMMIT, false),
        MANY_SIZES(2000, 12, 60, Durability.EVERY_COMMIT, false),
        SHORT_SESSIONS(3000, 1, 100, Durability.EVERY_COMMIT, true),
        WITHOUT_SYNC(3000, 1, 100, Durability.NEVER, false),
        WITH_CHECKPOINTS(3000, 2, 100, Durability.AT_CHECKPOINT, false);

        final int smallKeys;
        final int largeKeys;
        final int largePages;
        final Durability durability;
        final boolean reopens;

        Load(int smallKeys, int largeKeys, int largePages, Durability durability, boolean reopens) {
            this.smallKeys = smallKeys;
            this.largeKeys = largeKeys;
            this.largePages = largePages;
            this.durability = durability;
            this.reopens = reopens;
        }
    }

    private static BucketMap<Integer, byte[]> map(Transaction transaction, String name) {
        return BucketMap.open(transaction, name, Codec.INT, Codec.BYTES);
    }

    private static void putSmall(Database database, IntStream keys) {
        database.update(write -> keys.forEach(key -> map(write, "s").put(key, new byte[100])));
    }

    private static Stats run(Load load, FreelistKind kind) {
        SimulatedDisk disk = new SimulatedDisk();
        disk.makeDurableDirectory(Path.of("/data"));
        Options options =
                Options.defaults()
                        .withPageSize(PAGE)
                        .withFreelist(kind)
                        .withDurability(load.durability);
        Random random = new Random(1);
        Database database = Database.open(disk, FILE, options);
        putSmall(database, IntStream.range(0, load.smallKeys));
        for (int commit = 1; commit <= COMMITS; commit++) {
            putSmall(database, random.ints(5, 0, load.smallKeys));
            if (commit % 20 == 0) {
                int key = random.nextInt(load.largeKeys);
                int pages = load.largePages - (key == 0 ? 0 : random.nextInt(load.largePages));
                database.update(write -> map(write, "l").put(key, new byte[pages * PAGE]));
                database.sync();
                if (load.reopens) {
                    database.close();
                    database = Database.open(disk, FILE, options);
                }
            }
        }
        Stats stats = database.stats();
        database.close();
        return stats;
    }

    /** Each commit has a reader, which stays open for a number of further commits. */
    private static Stats runWithReaders(int readersMax, FreelistKind kind) {
        SimulatedDisk disk = new SimulatedDisk();
        disk.makeDurableDirectory(Path.of("/data"));
        Options options = Options.defaults().withPageSize(PAGE).withFreelist(kind);
        Random random = new Random(1);
        Deque<Transaction> readers = new ArrayDeque<>();
        try (Database database = Database.open(disk, FILE, options)) {
            // With a fill level, both kinds of list get the same tree.
            database.update(write -> {
                write.createBucket(Codec.STRING.encode("s")).setFillPercent(0.5);
                IntStream.range(0, 2000).forEach(key -> map(write, "s").put(key, new byte[100]));
            });
            for (int commit = 0; commit < COMMITS / 2; commit++) {
                readers.add(database.beginRead());
                putSmall(database, random.ints(5, 0, 2000));
                if (readers.size() == readersMax) {
                    readers.remove().close();
                }
            }
            readers.forEach(Transaction::close);
            return database.stats();
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 20, 40, 70})
    void readersThatOverlapCostNoMoreThanWithBbolt(int readers) {
        Stats stats = runWithReaders(readers, FreelistKind.BITMAP);
        if (2 * (stats.freePages() + stats.pendingPages()) * PAGE > stats.sizeBytes()) {
            assertThat(stats.sizeBytes())
                    .isLessThanOrEqualTo(runWithReaders(readers, FreelistKind.ARRAY).sizeBytes());
        }
    }

    @ParameterizedTest
    @EnumSource
    void fileDoesNotOutgrowItsData(Load load) {
        Stats stats = run(load, FreelistKind.BITMAP);
        if (2 * (stats.freePages() + stats.pendingPages()) * PAGE > stats.sizeBytes()) {
            assertThat(stats.sizeBytes())
                    .isLessThanOrEqualTo(run(load, FreelistKind.ARRAY).sizeBytes());
        }
    }
}
