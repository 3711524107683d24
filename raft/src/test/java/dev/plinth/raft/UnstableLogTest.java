package dev.plinth.raft;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.reflect.Field;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;

final class UnstableLogTest {
    private static final int MEBIBYTE = 1 << 20;

    /** The 64 slots of the array would otherwise hold 64 entries of any size. */
    @Test
    void largeEntriesLeaveMemoryOnceTheyAreStored() throws ReflectiveOperationException {
        Bytes data = Bytes.wrap(new byte[MEBIBYTE]);
        UnstableLog log = new UnstableLog(1, new NodeLogger(RaftLogger.NONE));
        log.truncateAndAppend(List.of(Entry.of(1, 1, EntryType.NORMAL, data)));
        for (long index = 2; index < 100; index++) {
            log.truncateAndAppend(List.of(Entry.of(1, index, EntryType.NORMAL, data)));
            List<Entry> handedOut = log.slice(index - 1, index + 1);
            log.stableTo(index - 1, 1);

            assertThat(reachableBytes(log)).isLessThanOrEqualTo(2 * MEBIBYTE);
            assertThat(handedOut).extracting(Entry::index).containsExactly(index - 1, index);
            assertThat(log.slice(index, index + 1)).extracting(Entry::index).containsExactly(index);
        }
    }

    private static long reachableBytes(UnstableLog log) throws ReflectiveOperationException {
        Field array = UnstableLog.class.getDeclaredField("array");
        array.setAccessible(true);
        return Arrays.stream((Entry[]) array.get(log))
                .filter(Objects::nonNull)
                .mapToLong(Entry::dataLength)
                .sum();
    }
}
