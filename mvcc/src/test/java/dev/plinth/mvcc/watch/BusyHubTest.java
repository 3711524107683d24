package dev.plinth.mvcc.watch;

import static java.lang.Thread.State.WAITING;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Two hubs share one permit to read history, and the lock of one is held, as by a long commit. */
class BusyHubTest {
    private static final long ID = 1;
    private static final long REVISION = 2;
    private static final byte[] KEY = {'k'};

    private final Semaphore rounds = new Semaphore(1, true);
    private final BuildTurn turn = new BuildTurn(rounds);

    /** A store with one revision, and a watcher that needs it. Reads wait for {@link #mayRead}. */
    private final class Tenant implements History {
        volatile CompletableFuture<Boolean> isReading = new CompletableFuture<>();
        volatile CompletableFuture<Boolean> mayRead = new CompletableFuture<>();
        volatile boolean hasRead;
        final RecordingSink sink = new RecordingSink(100);
        final WatchHub hub = new WatchHub(this, REVISION);
        private final long eventBytes;
        private final WatchStream stream;

        Tenant(long eventBytes) {
            this.eventBytes = eventBytes;
            hub.limitEvents(500, () -> 100_000);
            hub.shareHeap(turn, _ -> true);
            stream = hub.open(sink);
            watch(ID);
        }

        void watch(long id) {
            var _ = stream.watch(new WatchRequest(id, KEY, null, REVISION, false, false));
        }

        @Override
        public Slice read(
                long from, Predicate<byte[]> wanted, int eventsMax, long bytesMax, int scannedMax) {
            isReading.complete(true);
            var _ = mayRead.join();
            hasRead = true;
            return new Slice(List.of(WatchEvent.delete(KEY, REVISION)), REVISION, 0);
        }

        @Override
        public @Nullable Slice readWithin(
                long from,
                Filter wanted,
                int eventsMax,
                long bytesMax,
                int scannedMax,
                long revisionBytesMax) {
            Slice slice = read(from, _ -> true, eventsMax, bytesMax, scannedMax);
            return eventBytes > revisionBytesMax ? null : slice;
        }

        @Override
        public long heapBytesOf(long revision, Filter wanted, long bytesMax) {
            return eventBytes;
        }

        List<Long> catchUp() {
            int moved;
            do {
                moved = hub.doWork(0);
            } while (moved > 0);
            return sink.revisions(ID);
        }

        /** Returns how many rounds it takes to serve a watcher, or 10 if these are too few. */
        int roundsDuringCommits(long id) throws Exception {
            int count = 0;
            while (sink.revisions(id).isEmpty() && count < 10) {
                roundDuringCommit();
                count++;
            }
            return count;
        }

        /** The commit outlasts any timed wait, and another hub needs the permit meanwhile. */
        private void roundDuringCommit() throws Exception {
            isReading = new CompletableFuture<>();
            mayRead = new CompletableFuture<>();
            hasRead = false;
            Thread syncer = Thread.ofPlatform().start(() -> hub.doWork(0));
            var _ = isReading.get(20, SECONDS);
            Thread other = Thread.ofPlatform().start(() -> turn.runRound(() -> 0));
            hub.lock();
            try {
                mayRead.complete(true);
                while (syncer.isAlive() && !(hasRead && syncer.getState() == WAITING)) {
                    Thread.onSpinWait();
                }
            } finally {
                hub.unlock();
            }
            syncer.join();
            other.join();
        }
    }

    @ParameterizedTest
    @ValueSource(longs = {100, 1000})
    void hubThatWaitsForItsLockLeavesThePermitToAnother(long eventBytes) throws Exception {
        Tenant busy = new Tenant(eventBytes);
        Tenant other = new Tenant(100);
        other.mayRead.complete(true);

        try (ExecutorService syncers = Executors.newCachedThreadPool()) {
            Future<List<Long>> late = syncers.submit(busy::catchUp);
            var _ = busy.isReading.get(20, SECONDS);
            busy.hub.lock();
            try {
                busy.mayRead.complete(true);
                assertThat(syncers.submit(other::catchUp).get(20, SECONDS))
                        .containsExactly(REVISION);
            } finally {
                busy.hub.unlock();
            }
            assertThat(late.get(20, SECONDS)).containsExactly(REVISION);
        }
        assertThat(rounds.availablePermits()).isOne();
    }

    @ParameterizedTest
    @ValueSource(longs = {100, 1000})
    @Timeout(60)
    void hubThatIsAlwaysBusyServesItsWatchersAndThenGivesWayAgain(long eventBytes)
            throws Exception {
        Tenant busy = new Tenant(eventBytes);
        assertThat(busy.roundsDuringCommits(ID)).isEqualTo(3);

        busy.watch(ID + 1);
        assertThat(busy.roundsDuringCommits(ID + 1)).isEqualTo(3);
        assertThat(rounds.availablePermits()).isOne();
    }

    @Test
    @Timeout(60)
    void dropsOfACancelledWatcherDoNotCountForTheNextOne() throws Exception {
        Tenant busy = new Tenant(100);
        busy.roundDuringCommit();
        busy.roundDuringCommit();
        assertThat(busy.stream.cancel(ID)).isTrue();
        assertThat(busy.catchUp()).isEmpty();

        busy.watch(ID + 1);
        assertThat(busy.roundsDuringCommits(ID + 1)).isEqualTo(3);
    }

    @Test
    void roundWaitsForTheLockWhileNoOtherHubNeedsThePermit() {
        assertThat(turn.runRound(() -> turn.lockUnlessPermitNeeded(new SlowLock()) ? 1 : 0))
                .isOne();
    }

    /** Is free at the third wait. */
    @SuppressWarnings("serial")
    private static final class SlowLock extends ReentrantLock {
        private int waits;

        @Override
        public boolean tryLock() {
            return false;
        }

        @Override
        public boolean tryLock(long time, TimeUnit unit) {
            return ++waits == 3;
        }
    }
}
