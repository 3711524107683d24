package dev.plinth.mvcc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.pagestore.error.DatabaseException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A member that stops may still have threads that read. */
final class ClosingTest {
    private static final byte[] KEY = {'k'};

    @TempDir Path dir;

    @Test
    @Timeout(60)
    void openViewsCanFinishAndNewOnesAreRefused() throws InterruptedException {
        try (TestMember member = new TestMember(dir.resolve("db"))) {
            var _ = member.put(KEY, KEY, 0);
            Thread closer;
            try (ReadView view = member.store().read()) {
                closer = Thread.ofPlatform().start(member::close);
                while (closer.isAlive() && closer.getState() != Thread.State.TIMED_WAITING) {
                    Thread.onSpinWait();
                }
                assertThat(view.range(RangeQuery.ofKey(KEY)).count()).isEqualTo(1);
                assertThatThrownBy(member.store()::read)
                        .isInstanceOf(DatabaseException.NotOpen.class);
            }
            closer.join();
        }
    }

    @Test
    void viewThatOutlastsTheWaitSaysThatTheStoreIsClosed() {
        TestMember member = new TestMember(dir.resolve("db"));
        try (var _ = member.backend()) {
            var _ = member.put(KEY, KEY, 0);
            try (ReadView view = member.store().read()) {
                member.store().closeWithin(0);
                assertThatThrownBy(() -> view.range(RangeQuery.ofKey(KEY)))
                        .isInstanceOf(DatabaseException.NotOpen.class);
            }
        }
    }
}
