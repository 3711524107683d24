package dev.plinth.mvcc;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.mvcc.buffer.RevisionSegment;
import dev.plinth.mvcc.watch.RecordingSink;
import dev.plinth.mvcc.watch.WatchRequest;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.peers.Sizes;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Small entries that write very much. These tests also pass with {@code -Xmx48m}. */
@Tag("slow")
class LargeEntryTest {
    private static final int SPILL_BYTES = 2 << 20;
    private static final int MEGABYTE = 1_000_000;
    private static final byte[] ALL = {};

    @TempDir Path dir;

    @Test
    void deletingManyKeysKeepsLittleOnTheHeap() {
        check(Sizes.of(150_000, 300_000), 8, 0, txn -> txn.deleteRange(new byte[1], ALL), 0);
    }

    @Test
    void deletingLongKeysKeepsLittleOnTheHeap() {
        check(200, MEGABYTE, 0, txn -> txn.deleteRange(new byte[1], ALL), 0);
    }

    @Test
    void puttingStoredValuesAgainKeepsLittleOnTheHeap() {
        check(
                128,
                8,
                MEGABYTE,
                txn -> {
                    for (int i = 0; i < 128; i++) {
                        txn.put(key(i, 8), txn.range(RangeQuery.ofKey(key(i, 8))).value(0), 0);
                    }
                },
                128);
    }

    private void check(
            int keys, int keyBytes, int valueBytes, Consumer<WriteView> entry, int left) {
        HashResult hash;
        try (TestMember member = new TestMember(dir.resolve("db"))) {
            member.backend().spillTo(new LinuxDisk(), dir.resolve("scratch"), SPILL_BYTES);
            member.backend().limitBuffer(() -> SPILL_BYTES);
            member.store().watchHub().limitEvents(SPILL_BYTES, () -> 8 << 20);
            fill(member, keys, keyBytes, valueBytes);
            RecordingSink sink = new RecordingSink(10);
            var _ =
                    member.store()
                            .watchHub()
                            .open(sink)
                            .watch(new WatchRequest(1, new byte[1], ALL, 0, false, false));

            SpillTest.write(member, entry);

            RevisionSegment[] segments = member.backend().revisions().segments();
            assertThat(Arrays.stream(segments).mapToLong(RevisionSegment::capacityBytes).sum())
                    .isLessThan(2 * SPILL_BYTES);
            assertThat(member.backend().bufferedHeapBytes()).isLessThan(2 * SPILL_BYTES);
            SpillTest.serveWatchers(member);
            assertThat(sink.log().getLast()).startsWith("compacted 1");
            assertThat(count(member)).isEqualTo(left);
            hash = member.store().hashKv(0);
        }
        try (TestMember member = new TestMember(dir.resolve("db"))) {
            assertThat(count(member)).isEqualTo(left);
            assertThat(member.store().hashKv(0)).isEqualTo(hash);
        }
    }

    private static void fill(TestMember member, int keys, int keyBytes, int valueBytes) {
        int step = keys > 1000 ? 1000 : 1;
        for (int i = 0; i < keys; i += step) {
            int first = i;
            SpillTest.write(
                    member,
                    txn -> {
                        for (int k = first; k < first + step; k++) {
                            txn.put(key(k, keyBytes), new byte[valueBytes], 0);
                        }
                    });
        }
        member.backend().flush();
    }

    private static long count(TestMember member) {
        try (ReadView view = member.store().read()) {
            return view.range(RangeQuery.of(new byte[1], ALL, 1, 0)).count();
        }
    }

    private static byte[] key(int number, int length) {
        return Arrays.copyOf(Integer.toString(10_000_000 + number).getBytes(US_ASCII), length);
    }
}
