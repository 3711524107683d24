package dev.plinth.server.clients.policy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.mvcc.watch.SomeEvents;
import dev.plinth.mvcc.watch.WatchEvents;
import dev.plinth.server.clients.budget.ConnectionBacklog;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.clients.call.FakeCall;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;

final class MainWatchLimitsTest {
    private static final int BUDGET = 8 << 20;
    private static final int LONG = 1 << 20;
    private static final int SHORT = 8 << 10;
    private static final int TINY = 100;

    private final MemoryBudget memory = new MemoryBudget(BUDGET);
    private final MainWatchLimits limits = new MainWatchLimits(memory);

    private final class Stream {
        final FakeCall call = new FakeCall(WatchGrpc.getWatchMethod());
        int retries;
        final WatchLimiter limiter;

        Stream() {
            this(new ConnectionBacklog());
        }

        Stream(ConnectionBacklog connection) {
            limiter = limits.newLimiter(call, connection, /* isJson= */ false, () -> retries++);
        }

        boolean mayQueue(int bytes) {
            return limiter.tryReserve(bytes, /* withPrevKv= */ false) != null;
        }
    }

    /** Opens streams that each leave one message unread, until the next one has to wait. */
    private List<Stream> fillWith(int bytes) {
        return fillWith(bytes, Stream::new);
    }

    private List<Stream> fillWith(int bytes, Supplier<Stream> streams) {
        List<Stream> unread = new ArrayList<>();
        Stream next = streams.get();
        while (next.mayQueue(bytes)) {
            next.call.isReady = false;
            next.limiter.sent(next.call, bytes);
            unread.add(next);
            assertThat((long) unread.size() * bytes).isLessThanOrEqualTo(BUDGET);
            next = streams.get();
        }
        next.limiter.close();
        return unread;
    }

    /** Lets seconds pass in which a stream is refused. */
    private void waitFor(int seconds, Stream waiting, int bytes) {
        for (int i = 0; i < seconds; i++) {
            assertThat(waiting.mayQueue(bytes)).isFalse();
            memory.secondPassed();
        }
    }

    @Test
    void unreadLongMessagesStopOnlyLongOnes() {
        var _ = fillWith(LONG);
        assertThat(new Stream().mayQueue(LONG)).isFalse();
        assertThat(new Stream().mayQueue(SHORT)).isTrue();
    }

    @Test
    void unreadShortMessagesDoNotStopTinyOnes() {
        var _ = fillWith(SHORT);
        assertThat(new Stream().mayQueue(SHORT)).isFalse();
        assertThat(new Stream().mayQueue(TINY)).isTrue();
    }

    @Test
    void streamGoesOnWhenOthersHaveReadOrEnded() {
        List<Stream> unread = fillWith(LONG);
        Stream waiting = new Stream();
        assertThat(waiting.mayQueue(LONG)).isFalse();

        unread.get(0).limiter.onClientRead();
        unread.get(1).limiter.close();
        assertThat(waiting.retries).isOne();
        assertThat(waiting.mayQueue(LONG)).isTrue();
    }

    @Test
    void streamThatHasWaitedComesBeforeTheOneThatHasRead() {
        Stream slow = fillWith(LONG).getFirst();
        Stream waiting = new Stream();
        assertThat(waiting.mayQueue(LONG)).isFalse();

        slow.limiter.onClientRead();
        assertThat(slow.mayQueue(LONG)).isFalse();
        assertThat(slow.retries).isZero();
        assertThat(waiting.mayQueue(LONG)).isTrue();

        assertThat(slow.retries).isOne();
        assertThat(new Stream().mayQueue(LONG)).as("nobody has precedence now").isTrue();
        assertThat(slow.mayQueue(LONG)).isTrue();
    }

    @Test
    void wokenStreamThatDoesNotReturnLosesItsTurn() {
        Stream slow = fillWith(LONG).getFirst();
        assertThat(new Stream().mayQueue(LONG)).isFalse();
        slow.limiter.onClientRead();
        assertThat(slow.mayQueue(LONG)).isFalse();

        memory.secondPassed();
        assertThat(slow.retries).isPositive();
        assertThat(slow.mayQueue(LONG)).isTrue();
    }

    @Test
    void wokenStreamThatEndsPassesItsTurnOn() {
        Stream slow = fillWith(LONG).getFirst();
        Stream waiting = new Stream();
        assertThat(waiting.mayQueue(LONG)).isFalse();
        slow.limiter.onClientRead();
        assertThat(slow.mayQueue(LONG)).isFalse();

        waiting.limiter.close();
        assertThat(slow.retries).isOne();
        assertThat(slow.mayQueue(LONG)).isTrue();
    }

    @Test
    void wokenStreamThatNeedsNoReserveOrHasNoRoomInItsConnectionPassesItsTurnOn() {
        Stream slow = fillWith(LONG).getFirst();
        ConnectionBacklog connection = new ConnectionBacklog();
        Stream served = new Stream(connection);
        Stream blocked = new Stream(connection);
        assertThat(served.mayQueue(LONG)).isFalse();
        assertThat(blocked.mayQueue(LONG)).isFalse();
        slow.limiter.onClientRead();

        served.limiter.queued(2 * LONG);
        assertThat(blocked.mayQueue(LONG)).isFalse();
        assertThat(slow.mayQueue(LONG)).isTrue();
    }

    @Test
    void pausedClientsAreEndedOnlyAfterAnotherHasWaitedForSeconds() {
        List<Stream> unread = fillWith(LONG);
        Stream waiting = new Stream();
        waitFor(4, waiting, LONG);
        assertThat(unread).noneMatch(stream -> stream.call.isCancelled());

        waitFor(1, waiting, LONG);
        assertThat(unread).allMatch(each -> each.call.isCancelled());
        assertThat(waiting.mayQueue(LONG)).isTrue();
        assertThat(waiting.call.isCancelled()).isFalse();
    }

    @Test
    void onlyTheOldestStreamsWithShortMessagesAreEnded() {
        List<Stream> unread = fillWith(SHORT);
        Stream waiting = new Stream();
        waitFor(5, waiting, SHORT);

        assertThat(unread.getFirst().call.isCancelled()).isTrue();
        assertThat(unread.getLast().call.isCancelled()).isFalse();
        assertThat(waiting.mayQueue(SHORT)).isTrue();
    }

    @Test
    void slowReadersKeepTheirStreams() {
        List<Stream> slow = fillWith(LONG);
        Stream waiting = new Stream();
        for (int second = 0; second < 20; second++) {
            slow.forEach(stream -> stream.call.takenBytes += 64 << 10);
            waitFor(1, waiting, LONG);
        }
        assertThat(slow).noneMatch(stream -> stream.call.isCancelled());
    }

    @Test
    void pausedClientsStayOnceNobodyWaits() {
        List<Stream> unread = fillWith(LONG);
        for (int second = 0; second < 20; second++) {
            memory.secondPassed();
        }
        assertThat(unread).noneMatch(stream -> stream.call.isCancelled());
    }

    @Test
    void oneConnectionLeavesTheReserveToOthers() {
        ConnectionBacklog connection = new ConnectionBacklog();
        var _ = fillWith(LONG, () -> new Stream(connection));
        assertThat(new Stream().mayQueue(LONG)).isTrue();
    }

    @Test
    void queuedMessagesCountForTheirConnection() {
        ConnectionBacklog connection = new ConnectionBacklog();
        memory.backlog().charge(Use.WATCHES, 2 * LONG);
        new Stream(connection).limiter.queued(2 * LONG);
        assertThat(new Stream(connection).mayQueue(LONG)).isFalse();
        assertThat(new Stream().mayQueue(LONG)).isTrue();
    }

    @Test
    void streamGetsPastThePausedOnesOfItsConnection() {
        ConnectionBacklog connection = new ConnectionBacklog();
        var _ = fillWith(LONG, () -> new Stream(connection));
        Stream waiting = new Stream(connection);
        waitFor(5, waiting, LONG);
        assertThat(waiting.mayQueue(LONG)).isTrue();
    }

    @Test
    void tinyEventGetsOnlyAShortPreviousPairInAShortage() {
        WatchEvents tiny = SomeEvents.deletion(10);
        assertThat(new Stream().limiter.prevKvBytesMax(tiny, 64 << 10)).isEqualTo(64 << 10);
        var _ = fillWith(SHORT);
        assertThat(new Stream().limiter.prevKvBytesMax(tiny, 64 << 10)).isEqualTo(2 << 10);
    }

    @Test
    void messageThatLeavesRoomInItsQueueIsNotCharged() {
        Stream reading = new Stream();
        reading.limiter.sent(reading.call, BUDGET);
        assertThat(reading.limiter.isStalled()).isFalse();
        assertThat(new Stream().mayQueue(LONG)).isTrue();
    }
}
