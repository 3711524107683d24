package dev.plinth.mvcc;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.BackendOptions;
import dev.plinth.mvcc.lease.LessorOptions;
import dev.plinth.mvcc.watch.WatchEvents;
import dev.plinth.mvcc.watch.WatchRequest;
import dev.plinth.mvcc.watch.WatchSink;
import dev.plinth.mvcc.watch.WatchStream;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.walio.io.LinuxDisk;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A page in the middle of the history is damaged. It has old puts of "gone" and "kept". */
class DamagedHistoryTest {
    private static final int PUTS = 100;

    @TempDir Path folder;
    private Database database;
    private TestMember member;
    private long damagedRevision;

    private static byte[] bytes(String text) {
        return text.getBytes(ISO_8859_1);
    }

    private void open() {
        database =
                Database.openWithChecksums(
                        new LinuxDisk(),
                        folder.resolve("db"),
                        Backend.databaseOptions().withInitialMapBytes(1 << 20));
        member =
                new TestMember(
                        Backend.open(database, BackendOptions.DEFAULT),
                        StoreOptions.DEFAULT,
                        LessorOptions.DEFAULT);
    }

    private void fill() {
        for (int i = 0; i < PUTS; i++) {
            member.put(bytes("other"), new byte[500], 0);
        }
    }

    @BeforeEach
    void write() throws IOException {
        open();
        fill();
        member.put(bytes("kept"), bytes("1"), 0);
        member.put(bytes("gone"), bytes("1"), 0);
        damagedRevision = member.put(bytes("other"), bytes("balance=100"), 0);
        fill();
        member.apply(store -> {
            store.deleteAll(List.of(bytes("gone")));
            return 0;
        });
        member.put(bytes("kept"), bytes("2"), 0);
        member.put(bytes("kept"), bytes("3"), 0);
        member.put(bytes("other"), bytes("the end"), 0);
        member.backend().forceCommit();
        replace("balance=100", "balance=900");
    }

    @AfterEach
    void close() {
        member.close();
    }

    private void replace(String text, String by) throws IOException {
        String content = Files.readString(folder.resolve("db"), ISO_8859_1);
        try (RandomAccessFile file = new RandomAccessFile(folder.resolve("db").toFile(), "rw")) {
            for (int at = content.indexOf(text); at >= 0; at = content.indexOf(text, at + 1)) {
                file.seek(at);
                file.write(bytes(by));
            }
        }
        database.expireChecks();
    }

    private CompletableFuture<Void> compact() {
        var done = member.apply(store -> store.compact(store.currentRevision()));
        member.finishCompactions();
        return done.toCompletableFuture();
    }

    @Test
    void compactionFailsButDeletesTheHistoryAroundThePage() {
        assertThatThrownBy(() -> compact().getNow(null)).hasMessageContaining("checksum mismatch");
        assertThat(member.store().compactor().deletedEntries()).isGreaterThan(2 * PUTS - 10);
        assertThat(member.store().compactionHashes()).isEmpty();

        long before = member.store().compactor().deletedEntries();
        fill();
        assertThat(compact()).isCompletedExceptionally();
        assertThat(member.store().compactor().deletedEntries() - before)
                .isGreaterThanOrEqualTo(PUTS);
    }

    @Test
    void leftoversChangeNoKeyIfThePageReturnsAndTheIndexIsRebuilt() throws IOException {
        assertThat(compact()).isCompletedExceptionally();
        member.close();
        replace("balance=900", "balance=100");
        open();

        member.put(bytes("kept"), bytes("4"), 0);
        try (ReadView view = member.store().read()) {
            assertThat(view.range(RangeQuery.ofKey(bytes("gone"))).size()).isZero();
            assertThat(view.range(RangeQuery.ofKey(bytes("kept"))).version(0)).isEqualTo(4);
        }
    }

    @Test
    void startAfterASaveOfTheIndexDoesNotNeedThePage() {
        var saved = member.store().compactor().saveIndexSoon();
        member.finishCompactions();
        assertThat(saved).isCompleted();
        member.close();
        open();
        try (ReadView view = member.store().read()) {
            assertThat(view.range(RangeQuery.ofKey(bytes("kept"))).value(0)).isEqualTo(bytes("3"));
        }
    }

    @Test
    void onlyWatchersThatNeedThePageEnd() {
        Sink early = watch(2);
        Sink late = watch(damagedRevision + PUTS / 2);
        for (int work = 1; work > 0; ) {
            work = member.store().watchHub().doWork(0);
        }

        assertThat(early.errors).containsExactly("compacted");
        assertThat(early.events).isBetween(PUTS - 10, PUTS);
        assertThat(late.errors).isEmpty();
        assertThat(late.events).isEqualTo(PUTS / 2 + 2);
    }

    @Test
    void flushThatNeedsADamagedPageStopsWritingButNotReading() throws IOException {
        replace("the end", "the End");
        member.put(bytes("kept"), bytes("4"), 0);

        assertThatThrownBy(member.backend()::flush).isSameAs(member.backend().damage());
        assertThat(member.backend().committer().doFlushes(Long.MAX_VALUE / 2)).isZero();
        assertThat(compact()).isCompletedExceptionally();
        try (ReadView view = member.store().read()) {
            assertThat(view.range(RangeQuery.ofKey(bytes("kept"))).value(0)).isEqualTo(bytes("4"));
        }
    }

    @Test
    void noSnapshotLacksTheWritesBeforeAFailedEntry() {
        Backend backend = member.backend();
        member.put(bytes("kept"), bytes("4"), 0);
        backend.beginEntry(backend.consistentIndex() + 1, 1);
        backend.stopWriting(new DatabaseException.Corrupted(folder, 7, "checksum mismatch"));
        backend.abandonEntry();

        assertThatThrownBy(backend::snapshot).isSameAs(backend.damage());
        assertThatThrownBy(() -> member.store().hashKv(0)).isSameAs(backend.damage());
    }

    private Sink watch(long from) {
        Sink sink = new Sink();
        WatchStream stream = member.store().watchHub().open(sink);
        stream.watch(new WatchRequest(0, bytes("other"), null, from, false, false));
        return sink;
    }

    private static final class Sink implements WatchSink {
        final List<String> errors = new ArrayList<>();
        int events;

        @Override
        public void created(long watchId, long currentRevision) {}

        @Override
        public boolean events(long watchId, WatchEvents more, long revision) {
            events += more.size();
            return true;
        }

        @Override
        public boolean progress(long watchId, long revision) {
            return true;
        }

        @Override
        public boolean compacted(long watchId, long compactRevision) {
            return errors.add("compacted");
        }

        @Override
        public void flush() {}
    }
}
