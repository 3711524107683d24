package dev.plinth.pagestore;

import dev.plinth.pagestore.model.OldHandles;
import dev.plinth.pagestore.model.Replayer;
import dev.plinth.pagestore.model.Step;
import dev.plinth.pagestore.model.WorkloadGenerator;
import dev.plinth.pagestore.options.Durability;
import dev.plinth.pagestore.options.Options;
import dev.plinth.pagestore.typed.Codec;
import dev.plinth.walio.io.LinuxDisk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Writes files with random workloads, then backs them up and compacts them. bbolt's own check must
 * accept all of these files, and bbolt must read the same content. The same holds if bbolt and we
 * change a file in turns.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class ReferenceInteropTest {
    private final LinuxDisk disk = new LinuxDisk();
    private ReferenceLibrary reference;

    @BeforeAll
    void compile(@TempDir Path directory) throws IOException, InterruptedException {
        reference = new ReferenceLibrary(directory);
    }

    @ParameterizedTest
    @ValueSource(longs = {1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20})
    void bboltAcceptsOurFiles(long seed, @TempDir Path directory) throws Exception {
        Durability durability = seed % 2 == 0 ? Durability.AT_CHECKPOINT : Durability.EVERY_COMMIT;
        Options options = ModelTest.options(seed, durability);
        Path path = directory.resolve("db");
        Path backup = directory.resolve("backup");
        Path compacted = directory.resolve("compacted");
        List<Step> workload = new WorkloadGenerator(seed, true).workload(30, 80);
        try (Replayer replayer = new Replayer(disk, path, options)) {
            replayer.play(workload, false);
            try (ReadTransaction transaction = replayer.database().beginRead()) {
                transaction.writeTo(disk, backup);
            }
        }
        Compaction.copy(disk, path, compacted, options, 0);
        for (Path file : List.of(path, backup, compacted)) {
            reference.requireAgrees(file);
        }
    }

    @ParameterizedTest
    @ValueSource(longs = {1, 2, 3, 4, 5, 6, 7, 8, 9, 10})
    void weReadAndChangeWhatBboltHasWritten(long seed, @TempDir Path directory) throws Exception {
        Options options = ModelTest.options(seed, Durability.EVERY_COMMIT);
        Path path = directory.resolve("db");
        try (Replayer replayer = new Replayer(disk, path, options)) {
            replayer.play(new WorkloadGenerator(seed, true).workload(10, 80), false);
        }
        SplittableRandom random = new SplittableRandom(seed);
        for (int turn = 0; turn < 2; turn++) {
            reference.change(path, random.nextLong());
            reference.requireAgrees(path);
            // The options make each commit run our own check of the whole file.
            try (Database database = Database.open(disk, path, options)) {
                database.update(transaction -> change(transaction.root(), random));
            }
            reference.requireAgrees(path);
        }
    }

    @ParameterizedTest
    @ValueSource(longs = {1, 2, 3})
    void bboltAcceptsWhatOldHandlesHaveWritten(long seed, @TempDir Path directory)
            throws Exception {
        Path path = directory.resolve("db");
        OldHandles.run(disk, path, Options.defaults().withoutSync(), seed);
        reference.requireAgrees(path);
    }

    @Test
    void bboltAcceptsDeepBucketsAndLargeTransactions(@TempDir Path directory) throws Exception {
        Path path = directory.resolve("db");
        try (Database database = Database.open(path, Options::withSyncAtCheckpoints)) {
            database.update(transaction -> {
                Bucket bucket = transaction.root();
                for (int depth = 0; depth < 700; depth++) {
                    bucket = bucket.createBucket(new byte[] {'d'});
                }
                SplittableRandom random = new SplittableRandom(1);
                for (int i = 0; i < 70_000; i++) {
                    byte[] key = Codec.LONG.encode(random.nextLong());
                    bucket.put(key, key);
                }
            });
        }
        reference.requireAgrees(path);
    }

    /** Deletes a third of the values, and replaces another third. */
    private static void change(Bucket bucket, SplittableRandom random) {
        List<byte[]> keys = new ArrayList<>();
        Cursor cursor = bucket.cursor();
        for (boolean more = cursor.first(); more; more = cursor.next()) {
            keys.add(cursor.keyBytes());
        }
        for (byte[] key : keys) {
            Bucket nested = bucket.bucket(key);
            int choice = random.nextInt(3);
            if (nested != null) {
                change(nested, random);
            } else if (choice == 0) {
                bucket.delete(key);
            } else if (choice == 1) {
                byte[] value = new byte[random.nextInt(3000)];
                random.nextBytes(value);
                bucket.put(key, value);
            }
        }
    }
}
