package dev.plinth.server.state.apply;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.sun.management.ThreadMXBean;
import dev.plinth.api.mvccpb.KeyValue;
import dev.plinth.mvcc.RangeQuery;
import dev.plinth.mvcc.RangeResult;
import dev.plinth.mvcc.ReadView;
import dev.plinth.mvcc.WriteView;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class StoredPairsTest {
    private static final byte[] KEY = {'k'};
    private static final int LARGE = 400_000;

    @TempDir private Path folder;

    /** Closes the store, so that the pair is then read from the file. */
    private byte[] store(int valueBytes) {
        byte[] value = new byte[valueBytes];
        new Random(1).nextBytes(value);
        try (ApplierFixture member = new ApplierFixture(folder);
                WriteView view = member.store.write()) {
            view.put(KEY, value, 0);
            view.end();
        }
        return value;
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1, LARGE})
    void aPairOutlivesItsStore(int valueBytes) {
        byte[] value = store(valueBytes);
        KeyValue pair;
        try (ApplierFixture member = new ApplierFixture(folder);
                ReadView view = member.store.read()) {
            pair = StoredPairs.decodePair(view.range(RangeQuery.ofKey(KEY)), 0);
        }
        assertThat(pair)
                .isEqualTo(
                        KeyValue.newBuilder()
                                .setKey(ByteString.copyFrom(KEY))
                                .setValue(ByteString.copyFrom(value))
                                .setCreateRevision(2)
                                .setModRevision(2)
                                .setVersion(1)
                                .build());
    }

    @Test
    void aValueInTheFileIsCopiedOnce() {
        var _ = store(LARGE);
        ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
        try (ApplierFixture member = new ApplierFixture(folder);
                ReadView view = member.store.read()) {
            RangeResult result = view.range(RangeQuery.ofKey(KEY));
            // The first call loads classes.
            var _ = StoredPairs.decodePair(result, 0);
            long before = threads.getCurrentThreadAllocatedBytes();
            KeyValue pair = StoredPairs.decodePair(result, 0);
            long allocated = threads.getCurrentThreadAllocatedBytes() - before;
            assertThat(pair.getValue().size()).isEqualTo(LARGE);
            assertThat(allocated).isLessThan(LARGE + LARGE / 10);
        }
    }
}
