package dev.plinth.pagestore;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.pagestore.options.Durability;
import dev.plinth.pagestore.options.Options;
import dev.plinth.walio.io.sim.SimulatedDisk;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** What one search for work covers. */
class OnlineShrinkTest {
    private static final Path FOLDER = Path.of("/data");
    private static final byte[] BUCKET = "bucket".getBytes(US_ASCII);
    private static final int KEYS = 8000;
    private static final int SEARCH_PAGES = 50;

    private final SimulatedDisk disk = new SimulatedDisk();
    private final Database database = open();

    private Database open() {
        disk.makeDurableDirectory(FOLDER);
        return Database.open(
                disk,
                FOLDER.resolve("db"),
                Options.etcd()
                        .withDurability(Durability.NEVER)
                        .withInitialMapBytes(0)
                        .withPopulate(false));
    }

    private static byte[] key(int i) {
        return "%06d".formatted(i).getBytes(US_ASCII);
    }

    /** Leaves every fifth piece of the file in use. */
    @BeforeEach
    void fillAndDelete() {
        database.update(write -> {
            Bucket bucket = write.createBucketIfMissing(BUCKET);
            for (int i = 0; i < KEYS; i++) {
                bucket.put(key(i), new byte[500]);
            }
        });
        database.update(write -> {
            Bucket bucket = write.createBucketIfMissing(BUCKET);
            for (int i = 0; i < KEYS; i++) {
                if (i % 50 < 40) {
                    bucket.delete(key(i));
                }
            }
        });
    }

    @AfterEach
    void close() {
        database.close();
    }

    @Test
    void everySearchFreesTheEndOfTheFile() {
        OnlineShrink shrink = new OnlineShrink(database, SEARCH_PAGES, 1 << 20);
        for (int pass = 0; pass < 5; pass++) {
            long before = database.stats().sizeBytes();
            OnlineShrink.Step step = shrink.step(SEARCH_PAGES);
            while (!step.endsPass()) {
                step = shrink.step(SEARCH_PAGES);
            }
            assertThat(step.finished()).isFalse();
            // Only the next transaction can release the old places of the moved pages.
            database.update(WriteTransaction::trimAndPreferLowest);
            assertThat(before - database.stats().sizeBytes())
                    .isGreaterThanOrEqualTo((long) SEARCH_PAGES * database.pageSize());
        }
    }

    /** The small pages leave no run of its length below the size that the file should reach. */
    @Test
    void largeValueAtTheEndDoesNotKeepTheFileLarge() {
        long filledBytes = database.stats().sizeBytes();
        int largeBytes = (int) (filledBytes / 8);
        database.update(write ->
                write.createBucketIfMissing(key(0)).put(key(0), new byte[(int) filledBytes / 2]));
        database.update(
                write -> write.createBucketIfMissing(key(1)).put(key(1), new byte[largeBytes]));
        database.update(write -> write.createBucketIfMissing(key(0)).delete(key(0)));
        long before = database.stats().sizeBytes();
        OnlineShrink shrink = new OnlineShrink(database);
        for (int step = 0; step < 30; step++) {
            var _ = shrink.step(1000);
        }
        assertThat(database.stats().sizeBytes()).isLessThan(before / 2);
    }

    @Test
    void stepDoesNotRepeatASearch() {
        OnlineShrink shrink = new OnlineShrink(database);
        shrink.search();
        long reads = database.stats().startedReadTransactions();
        assertThat(shrink.step(SEARCH_PAGES).movedPages()).isPositive();
        assertThat(database.stats().startedReadTransactions()).isEqualTo(reads);
    }
}
