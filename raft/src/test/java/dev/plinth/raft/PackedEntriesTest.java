package dev.plinth.raft;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class PackedEntriesTest {
    private static Entry entry(Random random, long term, long index) throws RaftDecodeException {
        byte[] data = new byte[random.nextInt(1 << random.nextInt(19))];
        random.nextBytes(data);
        Entry entry =
                Entry.of(
                        term,
                        index,
                        random.nextBoolean() ? EntryType.NORMAL : EntryType.CONF_CHANGE,
                        random.nextInt(8) == 0 ? null : Bytes.wrap(data, 0, data.length),
                        random.nextBoolean() ? WireForm.V3_5 : WireForm.V3_7);
        return random.nextBoolean() ? entry : Entry.decode(entry.toBytes(), 0, entry.encodedSize());
    }

    private static List<Bytes> encoded(List<Entry> entries) {
        return entries.stream()
                .map(entry -> Bytes.wrap(entry.toBytes(), 0, entry.encodedSize()))
                .toList();
    }

    @ParameterizedTest
    @ValueSource(longs = {1, 2, 3, 4})
    void packingChangesNothingThatStorageReturns(long seed) throws Exception {
        Random random = new Random(seed);
        MemoryStorage plain = new MemoryStorage();
        MemoryStorage packing = new MemoryStorage();
        for (int term = 1; term <= 300; term++) {
            long first = plain.firstIndex();
            long replaced = random.nextInt(4) == 0 ? random.nextInt(30) : 0;
            long from = Math.max(first, plain.lastIndex() + 1 - replaced);
            List<Entry> added = new ArrayList<>();
            for (int count = 1 + random.nextInt(20); added.size() < count; ) {
                added.add(entry(random, term, from + added.size()));
            }
            plain.append(added);
            packing.append(added);
            long last = plain.lastIndex();
            packing.pack(random.nextLong(first - 1, last + 10));

            long lo = random.nextLong(first, last + 1);
            long hi = random.nextLong(lo, last + 2);
            long bytes = random.nextInt(1 << 19);
            assertThat(encoded(packing.entries(lo, hi, bytes)))
                    .isEqualTo(encoded(plain.entries(lo, hi, bytes)));
            assertThat(packing.term(lo)).isEqualTo(plain.term(lo));
            assertThat(packing.lastIndex()).isEqualTo(last);
            assertThat(packing.bytes()).isEqualTo(plain.bytes());
            assertThat(packing.excessUpTo(bytes)).isEqualTo(plain.excessUpTo(bytes));
            if (random.nextInt(10) == 0) {
                plain.compact(lo);
                packing.compact(lo);
                assertThat(packing.term(lo)).isEqualTo(plain.term(lo));
            }
        }
    }

    private static Entry filled(int content, int length) {
        return Entry.of(1, 1, EntryType.NORMAL, Bytes.utf8(("" + content).repeat(length)));
    }

    private static void add(PackedEntries packed, Entry entry) {
        PackedEntries.ReservedSpace room = packed.reserve(List.of(entry));
        room.fill();
        packed.add(room);
    }

    @Test
    void roomThatIsFilledAfterARemovalChangesNoEntry() {
        PackedEntries packed = new PackedEntries();
        add(packed, filled(1, PackedEntries.BLOCK_BYTES));
        add(packed, filled(2, 100));
        PackedEntries.ReservedSpace abandoned =
                packed.reserve(List.of(filled(3, 2 * PackedEntries.BLOCK_BYTES)));
        packed.dropFirst(1);
        abandoned.fill();
        add(packed, filled(4, PackedEntries.BLOCK_BYTES));
        assertThat(packed.get(0)).isEqualTo(filled(2, 100));
        assertThat(packed.get(1)).isEqualTo(filled(4, PackedEntries.BLOCK_BYTES));
    }

    @Test
    void entriesThatWereReadOutliveTheirBlocks() {
        PackedEntries packed = new PackedEntries();
        add(packed, filled(1, PackedEntries.BLOCK_BYTES));
        Entry read = packed.get(0);
        for (int i = 0; i < 5; i++) {
            add(packed, filled(2, PackedEntries.BLOCK_BYTES));
            packed.dropFirst(1);
        }
        assertThat(read).isEqualTo(filled(1, PackedEntries.BLOCK_BYTES));
    }

    @Test
    void memoryShrinksAfterLargeEntries() {
        PackedEntries packed = new PackedEntries();
        add(packed, filled(1, 100 * PackedEntries.BLOCK_BYTES));
        add(packed, filled(2, 10));
        packed.dropFirst(1);
        assertThat(packed.allocatedBytes()).isEqualTo(2 * PackedEntries.BLOCK_BYTES);
        assertThat(packed.get(0)).isEqualTo(filled(2, 10));
    }
}
