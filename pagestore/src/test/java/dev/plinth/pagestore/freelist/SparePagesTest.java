package dev.plinth.pagestore.freelist;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.Compaction;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.options.FreelistKind;
import dev.plinth.pagestore.options.Options;
import dev.plinth.walio.io.sim.SimulatedDisk;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** A commit may extend the file to get adjacent pages, but only if nobody needs that space. */
class SparePagesTest {
    private static final byte[] NAME = {'b'};
    private static final int PAGE = 4096;

    /** So many keys take about 350 pages. */
    private static final int KEYS = 10_000;

    private static final Options OPTIONS = Options.defaults().withAllocationStepBytes(16 * PAGE);

    private final SimulatedDisk disk = new SimulatedDisk();

    SparePagesTest() {
        disk.makeDurableDirectory(Path.of("/data"));
    }

    private Database open(String name, Options options) {
        return Database.open(disk, Path.of("/data", name), options);
    }

    private static byte[] key(int number) {
        return ByteBuffer.allocate(24).putInt(number).array();
    }

    private static void put(Database database, IntStream numbers, int valueBytes) {
        database.update(write -> {
            Bucket bucket = write.createBucketIfMissing(NAME);
            bucket.setFillPercent(1.0);
            numbers.forEach(number -> bucket.put(key(number), new byte[valueBytes]));
        });
    }

    private static void loadAndOverwrite(Database database) {
        put(database, IntStream.range(0, KEYS), 100);
        Random random = new Random(1);
        for (int i = 0; i < 30; i++) {
            put(database, random.ints(40, 0, KEYS), 100);
        }
    }

    @Test
    void fileGrowsIfThereIsRoom() {
        try (Database database = open("db", OPTIONS.withMaxSizeBytes(2000 * PAGE))) {
            loadAndOverwrite(database);
            assertThat(database.stats().freePages()).isGreaterThan(120);
        }
    }

    @ParameterizedTest
    @EnumSource
    void largeValueStillFitsWithinTheMaximumSize(FreelistKind kind) {
        Options options = OPTIONS.withFreelist(kind).withMaxSizeBytes(560 * PAGE);
        try (Database database = open("db", options)) {
            loadAndOverwrite(database);
            put(database, IntStream.of(KEYS), 100 * PAGE);
            byte[] value =
                    database.view(read -> requireNonNull(read.bucket(NAME)).getBytes(key(KEYS)));
            assertThat(value).hasSize(100 * PAGE);
        }
    }

    @ParameterizedTest
    @EnumSource
    void overwritesDoNotFillTheDisk(FreelistKind kind) {
        disk.faults().capacity(480 * PAGE);
        try (Database database = open("db", OPTIONS.withFreelist(kind))) {
            loadAndOverwrite(database);
            assertThat(database.stats().freePages()).isLessThan(60);
        }
    }

    @Test
    void compactedCopyHasFewFreePages() {
        try (Database source = open("db", OPTIONS);
                Database target = open("copy", OPTIONS)) {
            put(source, IntStream.range(0, 3 * KEYS), 100);
            Compaction.copy(source, target, 16 << 10);
            assertThat(target.stats().freePages()).isLessThan(20);
        }
    }
}
