package dev.plinth.mvcc;

import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.mvcc.buffer.RevisionSegment;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The write buffer refers to long values where they are. */
final class SharedValueTest {
    private static final byte[] KEY = {'k'};

    @TempDir Path dir;

    private static void putShared(
            TestMember member, byte[] key, byte[] array, int offset, int length, long lease) {
        var _ =
                member.apply(store -> {
                    try (WriteView txn = store.write()) {
                        long main = txn.putShared(key, array, offset, length, lease);
                        txn.end();
                        return main;
                    }
                });
    }

    private static byte[] pair(TestMember member, byte[] key) {
        try (ReadView view = member.store().read()) {
            return view.range(RangeQuery.ofKey(key)).encoded(0).toArray(JAVA_BYTE);
        }
    }

    @Test
    void readersAndTheFileGetTheSameBytesAsFromACopy() {
        Random random = new Random(1);
        try (TestMember sharing = new TestMember(dir.resolve("a"));
                TestMember copying = new TestMember(dir.resolve("b"))) {
            for (int i = 0; i < 400; i++) {
                byte[] key = {(byte) random.nextInt(20)};
                int length = random.nextInt(1 << random.nextInt(17));
                int offset = random.nextInt(100);
                byte[] array = new byte[offset + length + random.nextInt(500)];
                random.nextBytes(array);
                long lease = random.nextBoolean() ? 0 : random.nextLong();
                putShared(sharing, key, array, offset, length, lease);
                copying.put(key, Arrays.copyOfRange(array, offset, offset + length), lease);
                if (random.nextInt(40) == 0) {
                    var _ = sharing.backend().flush();
                }
                if (random.nextBoolean()) {
                    assertThat(pair(sharing, key)).isEqualTo(pair(copying, key));
                }
            }
            var _ = sharing.backend().flush();
            assertThat(sharing.backend().revisions().bufferedBytes()).isZero();
            assertThat(sharing.store().hashKv(0)).isEqualTo(copying.store().hashKv(0));
        }
    }

    @Test
    void sharedValueCountsWithItsArrayAndTakesNoRoomInTheBuffer() {
        try (TestMember member = new TestMember(dir.resolve("db"))) {
            putShared(member, KEY, new byte[5000], 0, 4096, 0);
            assertThat(member.backend().revisions().bufferedBytes()).isBetween(5000L, 5100L);
            RevisionSegment segment = member.backend().revisions().segments()[0];
            assertThat(segment.capacityBytes()).isLessThan(4096);
        }
    }

    @Test
    void flushedValuesAreNotKeptUntilTheNextWrite() {
        try (TestMember member = new TestMember(dir.resolve("db"))) {
            putShared(member, KEY, new byte[5000], 0, 4096, 0);
            var _ = member.backend().flush();
            assertThat(member.backend().revisions().lastSegment().pairBytes()).isZero();
        }
    }

    @Test
    void smallPartOfAnArrayIsCopied() {
        try (TestMember member = new TestMember(dir.resolve("db"))) {
            putShared(member, KEY, new byte[100_000], 0, 4096, 0);
            assertThat(member.backend().revisions().bufferedBytes()).isBetween(4096L, 4200L);
        }
    }
}
