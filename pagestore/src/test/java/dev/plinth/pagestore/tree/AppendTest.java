package dev.plinth.pagestore.tree;

import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.Cursor;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.ReadTransaction;
import dev.plinth.pagestore.Transaction;
import dev.plinth.pagestore.WriteTransaction;
import dev.plinth.pagestore.check.CheckOptions;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.format.ValueSource;
import dev.plinth.pagestore.options.Options;
import dev.plinth.walio.io.LinuxDisk;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.SortedMap;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Values that stay in their source until the commit. */
final class AppendTest {
    private static final byte[] NAME = {'b'};

    private static final class Values implements ValueSource {
        final List<byte[]> all = new ArrayList<>();
        int copies;

        @Override
        public int length(int number) {
            return all.get(number).length;
        }

        @Override
        public void copyTo(int number, MemorySegment target, long offset) {
            copies++;
            MemorySegment.copy(all.get(number), 0, target, JAVA_BYTE, offset, length(number));
        }

        void append(WriteTransaction write, int key, byte[] value) {
            all.add(value);
            write.append(write.createBucketIfMissing(NAME), key(key), this, all.size() - 1);
        }
    }

    @TempDir Path directory;

    private static byte[] key(int number) {
        return ByteBuffer.allocate(200).putInt(number).array();
    }

    private Database open() {
        return Database.open(new LinuxDisk(), directory.resolve("db"), Options.defaults());
    }

    private static void requireContent(Transaction transaction, SortedMap<Integer, byte[]> model) {
        Cursor cursor = Objects.requireNonNull(transaction.bucket(NAME)).cursor();
        boolean more = cursor.first();
        for (var pair : model.entrySet()) {
            assertThat(more && Arrays.equals(cursor.keyBytes(), key(pair.getKey()))).isTrue();
            assertThat(Arrays.equals(cursor.value().toArray(JAVA_BYTE), pair.getValue())).isTrue();
            more = cursor.next();
        }
        assertThat(more).isFalse();
    }

    @Test
    void actsLikeAPutAmongOtherChanges() {
        Random random = new Random(1);
        TreeMap<Integer, byte[]> model = new TreeMap<>();
        int last = 0;
        try (Database database = open()) {
            for (int round = 0; round < 120; round++) {
                try (WriteTransaction write = database.beginWrite()) {
                    Bucket bucket = write.createBucketIfMissing(NAME);
                    for (int step = random.nextInt(8); step >= 0; step--) {
                        int near = Math.max(0, last - random.nextInt(4));
                        if (random.nextInt(5) == 0) {
                            bucket.delete(key(near));
                            model.remove(near);
                            continue;
                        }
                        int key = random.nextInt(6) == 0 ? near : ++last;
                        byte[] value =
                                new byte
                                        [random.nextInt(5) == 0
                                                ? random.nextInt(50)
                                                : 4000 + random.nextInt(3000)];
                        random.nextBytes(value);
                        new Values().append(write, key, value);
                        model.put(key, value);
                    }
                    if (random.nextInt(5) == 0) {
                        requireContent(write, model);
                    }
                    write.commit();
                }
                try (ReadTransaction read = database.beginRead()) {
                    List<String> findings = new ArrayList<>();
                    read.check(CheckOptions.wholeFile(), finding -> findings.add(finding.text()));
                    assertThat(findings).isEmpty();
                    requireContent(read, model);
                }
            }
        }
    }

    @Test
    void refusesWhatAPutRefuses() {
        Values values = new Values();
        values.all.add(NAME);
        try (Database database = open();
                WriteTransaction write = database.beginWrite()) {
            Bucket bucket = write.createBucketIfMissing(NAME);
            bucket.createBucket(NAME);
            assertThatThrownBy(() -> write.append(bucket, new byte[0], values, 0))
                    .isInstanceOf(DatabaseException.KeyRequired.class);
            assertThatThrownBy(() -> write.append(bucket, NAME, values, 0))
                    .isInstanceOf(DatabaseException.IncompatibleValue.class);
        }
    }

    @Test
    void copiesAtTheCommitAndLeavesAFullLeafAlone() {
        try (Database database = open()) {
            for (int first = 0; first < 20; first += 10) {
                Values values = new Values();
                try (WriteTransaction write = database.beginWrite()) {
                    for (int key = first; key < first + (first == 0 ? 10 : 2); key++) {
                        values.append(write, key, new byte[4096]);
                    }
                    assertThat(values.copies).isZero();
                    write.commit();
                    if (first > 0) {
                        // The new leaf, the branch, the file's root and the list of free pages.
                        assertThat(write.stats().pages()).isEqualTo(3 + 3);
                    }
                }
                assertThat(values.copies).isEqualTo(values.all.size());
            }
        }
    }
}
