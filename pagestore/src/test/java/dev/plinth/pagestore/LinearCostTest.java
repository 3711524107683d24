package dev.plinth.pagestore;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.pagestore.options.Options;
import dev.plinth.pagestore.tree.TreeCounters;
import dev.plinth.pagestore.typed.BucketMap;
import dev.plinth.pagestore.typed.Codec;
import dev.plinth.pagestore.typed.Entries;
import dev.plinth.walio.io.sim.SimulatedDisk;
import dev.plinth.walio.peers.Sizes;
import java.nio.file.Path;
import java.util.function.IntToLongFunction;
import java.util.function.ObjIntConsumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Ten times as many operations take at most fifteen times as much counted work. */
@Tag("slow")
class LinearCostTest {
    private static final int SMALL = Sizes.of(1500, 15_000);
    private static final byte[] VALUE = new byte[20];

    /**
     * Each operation also reads the tree and copies its key and value, which no counter sees. That
     * takes about as long as moving this many elements of an array.
     */
    private static final int STEPS_PER_OPERATION = 10;

    enum Order {
        ASCENDING,
        DESCENDING,
        SCATTERED,
        FROM_BOTH_ENDS;

        int key(int index, int count) {
            return switch (this) {
                case ASCENDING -> index;
                case DESCENDING -> count - 1 - index;
                case SCATTERED -> (int) (index * 1_000_003L % count);
                case FROM_BOTH_ENDS -> index % 2 == 0 ? index / 2 : count - 1 - index / 2;
            };
        }
    }

    enum Removal {
        ITERATOR((map, _) -> removeAll(map.entries())),
        REVERSED_ITERATOR((map, _) -> removeAll(map.entries().reversed())),
        QUEUE((map, _) -> drain(map, map.entries())),
        STACK((map, _) -> drain(map, map.entries().reversed())),
        CEILING((map, _) -> drain(map, map.entries().from(100))),
        FLOOR((map, count) -> drain(map, map.entries().through(count - 100).reversed())),
        CLEAR((map, _) -> map.clear()),
        SCATTERED((map, count) -> {
            for (int i = 0; i < count; i++) {
                map.delete(Order.SCATTERED.key(i, count));
            }
        });

        @SuppressWarnings("ImmutableEnumChecker") // the functions have no state
        final ObjIntConsumer<BucketMap<Integer, byte[]>> action;

        Removal(ObjIntConsumer<BucketMap<Integer, byte[]>> action) {
            this.action = action;
        }
    }

    private static void removeAll(Entries<Integer, byte[]> entries) {
        for (var iterator = entries.iterator(); iterator.hasNext(); ) {
            iterator.next();
            iterator.remove();
        }
    }

    private static void drain(BucketMap<Integer, byte[]> map, Entries<Integer, byte[]> entries) {
        for (var entry = entries.first(); entry != null; entry = entries.first()) {
            map.delete(entry.getKey());
        }
    }

    private static Database open() {
        SimulatedDisk disk = new SimulatedDisk();
        disk.makeDurableDirectory(Path.of("/data"));
        return Database.open(disk, Path.of("/data/db"), Options.defaults().withPageSize(1024));
    }

    private static BucketMap<Integer, byte[]> map(Transaction transaction) {
        return BucketMap.open(transaction, "values", Codec.INT, Codec.BYTES);
    }

    private static void load(WriteTransaction write, Order order, int count) {
        BucketMap<Integer, byte[]> map = map(write);
        for (int i = 0; i < count; i++) {
            map.put(order.key(i, count), VALUE);
        }
    }

    /** The work of a transaction with its commit. */
    private static long work(Database database, int count, ObjIntConsumer<WriteTransaction> job) {
        try (WriteTransaction write = database.beginWrite()) {
            job.accept(write, count);
            write.commit();
            TreeCounters done = write.counters();
            return (long) STEPS_PER_OPERATION * count
                    + done.steps
                    + done.descents
                    + done.nodes
                    + done.copies
                    + done.pageCount;
        }
    }

    private static long workInNewFile(int count, ObjIntConsumer<WriteTransaction> job) {
        try (Database database = open()) {
            return work(database, count, job);
        }
    }

    private static void requireLinear(int small, IntToLongFunction work) {
        assertThat(work.applyAsLong(10 * small)).isLessThanOrEqualTo(15 * work.applyAsLong(small));
    }

    @ParameterizedTest
    @EnumSource
    void loadInOneTransaction(Order order) {
        requireLinear(SMALL, size -> workInNewFile(size, (write, n) -> load(write, order, n)));
    }

    @ParameterizedTest
    @EnumSource
    void removalOfCommittedKeys(Removal removal) {
        requireLinear(
                SMALL,
                size -> {
                    try (Database database = open()) {
                        database.update(write -> load(write, Order.ASCENDING, size));
                        return work(
                                database, size, (write, n) -> removal.action.accept(map(write), n));
                    }
                });
    }

    @ParameterizedTest
    @EnumSource
    void removalOfKeysOfTheSameTransaction(Removal removal) {
        ObjIntConsumer<WriteTransaction> job =
                (write, count) -> {
                    load(write, Order.ASCENDING, count);
                    removal.action.accept(map(write), count);
                };
        requireLinear(SMALL, size -> workInNewFile(size, job));
    }

    @Test
    void creatingMovingAndDeletingBuckets() {
        ObjIntConsumer<WriteTransaction> job =
                (write, count) -> {
                    Bucket from = write.createBucket(new byte[] {1});
                    Bucket to = write.createBucket(new byte[] {2});
                    for (int i = 0; i < count; i++) {
                        from.createBucket(Codec.INT.encode(count - i));
                    }
                    for (int i = 1; i <= count; i++) {
                        write.root().moveBucket(new byte[] {1}, to);
                        to.moveBucket(new byte[] {1}, write.root());
                        from.moveBucket(Codec.INT.encode(i), to);
                    }
                    for (int i = 1; i <= count; i += 2) {
                        to.deleteBucket(Codec.INT.encode(i));
                    }
                };
        requireLinear(SMALL, size -> workInNewFile(size, job));
    }

    @Test
    void commitsBesideAnOldReader() {
        requireLinear(
                50,
                commits -> {
                    try (Database database = open()) {
                        database.update(write -> load(write, Order.ASCENDING, 30 * commits));
                        try (ReadTransaction _ = database.beginRead()) {
                            for (int i = 0; i < commits; i++) {
                                int key = 30 * i;
                                database.update(write -> map(write).put(key, VALUE));
                            }
                        }
                        return database.commitWriter().freelist().examinedTransactions();
                    }
                });
    }
}
