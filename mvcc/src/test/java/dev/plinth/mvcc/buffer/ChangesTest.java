package dev.plinth.mvcc.buffer;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.mvcc.codec.KeyValueEncoder;
import java.lang.ref.WeakReference;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ChangesTest {
    private final Changes changes = new Changes();

    /** The first transaction fits into the arrays that are kept. The second one does not. */
    @ParameterizedTest
    @ValueSource(ints = {3, Changes.RETAINED_CAPACITY_MAX + 1})
    void clearingReleasesKeysAndSegments(int count) {
        List<WeakReference<Object>> references = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            references.addAll(addOne());
        }

        changes.clear();

        System.gc();
        assertThat(references).hasSize(2 * count).allMatch(reference -> reference.refersTo(null));
    }

    private List<WeakReference<Object>> addOne() {
        byte[] key = {1};
        RevisionSegment segment = new RevisionSegment(1, 0, 1, 1);
        changes.add(key, false, 1, segment, 0);
        return List.of(new WeakReference<>(key), new WeakReference<>(segment));
    }

    @Test
    void keysOfALargeDeleteAreReadFromItsTombstones() {
        RevisionBuffer buffer = new RevisionBuffer();
        byte[] none = {};
        for (int i = 0; i < 3 * Changes.RETAINED_CAPACITY_MAX; i++) {
            byte[] key = {(byte) (i >> 8), (byte) i};
            int size = KeyValueEncoder.size(key, 0, 0, 0, none, 0);
            byte[] target = buffer.append(2, i, true, size);
            KeyValueEncoder.write(target, buffer.lastOffset(), key, 0, 0, 0, none, 0);
            changes.add(key, true, 0, buffer.lastSegment(), buffer.lastEntry());
        }
        for (int i = 0; i < changes.count(); i++) {
            assertThat(changes.key(i)).containsExactly(i >> 8, i);
        }
    }

    @Test
    void clearingALargeTransactionReleasesItsArrays() {
        RevisionSegment segment = new RevisionSegment(1, 0, 1, 1);
        byte[] key = {1};
        for (int i = 0; i < 100_000; i++) {
            changes.add(key, true, 0, segment, 0);
        }

        changes.clear();

        assertThat(changes.capacity()).isLessThanOrEqualTo(Changes.RETAINED_CAPACITY_MAX);
    }
}
