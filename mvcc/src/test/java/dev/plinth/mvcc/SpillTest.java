package dev.plinth.mvcc;

import static dev.plinth.mvcc.SpillingStores.SCRATCH;
import static dev.plinth.mvcc.SpillingStores.newDisk;
import static dev.plinth.mvcc.SpillingStores.open;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.watch.RecordingSink;
import dev.plinth.mvcc.watch.WatchEvents;
import dev.plinth.mvcc.watch.WatchRequest;
import dev.plinth.mvcc.watch.WatchSink;
import dev.plinth.mvcc.watch.WatchStream;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.Errno;
import dev.plinth.walio.io.OpenFlag;
import dev.plinth.walio.io.sim.CallKind;
import dev.plinth.walio.io.sim.SimulatedDisk;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.SplittableRandom;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

@Tag("slow")
class SpillTest {
    private static final byte[] FIRST = {0};
    private static final byte[] ALL = {};

    private final SimulatedDisk disk = newDisk();

    @Test
    void aStoreThatSpillsBehavesLikeOneThatDoesNot() {
        for (int seed = 0; seed < 20; seed++) {
            int spillBytes = new int[] {1, 300, 3000, 8000}[seed % 4];
            assertThat(run(seed, spillBytes)).as("seed %d", seed).isEqualTo(run(seed, 0));
        }
    }

    /** Returns everything that a client has seen. */
    private static List<String> run(long seed, int spillBytes) {
        SplittableRandom random = new SplittableRandom(seed);
        SimulatedDisk own = newDisk();
        List<String> seen = new ArrayList<>();
        boolean hasSpilled = false;
        for (int start = 0; start < 2; start++) {
            try (TestMember member = open(own, spillBytes)) {
                KeyValueStore store = member.store();
                seen.add(store.hashKv(0).toString());
                WatchStream stream = store.watchHub().open(new WithPrevious(store, seen));
                var _ = stream.watch(new WatchRequest(1, FIRST, ALL, 0, false, false));
                for (int step = 0; step < 30; step++) {
                    try (ReadView before = store.read()) {
                        write(member, txn -> change(txn, random, seen));
                        Backend backend = member.backend();
                        hasSpilled |= backend.bufferedHeapBytes() < backend.bufferedBytes();
                        if (random.nextInt(4) == 0) {
                            backend.flush();
                        }
                        seen.add(content(before));
                    }
                    long from = Math.max(1, store.currentRevision() - random.nextInt(3));
                    var _ = stream.watch(new WatchRequest(2, FIRST, ALL, from, false, false));
                    serveWatchers(member);
                    var _ = stream.cancel(2);
                }
                seen.add(Long.toString(store.hash()));
            }
        }
        assertThat(hasSpilled).isEqualTo(spillBytes > 0);
        assertThat(own.openFileCount()).isZero();
        return seen;
    }

    private static void change(WriteView txn, SplittableRandom random, List<String> seen) {
        for (int left = random.nextInt(40); left > 0; left--) {
            int number = random.nextInt(60);
            byte[] value = new byte[random.nextInt(random.nextInt(4) == 0 ? 4000 : 20)];
            random.nextBytes(value);
            switch (random.nextInt(12)) {
                case 0 -> txn.deleteRange(key(number), key(number + random.nextInt(40)));
                case 1 -> seen.add(content(txn));
                case 2, 3 -> txn.putShared(key(number), value, 0, value.length, 0);
                default -> txn.put(key(number), value, 0);
            }
        }
    }

    @ParameterizedTest
    @EnumSource(names = {"OPEN", "REMOVE", "WRITE", "MAP"})
    void anEntryThatCannotSpillLeavesNoTrace(CallKind call) {
        String before;
        try (TestMember member = filled()) {
            before = content(member);
            disk.faults().fail(call, SCRATCH::equals, 1, Errno.ENOSPC);

            assertThatThrownBy(() -> deleteAll(member))
                    .isInstanceOf(DatabaseException.Failed.class)
                    .hasMessageContaining("ENOSPC");
            assertThat(content(member)).isEqualTo(before);
        }
        requireEntryCanBeRepeated(disk, before);
    }

    @Test
    void aFlushThatFailsAtAnyStepLeavesNoPartOfItsEntry() {
        for (int nth = 1; nth < 40; nth += 3) {
            SimulatedDisk own = newDisk();
            TestMember member = filled(own);
            String before = content(member);
            deleteAll(member);
            own.faults().fail(CallKind.WRITE, nth, Errno.EIO);

            requireFlushFails(member);
            requireEntryCanBeRepeated(own, before);
        }
    }

    @Test
    void aScratchFileThatHasLostAWriteNeverReachesTheDatabase() throws IOException {
        TestMember member = filled();
        String before = content(member);
        try (DiskFile same = disk.open(SCRATCH, Disk.OWNER_FILE, OpenFlag.WRITE, OpenFlag.CREATE);
                Arena arena = Arena.ofConfined()) {
            deleteAll(member);
            same.pwrite(arena.allocate(1), same.size() - 1);
        }

        requireFlushFails(member);
        requireEntryCanBeRepeated(disk, before);
    }

    private static void requireFlushFails(TestMember member) {
        Backend backend = member.backend();
        assertThatThrownBy(backend::flush).isInstanceOf(DatabaseException.Failed.class);
        assertThatThrownBy(member::close).isInstanceOf(DatabaseException.Failed.class);
    }

    private static void requireEntryCanBeRepeated(SimulatedDisk on, String before) {
        assertThat(on.openFileCount()).isZero();
        try (TestMember member = open(on, 1)) {
            assertThat(content(member)).isEqualTo(before);
            deleteAll(member);
            assertThat(content(member)).isEmpty();
        }
    }

    @Test
    void aScratchFileHasNoNameAndLivesUntilItsLastReaderHasGone() {
        try (TestMember member = filled()) {
            int descriptors = disk.openFileCount();
            putAll(member);
            assertThat(disk.exists(SCRATCH)).isFalse();
            MemorySegment mapped;
            try (ReadView view = member.store().read()) {
                mapped = view.range(RangeQuery.ofKey(key(5))).memory(0);
                String before = content(view);

                member.backend().forceCommit();

                assertThat(disk.openFileCount()).isEqualTo(descriptors);
                assertThat(content(view)).isEqualTo(before);
            }
            var _ = member.backend().committer().doWork(0);
            var _ = member.backend().committer().doWork(60_000_000_000L);
            assertThat(mapped.scope().isAlive()).isFalse();
        }
    }

    @Test
    void onlyTheWatchersOfTooManyEventsAreCancelled() {
        try (TestMember member = filled()) {
            member.store().watchHub().limitEvents(500, () -> 2000);
            RecordingSink sink = new RecordingSink(100);
            WatchStream stream = member.store().watchHub().open(sink);
            var _ = stream.watch(new WatchRequest(1, FIRST, ALL, 0, false, false));
            var _ = stream.watch(new WatchRequest(2, key(0), key(10), 0, false, false));
            var _ = stream.watch(new WatchRequest(3, key(10), key(20), 0, false, false));
            var _ = stream.watch(new WatchRequest(4, key(0), ALL, 2, true, false));
            var _ = stream.watch(new WatchRequest(5, key(7), null, 2, false, false));

            deleteAll(member);
            serveWatchers(member);

            assertThat(sink.log())
                    .filteredOn(line -> line.startsWith("compacted"))
                    .containsExactlyInAnyOrder("compacted 1 at 4", "compacted 4 at 4");
            assertThat(sink.events(2)).hasSize(10);
            assertThat(sink.events(3)).hasSize(10);
            assertThat(sink.revisions(5)).containsExactly(2L, 3L);
        }
    }

    @Test
    void aCommitWithManyEventsLeavesOtherWatchersInSync() {
        try (TestMember member = filled()) {
            member.store().watchHub().limitEvents(500, () -> Long.MAX_VALUE);
            WatchStream stream = member.store().watchHub().open(new RecordingSink(100));
            var _ = stream.watch(new WatchRequest(1, FIRST, ALL, 0, false, false));
            var _ = stream.watch(new WatchRequest(2, FIRST, ALL, 0, false, true));
            var _ = stream.watch(new WatchRequest(3, key(99), null, 0, false, false));

            deleteAll(member);

            assertThat(member.store().watchHub().slowWatcherCount()).isEqualTo(1);
        }
    }

    private TestMember filled() {
        return filled(disk);
    }

    private static TestMember filled(SimulatedDisk on) {
        TestMember member = open(on, 1);
        putAll(member);
        member.backend().forceCommit();
        return member;
    }

    private static void putAll(TestMember member) {
        write(
                member,
                txn -> {
                    for (int i = 0; i < 50; i++) {
                        txn.put(key(i), key(i), 0);
                    }
                });
    }

    private static void deleteAll(TestMember member) {
        write(member, txn -> txn.deleteRange(FIRST, ALL));
    }

    static void write(TestMember member, Consumer<WriteView> changes) {
        var _ =
                member.apply(store -> {
                    try (WriteView txn = store.write()) {
                        changes.accept(txn);
                        txn.end();
                        return true;
                    }
                });
    }

    static void serveWatchers(TestMember member) {
        int moved;
        do {
            moved = member.store().watchHub().doWork(0);
        } while (moved > 0);
    }

    private static byte[] key(int number) {
        return Integer.toString(100 + number).getBytes(US_ASCII);
    }

    private static String content(TestMember member) {
        try (ReadView view = member.store().read()) {
            return content(view);
        }
    }

    private static String content(ReadView view) {
        RangeResult all = view.range(RangeQuery.of(FIRST, ALL, 0, 0));
        StringBuilder text = new StringBuilder();
        for (int i = 0; i < all.size(); i++) {
            HexFormat.of().formatHex(text, all.encoded(i).toArray(ValueLayout.JAVA_BYTE));
        }
        return text.toString();
    }

    private record WithPrevious(KeyValueStore store, List<String> seen) implements WatchSink {
        @Override
        public void created(long watchId, long currentRevision) {}

        @Override
        public boolean events(long watchId, WatchEvents events, long revision) {
            for (int i = 0; i < events.size(); i++) {
                seen.add(HexFormat.of().formatHex(events.get(i).encodedWithPrevious(store)));
            }
            return true;
        }

        @Override
        public boolean progress(long watchId, long revision) {
            return true;
        }

        @Override
        public boolean compacted(long watchId, long compactRevision) {
            throw new AssertionError("nothing is compacted");
        }

        @Override
        public void flush() {}
    }
}
