package dev.plinth.pagestore.tree;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.Compaction;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.OnlineShrink;
import dev.plinth.pagestore.PageScrub;
import dev.plinth.pagestore.ReadTransaction;
import dev.plinth.pagestore.Transaction;
import dev.plinth.pagestore.check.CheckOptions;
import dev.plinth.pagestore.inspect.BucketStructure;
import dev.plinth.pagestore.inspect.InspectedFile;
import dev.plinth.pagestore.map.PageMap;
import dev.plinth.pagestore.options.Options;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.peers.Sizes;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Everything that walks through all buckets copes with any depth, even on a small stack. */
@Tag("slow")
class DeepBucketsTest {
    private static final int DEPTH = Sizes.of(5000, 100_000);
    private static final byte[] NAME = {'d'};
    private static final byte[] OTHER = {'o'};
    private static final Options OPTIONS =
            Options.defaults().withPageSize(1024).withSyncAtCheckpoints();

    private final LinuxDisk disk = new LinuxDisk();

    @TempDir Path directory;

    @Test
    void deepFileOpensAndWorks() throws Exception {
        FutureTask<Boolean> task = new FutureTask<>(this::useDeepFile);
        Thread.ofPlatform().stackSize(256 << 10).start(task);
        assertThat(task.get()).isTrue();
    }

    private static Bucket deepest(Transaction transaction) {
        Bucket bucket = transaction.root();
        for (int i = 0; i < DEPTH; i++) {
            bucket = requireNonNull(bucket.bucket(NAME));
        }
        return bucket;
    }

    private static void check(Database database, long buckets) {
        try (ReadTransaction read = database.beginRead()) {
            read.check(CheckOptions.wholeFile(), finding -> assertThat(finding).isNull());
            assertThat(read.root().stats().buckets()).isEqualTo(buckets);
        }
    }

    private boolean useDeepFile() throws IOException {
        Path file = directory.resolve("db");
        try (Database database = Database.open(disk, file, OPTIONS)) {
            database.update(write -> {
                Bucket bucket = write.root();
                for (int i = 0; i < DEPTH; i++) {
                    bucket = bucket.createBucket(NAME);
                }
            });
        }
        try (Database database = Database.open(disk, file, OPTIONS)) {
            database.update(write -> deepest(write).put(NAME, OTHER));
            database.checkpoint();
            assertThat(new OnlineShrink(database).step(DEPTH).movedPages()).isPositive();
            check(database, DEPTH + 1);
            PageScrub scrub = new PageScrub(disk, database);
            assertThat(scrub.turn(1).isComplete()).isTrue();
        }
        inspect(file);
        Path copy = directory.resolve("copy");
        Compaction.copy(disk, file, copy, OPTIONS, DEPTH / 3);
        try (Database database = Database.open(disk, copy, OPTIONS)) {
            database.update(write -> {
                assertThat(deepest(write).getBytes(NAME)).isEqualTo(OTHER);
                write.root().moveBucket(NAME, write.createBucket(OTHER));
            });
            check(database, DEPTH + 2);
            database.update(write -> write.deleteBucket(OTHER));
            check(database, 1);
        }
        return true;
    }

    private void inspect(Path file) {
        try (InspectedFile inspected = InspectedFile.open(disk, file, OPTIONS.lockWait())) {
            assertThat(PageMap.of(inspected).findingCount()).isZero();
            BucketStructure bucket = inspected.structure();
            for (int i = 0; i < DEPTH; i++) {
                bucket = bucket.children().getFirst();
            }
            assertThat(bucket.keyCount()).isEqualTo(1);
        }
    }
}
