package dev.plinth.pagestore.file;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.Cursor;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.ReadTransaction;
import dev.plinth.pagestore.ReferenceLibrary;
import dev.plinth.pagestore.TransactionStats;
import dev.plinth.pagestore.WriteTransaction;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.options.Durability;
import dev.plinth.pagestore.options.Options;
import dev.plinth.walio.io.LinuxDisk;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Random;
import java.util.SortedMap;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Large commits without a sync, which build their pages in a mapping of a real file. */
@Tag("slow")
class UnsyncedLoadTest {
    private static final byte[] NAME = {'b'};
    private static final int KEYS = 20_000;
    private static final Options OPTIONS =
            Options.defaults()
                    .withDurability(Durability.NEVER)
                    .withPageSize(1024)
                    .withMaxSizeBytes(16 << 20);

    private final Random random = new Random(1);
    private final TreeMap<Integer, byte[]> model = new TreeMap<>();

    @TempDir Path directory;

    private static byte[] key(int number) {
        return ByteBuffer.allocate(24).putInt(number).array();
    }

    private void change(Bucket bucket, SortedMap<Integer, byte[]> content) {
        for (int i = 0; i < 1000; i++) {
            int number = random.nextInt(KEYS);
            if (random.nextInt(5) == 0) {
                bucket.delete(key(number));
                content.remove(number);
            } else {
                byte[] value = new byte[random.nextInt(random.nextInt(200) == 0 ? 12_000 : 200)];
                random.nextBytes(value);
                bucket.put(key(number), value);
                content.put(number, value);
            }
        }
    }

    private TransactionStats load(Database database, int commits) {
        for (int i = 1; ; i++) {
            try (WriteTransaction write = database.beginWrite()) {
                change(write.createBucketIfMissing(NAME), model);
                write.commit();
                if (i == commits) {
                    return write.stats();
                }
            }
        }
    }

    private static void requireContent(ReadTransaction read, SortedMap<Integer, byte[]> content) {
        Cursor cursor = requireNonNull(read.bucket(NAME)).cursor();
        boolean more = cursor.first();
        for (var pair : content.entrySet()) {
            assertThat(more && Arrays.equals(cursor.keyBytes(), key(pair.getKey()))).isTrue();
            assertThat(Arrays.equals(cursor.valueBytes(), pair.getValue())).isTrue();
            more = cursor.next();
        }
        assertThat(more).isFalse();
    }

    @Test
    void reusedPagesNeedNoCallsOnExt4() throws IOException {
        boolean isExt4 = Files.getFileStore(directory).type().startsWith("ext");
        try (Database database = Database.open(new LinuxDisk(), directory.resolve("db"), OPTIONS)) {
            TransactionStats last = load(database, 20);
            assertThat(last.pages()).isGreaterThan(700);
            assertThat(last.writes() < 30).as("%d calls", last.writes()).isEqualTo(isExt4);
        }
    }

    @Test
    void readersAndFailedCommitsKeepTheirStates() throws Exception {
        Path file = directory.resolve("db");
        try (Database database = Database.open(new LinuxDisk(), file, OPTIONS)) {
            load(database, 10);
            try (ReadTransaction old = database.beginRead()) {
                TreeMap<Integer, byte[]> oldContent = new TreeMap<>(model);
                load(database, 5);
                database.sync();
                load(database, 5);
                // The commit has built all other leaves before it finds no room for the last one.
                assertThatThrownBy(() ->
                                database.update(write -> {
                                    Bucket bucket = requireNonNull(write.bucket(NAME));
                                    change(bucket, new TreeMap<>());
                                    bucket.put(key(KEYS), new byte[16 << 20]);
                                }))
                        .isInstanceOf(DatabaseException.Full.class);
                requireContent(old, oldContent);
            }
            load(database, 3);
            try (ReadTransaction read = database.beginRead()) {
                requireContent(read, model);
            }
        }
        new ReferenceLibrary(directory).requireAgrees(file);
    }
}
