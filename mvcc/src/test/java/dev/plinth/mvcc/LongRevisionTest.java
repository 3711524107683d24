package dev.plinth.mvcc;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.mvcc.watch.BuildTurn;
import dev.plinth.mvcc.watch.RecordingSink;
import dev.plinth.mvcc.watch.WatchHub;
import dev.plinth.mvcc.watch.WatchRequest;
import dev.plinth.mvcc.watch.WatchStream;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Stores that share a heap, and whose watchers need revisions with many events. */
class LongRevisionTest {
    private static final int KEYS = 50;
    private static final long SECOND = 1_000_000_000L;
    private static final long ALL_KEYS = 1;
    private static final long ONE_KEY = 2;

    private final Semaphore rounds = new Semaphore(2);
    private final BuildTurn turn = new BuildTurn(rounds);
    private final List<Tenant> tenants = new ArrayList<>();

    @TempDir Path dir;

    private final class Tenant {
        final TestMember member = new TestMember(dir.resolve("db" + tenants.size()));
        final WatchHub hub = member.store().watchHub();
        final RecordingSink sink;
        final WatchStream stream;
        long freeBytes = Long.MAX_VALUE;
        long mostBytes = 100_000;
        int wakeUps;

        Tenant(int room) {
            tenants.add(this);
            sink = new RecordingSink(room);
            hub.limitEvents(500, () -> mostBytes);
            hub.shareHeap(turn, bytes -> bytes <= freeBytes);
            hub.onWork(() -> wakeUps++);
            stream = hub.open(sink);
            var _ = stream.watch(new WatchRequest(ALL_KEYS, key(0), new byte[0], 0, false, false));
            var _ = stream.watch(new WatchRequest(ONE_KEY, key(0), null, 0, false, false));
            put(KEYS);
        }

        void put(int keys) {
            SpillTest.write(
                    member,
                    txn -> {
                        for (int i = 0; i < keys; i++) {
                            txn.put(key(i), new byte[1], 0);
                        }
                    });
        }

        void serve(long nowNanos) {
            int moved;
            do {
                moved = hub.doWork(nowNanos);
            } while (moved > 0);
        }

        /** Runs a task while this store has the events of a long revision on the heap. */
        void serveAnd(Runnable task) {
            sink.onEvents(count -> {
                if (count >= KEYS) {
                    task.run();
                }
            });
            serve(0);
        }
    }

    @AfterEach
    void close() {
        tenants.forEach(tenant -> tenant.member.close());
    }

    @Test
    void onlyLongRevisionsWaitWhileAnotherStoreBuildsOne() {
        Tenant first = new Tenant(100);
        Tenant second = new Tenant(100);

        first.serveAnd(() -> {
            second.put(1);
            second.serve(0);
            second.wakeUps = 0;
        });

        assertThat(first.sink.events(ALL_KEYS)).hasSize(KEYS);
        assertThat(second.sink.events(ALL_KEYS)).isEmpty();
        assertThat(second.sink.revisions(ONE_KEY)).containsExactly(2L, 3L);
        assertThat(second.wakeUps).isOne();
        second.serve(0);
        assertThat(second.sink.revisions(ALL_KEYS)).hasSize(KEYS + 1).isSorted().endsWith(2L, 3L);
        assertThat(second.hub.slowWatcherCount()).isZero();
    }

    @Test
    void shortRevisionsAreReadWithAPermit() {
        Tenant tenant = new Tenant(100);
        List<Integer> free = new ArrayList<>();
        tenant.sink.onEvents(count -> {
            if (count < KEYS) {
                free.add(rounds.availablePermits());
            }
        });

        tenant.serve(0);

        assertThat(free).containsExactly(1);
        assertThat(rounds.availablePermits()).isEqualTo(2);
    }

    @Test
    void aStoreCannotPassOneThatWaitsUnlessThatStaysAway() {
        Tenant first = new Tenant(100);
        Tenant second = new Tenant(100);
        first.serveAnd(() -> second.serve(0));

        first.put(KEYS);
        first.serve(0);
        assertThat(first.sink.events(ALL_KEYS)).hasSize(KEYS);

        first.serve(SECOND);
        assertThat(first.sink.events(ALL_KEYS)).hasSize(2 * KEYS);
    }

    @Test
    void aClientThatDoesNotReadHoldsUpNoOtherStore() {
        Tenant stalled = new Tenant(0);
        Tenant other = new Tenant(100);

        stalled.serve(0);
        other.serve(0);

        assertThat(other.sink.events(ALL_KEYS)).hasSize(KEYS);
        stalled.sink.makeRoom(100);
        stalled.stream.resume();
        stalled.serve(0);
        assertThat(stalled.sink.events(ALL_KEYS)).hasSize(KEYS);
    }

    @Test
    void aWatcherWaitsForMemoryThatIsInUse() {
        Tenant tenant = new Tenant(100);
        tenant.member.backend().flush();
        tenant.freeBytes = 1000;

        tenant.serve(0);
        tenant.serve(29 * SECOND);
        assertThat(tenant.sink.events(ALL_KEYS)).isEmpty();
        assertThat(tenant.stream.requestProgressAll()).isFalse();

        tenant.freeBytes = 10_000;
        tenant.serve(29 * SECOND);
        assertThat(tenant.sink.events(ALL_KEYS)).hasSize(KEYS);
    }

    @Test
    void aWatcherIsCancelledIfTheMemoryDoesNotComeBack() {
        Tenant tenant = new Tenant(100);
        tenant.freeBytes = 1000;

        tenant.serve(0);
        tenant.serve(30 * SECOND);

        assertThat(tenant.sink.log().getLast()).isEqualTo("compacted 1 at 3");
        assertThat(tenant.hub.watcherCount()).isOne();
    }

    @Test
    void whatCanNeverFitIsCancelledAtOnce() {
        Tenant tenant = new Tenant(100);
        tenant.freeBytes = 1000;
        tenant.mostBytes = 2000;

        tenant.serve(0);

        assertThat(tenant.sink.log()).contains("compacted 1 at 3");
    }

    @Test
    void eventsThatAWatcherFiltersOutDoNotCountForIt() {
        Tenant tenant = new Tenant(100);
        tenant.mostBytes = 2000;
        SpillTest.write(
                tenant.member,
                txn -> {
                    var _ = txn.deleteRange(key(1), new byte[0]);
                    txn.put(key(0), new byte[1], 0);
                });
        var _ = tenant.stream.watch(new WatchRequest(3, key(0), new byte[0], 3, false, true));
        var _ = tenant.stream.watch(new WatchRequest(4, key(0), new byte[0], 3, false, false));
        var _ = tenant.stream.watch(new WatchRequest(5, key(0), key(KEYS), 2, true, false));

        tenant.serve(0);

        assertThat(tenant.sink.revisions(3)).containsExactly(3L);
        assertThat(tenant.sink.log()).contains("compacted 4 at 4", "compacted 5 at 4");
    }

    private static byte[] key(int number) {
        return Integer.toString(100 + number).getBytes(US_ASCII);
    }
}
