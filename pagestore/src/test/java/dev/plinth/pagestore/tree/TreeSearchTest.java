package dev.plinth.pagestore.tree;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.ReadTransaction;
import dev.plinth.pagestore.format.BranchPage;
import dev.plinth.pagestore.format.Bytes;
import dev.plinth.pagestore.format.LeafPage;
import dev.plinth.pagestore.format.PageHeader;
import dev.plinth.pagestore.options.Durability;
import dev.plinth.pagestore.options.Options;
import dev.plinth.walio.io.LinuxDisk;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Objects;
import java.util.Random;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Estimates must be close for numbers, and must never change what a search finds. */
class TreeSearchTest {
    private static final byte[] BUCKET = {'b'};

    enum Keys {
        DENSE,
        SKEWED,
        RANDOM,
        TEXT,
        ANY_LENGTH;

        byte[] next(Random random) {
            return switch (this) {
                case DENSE -> number(random.nextInt(8000) - 4000);
                case SKEWED -> number(random.nextLong() >>> random.nextInt(64));
                case RANDOM -> number(random.nextLong());
                case TEXT -> ("/registry/pods/" + random.nextInt(8000)).getBytes(UTF_8);
                case ANY_LENGTH -> {
                    byte[] key = new byte[1 + random.nextInt(30)];
                    key[random.nextInt(key.length)] = (byte) (random.nextInt(16) * 17);
                    yield key;
                }
            };
        }
    }

    private static byte[] number(long value) {
        return ByteBuffer.allocate(Long.BYTES).putLong(value).array();
    }

    @ParameterizedTest
    @EnumSource
    void findsExactlyTheStoredKeys(Keys kind, @TempDir Path folder) {
        Random random = new Random(kind.name().hashCode());
        TreeSet<byte[]> stored = new TreeSet<>(Arrays::compareUnsigned);
        Options options = Options.defaults().withPageSize(1024).withDurability(Durability.NEVER);
        try (Database database = Database.open(new LinuxDisk(), folder.resolve("db"), options)) {
            database.update(transaction -> {
                Bucket bucket = transaction.createBucket(BUCKET);
                for (int i = 0; i < 4000; i++) {
                    byte[] key = kind.next(random);
                    stored.add(key);
                    bucket.put(key, key);
                }
            });
            try (ReadTransaction transaction = database.beginRead()) {
                Bucket bucket = Objects.requireNonNull(transaction.bucket(BUCKET));
                assertThat(bucket.stats().depth()).isGreaterThanOrEqualTo(3);
                for (byte[] key : stored) {
                    assertThat(bucket.getBytes(key)).isEqualTo(key);
                    byte[] other = Keys.values()[random.nextInt(Keys.values().length)].next(random);
                    assertThat(bucket.getBytes(other) != null).isEqualTo(stored.contains(other));
                }
            }
        }
    }

    @Test
    void searchGivesTheSameResultForEveryEstimate() {
        for (int count = 0; count < 40; count++) {
            MemorySegment leaf = page(count, true);
            MemorySegment branch = page(count, false);
            for (int sought = 0; sought <= 2 * count; sought++) {
                int inLeaf = sought % 2 == 1 ? sought / 2 : -(sought / 2) - 1;
                int child = Math.max(0, (sought - 1) / 2);
                for (int percent = -5; percent <= 105; percent += 5) {
                    byte[] key = number(sought);
                    assertThat(LeafPage.search(leaf, 0, key, 8, percent / 100f)).isEqualTo(inLeaf);
                    assertThat(BranchPage.search(branch, 0, key, 8, percent / 100f))
                            .isEqualTo(child);
                }
            }
        }
    }

    @Test
    void estimateInterpolatesBetweenNumbers() {
        MemorySegment branch = page(9, false);
        long one = BranchPage.element(0, 0);
        long seventeen = BranchPage.element(0, 8);
        assertThat(KeyPositionEstimate.fractionBetween(branch, one, seventeen, number(1), 8))
                .isEqualTo(0f);
        assertThat(KeyPositionEstimate.fractionBetween(branch, one, seventeen, number(13), 8))
                .isEqualTo(0.75f);
        assertThat(KeyPositionEstimate.fractionBetween(branch, one, seventeen, number(0), 8))
                .isNegative();
        assertThat(KeyPositionEstimate.fractionBetween(branch, one, one, number(1), 8))
                .isNegative();
        assertThat(KeyPositionEstimate.isUsefulFor(number(13), 8)).isTrue();
        assertThat(KeyPositionEstimate.isUsefulFor("/registry/pods".getBytes(UTF_8), 14)).isFalse();
    }

    @Test
    void keysCompareAsUnsignedBytes() {
        Random random = new Random(1);
        for (int i = 0; i < 20_000; i++) {
            byte[] stored = Keys.ANY_LENGTH.next(random);
            byte[] key = Keys.ANY_LENGTH.next(random);
            int length = random.nextInt(key.length + 1);
            int order = Bytes.compare(MemorySegment.ofArray(stored), 0, stored.length, key, length);
            int expected = Arrays.compareUnsigned(stored, 0, stored.length, key, 0, length);
            assertThat(Integer.signum(order)).isEqualTo(Integer.signum(expected));
        }
    }

    /** A page with the keys 1, 3, 5 and so on. */
    private static MemorySegment page(int count, boolean isLeaf) {
        MemorySegment page = MemorySegment.ofArray(new byte[1024]);
        PageHeader.write(page, 0, 0, isLeaf ? PageHeader.LEAF : PageHeader.BRANCH, count, 0);
        for (int i = 0; i < count; i++) {
            long element = LeafPage.element(0, i);
            long key = LeafPage.element(0, count) + 8L * i;
            page.set(Bytes.LONG, key, Long.reverseBytes(2L * i + 1));
            if (isLeaf) {
                LeafPage.writeElement(page, element, 0, (int) (key - element), 8, 0);
            } else {
                BranchPage.writeElement(page, element, (int) (key - element), 8, 0);
            }
        }
        return page;
    }
}
