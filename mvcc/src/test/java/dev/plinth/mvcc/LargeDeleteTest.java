package dev.plinth.mvcc;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.mvcc.buffer.RevisionSegment;
import java.nio.file.Path;
import java.util.Arrays;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class LargeDeleteTest {
    private static final int KEYS = 20 * 1024;
    private static final byte[] ALL = {};

    private static byte[] key(int number) {
        return ("/registry/events/" + (100_000 + number)).getBytes(UTF_8);
    }

    @Test
    void tombstonesTakeLittleMoreThanTheirSize(@TempDir Path directory) {
        try (TestMember member = new TestMember(directory.resolve("db"))) {
            for (int i = 0; i < KEYS; i++) {
                member.put(key(i), ALL, 0);
            }
            var _ = member.backend().flush();

            assertThat(deleteAll(member)).isEqualTo(KEYS);

            RevisionSegment[] segments = member.backend().revisions().segments();
            long held = Arrays.stream(segments).mapToLong(RevisionSegment::capacityBytes).sum();
            assertThat(held).isLessThan(2 * member.backend().revisions().bufferedBytes());
            try (ReadView view = member.store().read()) {
                assertThat(view.range(RangeQuery.count(ALL, ALL, 0)).count()).isZero();
            }
        }
    }

    private static long deleteAll(TestMember member) {
        return member.apply(store -> {
            try (WriteView txn = store.write()) {
                long deleted = txn.deleteRange(ALL, ALL);
                txn.end();
                return deleted;
            }
        });
    }
}
