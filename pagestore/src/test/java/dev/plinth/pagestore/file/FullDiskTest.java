package dev.plinth.pagestore.file;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.ReadTransaction;
import dev.plinth.pagestore.Transaction;
import dev.plinth.pagestore.check.CheckOptions;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.options.Durability;
import dev.plinth.pagestore.options.FreelistKind;
import dev.plinth.pagestore.options.Options;
import dev.plinth.pagestore.typed.BucketMap;
import dev.plinth.pagestore.typed.Codec;
import dev.plinth.walio.io.Errno;
import dev.plinth.walio.io.sim.CallKind;
import dev.plinth.walio.io.sim.SimulatedDisk;
import dev.plinth.walio.peers.Sizes;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** A full disk loses no commit without an error, and a deletion gets the user out of it. */
@Tag("slow")
class FullDiskTest {
    private static final Path FOLDER = Path.of("/data");
    private static final Path FILE = FOLDER.resolve("db");
    private static final byte[] OTHER = {1};
    private static final long LIMIT = 2 << 20;

    private SimulatedDisk disk = new SimulatedDisk();

    /** The length of the value of each committed key. */
    private final Map<Integer, Integer> committed = new HashMap<>();

    private Database create(Options options) {
        disk = new SimulatedDisk();
        disk.makeDurableDirectory(FOLDER);
        committed.clear();
        Database database = open(options);
        database.update(FullDiskTest::map);
        database.checkpoint();
        return database;
    }

    private Database open(Options options) {
        return options.durability() == Durability.AT_CHECKPOINT
                ? Database.openWithChecksums(disk, FILE, options)
                : Database.open(disk, FILE, options);
    }

    private static Options options(Durability durability, long seed) {
        return Options.defaults()
                .withPageSize(1024)
                .withDurability(durability)
                .withFreelist(seed % 3 == 2 ? FreelistKind.ARRAY : FreelistKind.BITMAP)
                .withSyncGrowth(seed % 4 != 3);
    }

    private static BucketMap<Integer, byte[]> map(Transaction transaction) {
        return BucketMap.open(transaction, "values", Codec.INT, Codec.BYTES);
    }

    /** Returns false if the commit was refused. */
    private boolean put(Database database, int key, int length) {
        try {
            database.update(write -> map(write).put(key, new byte[length]));
            committed.put(key, length);
            return true;
        } catch (DatabaseException.Failed | DatabaseException.Full e) {
            assertThat(e).hasMessageNotContaining(".new");
            return false;
        }
    }

    private void verify(Database database) throws IOException {
        try (ReadTransaction read = database.beginRead()) {
            Map<Integer, Integer> found = new HashMap<>();
            map(read).entries().forEach(each -> found.put(each.getKey(), each.getValue().length));
            assertThat(found).isEqualTo(committed);
            read.check(CheckOptions.wholeFile(), finding -> assertThat(finding).isNull());
        }
        database.requireChecksums(); // compares even the free pages
    }

    @ParameterizedTest
    @EnumSource
    void noRefusedCallLosesACommitSilently(Durability durability) throws IOException {
        for (long seed = 0; seed < Sizes.of(1, 24); seed++) {
            for (CallKind kind : List.of(CallKind.ALLOCATE, CallKind.WRITE, CallKind.SYNC)) {
                int nth = 1;
                while (runWithRefusal(options(durability, seed), seed, kind, nth)) {
                    nth++;
                }
                assertThat(nth).isGreaterThan(kind == CallKind.SYNC ? 0 : 2);
            }
        }
    }

    /** Returns whether the workload has got as far as the refused call. */
    private boolean runWithRefusal(Options options, long seed, CallKind kind, int nth)
            throws IOException {
        SplittableRandom random = new SplittableRandom(seed);
        Database database = create(options);
        boolean[] isReached = {false};
        disk.faults().stall(kind, nth, () -> isReached[0] = true);
        disk.faults().fail(kind, nth, Errno.ENOSPC);
        for (int i = 0; i < 12 && database.acceptsWrites(); i++) {
            if (!put(database, random.nextInt(8), random.nextInt(100 << i))) {
                verify(database);
                if (kind == CallKind.ALLOCATE || options.durability() == Durability.AT_CHECKPOINT) {
                    assertThat(database.acceptsWrites()).isTrue();
                }
            }
        }
        boolean hasFailed = !database.acceptsWrites();
        try {
            database.close();
        } catch (DatabaseException.Failed e) {
            assertThat(e).hasMessageContaining("checkpoint");
            return true;
        }
        disk.faults().forgetPlans();
        if (options.durability() != Durability.NEVER) {
            disk = disk.crash(seed);
        }
        try (Database again = open(options)) {
            // A commit whose meta page has failed may be in the file or not.
            if (!hasFailed || kind != CallKind.SYNC) {
                verify(again);
            }
        }
        return isReached[0];
    }

    @ParameterizedTest
    @EnumSource
    void deletionsSucceedWhenNotOneByteIsLeft(Durability durability) throws IOException {
        for (long seed = 0; seed < Sizes.of(4, 48); seed++) {
            SplittableRandom random = new SplittableRandom(seed);
            Options options = options(durability, seed);
            Database database = create(options);
            long capacity = random.nextInt(1 << 20, 2 << 20);
            disk.faults().capacity(capacity);
            fill(database, 20_000 << seed % 2);
            assertThat(database.stats().sizeBytes()).isGreaterThan(capacity / 2);
            // Another program takes the rest.
            disk.faults().capacity(capacity - disk.fileSystem(FOLDER).availableBytes());
            if (random.nextBoolean()) {
                database.close();
                database = open(options);
            }
            requireWayOut(database, random.nextInt(10));
        }
    }

    @Test
    void deletionsSucceedAtTheMaximumSize() throws IOException {
        Database database = create(Options.defaults().withMaxSizeBytes(1 << 20));
        fill(database, 3000);
        requireWayOut(database, 0);
    }

    /** Deletions take the reserve into the file, where the puts after them must not use it up. */
    @ParameterizedTest
    @CsvSource({"100, 5, true", "100, 5, false", "800, 1, false", "4000, 1, true", "9000, 3, true"})
    void deletionsSucceedEachTimeTheFileIsFullAgain(int length, int deletions, boolean hasMaximum)
            throws IOException {
        long limit = 512 << 10;
        Options options = Options.defaults().withPageSize(1024);
        SplittableRandom random = new SplittableRandom(1);
        try (Database database = create(options.withMaxSizeBytes(hasMaximum ? limit : 0))) {
            if (!hasMaximum) {
                disk.faults().capacity(limit);
            }
            int accepted = 0;
            for (int round = 0; round < 60; round++) {
                while (put(database, random.nextInt(), length)) {
                    accepted += round < 30 ? 0 : 1;
                }
                List<Integer> keys = new ArrayList<>(committed.keySet());
                Collections.shuffle(keys, random);
                List<Integer> deleted = keys.subList(0, deletions);
                database.update(write -> deleted.forEach(map(write)::delete));
                deleted.forEach(committed::remove);
            }
            assertThat(accepted).isGreaterThan(10);
            verify(database);
        }
    }

    @ParameterizedTest
    @CsvSource({
        "1, 1, false, false",
        "40, 25, false, true",
        "1, 2, true, false",
        "3, 1, true, true"
    })
    void bucketWithManyNestedOnesCanBeCleared(
            int buckets, int values, boolean hasMaximum, boolean reopens) throws IOException {
        Options options = limitedOptions(hasMaximum);
        Database database = createLimited(options);
        database.update(write -> {
            Bucket mixed = write.createBucket(OTHER);
            for (int i = 0; i < 3000; i++) {
                if (i % (buckets + values) < buckets) {
                    mixed.createBucket(Codec.INT.encode(i)).put(OTHER, new byte[30]);
                } else {
                    mixed.put(Codec.INT.encode(i), new byte[60]);
                }
            }
        });
        try (Database full = fillUp(database, options, reopens)) {
            full.update(write -> write.createBucketIfMissing(OTHER).clear());
            verify(full);
        }
    }

    @Test
    void manySmallBucketsWithNestedOnesMayFillMostOfTheMaximumSize() {
        long maximum = 16 << 20;
        try (Database database = create(Options.defaults().withMaxSizeBytes(maximum))) {
            for (int first = 0; first < 3400; first += 100) {
                int from = first;
                database.update(write -> {
                    for (int i = from; i < from + 100; i++) {
                        Bucket user = write.createBucket(Codec.INT.encode(i));
                        user.put(new byte[] {0}, new byte[100]);
                        user.createBucket(OTHER).put(OTHER, new byte[900]);
                    }
                });
            }
            assertThat(database.stats().sizeBytes()).isGreaterThan(maximum * 3 / 4);
        }
    }

    /** With a fill level, large values share their leaves, as in the files of bbolt. */
    @ParameterizedTest
    @CsvSource({"false, false", "false, true", "true, false", "true, true"})
    void keyThatSharesItsLeafWithLargeValuesCanBeDeleted(boolean hasMaximum, boolean reopens)
            throws IOException {
        Options options = limitedOptions(hasMaximum);
        Database database = createLimited(options);
        database.update(write -> {
            Bucket large = write.createBucket(OTHER);
            large.setFillPercent(0.5);
            for (int i = 0; i < 3; i++) {
                large.put(Codec.INT.encode(i), new byte[150_000]);
            }
        });
        try (Database full = fillUp(database, options, reopens)) {
            full.update(write -> write.createBucketIfMissing(OTHER).delete(Codec.INT.encode(1)));
            verify(full);
        }
    }

    @ParameterizedTest
    @CsvSource({"0, 2", "1, 2", "0, 3", "1, 1"})
    void anyKeysAmongLargeValuesCanBeDeletedTogether(int first, int step) throws IOException {
        Options options = limitedOptions(/* hasMaximum= */ false);
        Database database = createLimited(options);
        for (int key = 0; key < 18; key++) {
            assertThat(put(database, key, key % 3 == 2 ? 10 : 100_000)).isTrue();
        }
        try (Database full = fillUp(database, options, /* reopens= */ true)) {
            full.update(write -> {
                for (int key = first; key < 18; key += step) {
                    map(write).delete(key);
                    committed.remove(key);
                }
            });
            verify(full);
        }
    }

    private static Options limitedOptions(boolean hasMaximum) {
        return Options.defaults().withPageSize(1024).withMaxSizeBytes(hasMaximum ? LIMIT : 0);
    }

    private Database createLimited(Options options) {
        Database database = create(options);
        if (options.maxSizeBytes() == 0) {
            disk.faults().capacity(LIMIT);
        }
        return database;
    }

    private Database fillUp(Database database, Options options, boolean reopens)
            throws IOException {
        if (reopens) {
            database.close();
        }
        Database full = reopens ? open(options) : database;
        fill(full, 20_000);
        return full;
    }

    /** Adds ever shorter values, until even a short one is refused. */
    private void fill(Database database, int firstLength) throws IOException {
        for (int length = firstLength; length > 100; length /= 4) {
            while (put(database, committed.size(), length)) {
                assertThat(committed).hasSizeLessThan(10_000);
            }
        }
        verify(database);
    }

    private void requireWayOut(Database database, int key) throws IOException {
        try (database) {
            database.update(write -> map(write).delete(key));
            committed.remove(key);
            database.checkpoint();
            verify(database);
            database.update(write -> map(write).clear());
            committed.clear();
            database.update(_ -> {}); // bbolt's list reuses pages one commit later
            database.checkpoint();
            assertThat(put(database, 0, 50_000)).isTrue();
            verify(database);
        }
    }

    @Test
    void refusedValueTakesNoRoomFromOthers() throws IOException {
        try (Database database = create(Options.defaults())) {
            disk.faults().capacity(1 << 20);
            assertThat(put(database, 0, 2 << 20)).isFalse();
            assertThat(disk.fileSystem(FOLDER).availableBytes()).isGreaterThan(800 << 10);
            assertThat(put(database, 0, 100_000)).isTrue();
        }
    }

    @Test
    void reserveDoesNotChangeTheSizeOfTheFile() throws IOException {
        try (Database database = create(Options.defaults())) {
            for (int key = 0; key < 100; key++) {
                put(database, key, 5000);
                assertThat(Long.bitCount(disk.content(FILE).length)).isEqualTo(1);
            }
        }
    }

    @Test
    void fileWithoutAStoredListOpensOnAFullDisk() throws IOException {
        Options options = Options.defaults().withSyncGrowth(false);
        disk.makeDurableDirectory(FOLDER);
        disk.faults().refuseAllocate();
        try (Database database = open(options.withPersistFreelist(false))) {
            put(database, 1, 100_000);
        }
        disk.faults().fail(CallKind.WRITE, 2, Errno.ENOSPC);
        try (Database database = open(options)) {
            assertThat(database.stats().writes().writes()).isZero();
            verify(database);
        }
    }

    @Test
    void syncMakesCommitsDurableThatWaitForACheckpoint() throws IOException {
        Options options = options(Durability.AT_CHECKPOINT, 0);
        try (Database database = create(options)) {
            put(database, 1, 1);
            database.sync();
            try (ReadTransaction durable = database.beginDurableRead()) {
                assertThat(map(durable).get(1)).hasSize(1);
            }
        }
    }

    @Test
    void closeReportsTheCommitsThatAFailedWriteHasLost() {
        Database database = create(options(Durability.AT_CHECKPOINT, 0));
        put(database, 1, 1);
        disk.faults().fail(CallKind.WRITE, 1, Errno.EIO);
        assertThat(put(database, 2, 1)).isFalse();
        assertThat(database.acceptsWrites()).isFalse();
        assertThatThrownBy(database::close).hasMessageContaining("lost the commits");
    }
}
