package dev.plinth.mvcc;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.mvcc.backend.Backend;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(60)
class CompactorTest {
    @Test
    void indexStepsPauseOnlyIfAWriteIsWaiting(@TempDir Path directory) throws Exception {
        try (TestMember member = new TestMember(directory.resolve("db"))) {
            for (int i = 0; i < 20_000; i++) {
                byte[] key = ("key " + i).getBytes(US_ASCII);
                member.put(key, key, 0);
            }
            member.apply(store -> store.compact(20_000));
            Compactor compactor = member.store().compactor();
            assertThat(compactor.doWork(0) + compactor.doWork(0)).isEqualTo(2);

            // The lock is reentrant, so holding it here puts the writer in line before the step.
            Backend backend = member.backend();
            backend.beginMaintenance();
            Thread writer =
                    Thread.ofPlatform().start(() -> member.put(new byte[1], new byte[1], 0));
            while (!backend.isApplyLockAwaited()) {
                Thread.onSpinWait();
            }
            int done = compactor.doWork(0);
            backend.endMaintenance();
            writer.join();

            long pause = compactor.pauseNanos();
            assertThat(pause).isEqualTo(StoreOptions.DEFAULT.compactionPauseNanos() / 4);
            assertThat(done).isOne();
            assertThat(compactor.doWork(pause - 1)).isZero();
            assertThat(compactor.doWork(pause)).isOne();
            assertThat(compactor.isIndexNext()).isTrue();
        }
    }

    @Test
    void keysDeletedAtTheCompactionLeaveTheIndexButNotTheHistory(@TempDir Path directory) {
        Path file = directory.resolve("db");
        long fullBytes;
        try (TestMember member = new TestMember(file)) {
            for (int i = 0; i < 500; i++) {
                member.put((i + "k".repeat(200)).getBytes(US_ASCII), new byte[1], 0);
            }
            fullBytes = member.store().indexUsedBytes();
            member.apply(store -> {
                try (WriteView view = store.write()) {
                    view.deleteRange(new byte[1], new byte[0]);
                    view.end();
                    return view.revision();
                }
            });
            member.compact(member.store().currentRevision());

            assertThat(member.store().indexUsedBytes()).isLessThan(fullBytes / 10);
            assertThat(member.store().compactor().deletedEntries())
                    .as("only the puts")
                    .isEqualTo(500);
            member.backend().forceCommit();
        }
        try (TestMember restarted = new TestMember(file)) {
            assertThat(restarted.store().indexUsedBytes()).isLessThan(fullBytes / 10);
        }
    }
}
