package dev.plinth.server.clients.policy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.call.FakeCall;
import java.util.ArrayList;
import java.util.List;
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
        final WatchLimiter limiter = limits.newLimiter(call, /* isJson= */ false, () -> retries++);

        boolean mayQueue(int bytes) {
            return limiter.tryReserve(bytes, /* withPrevKv= */ false) != null;
        }
    }

    /** Opens streams that each leave one message unread, until the next one has to wait. */
    private List<Stream> fillWith(int bytes) {
        List<Stream> unread = new ArrayList<>();
        for (Stream next = new Stream(); next.mayQueue(bytes); next = new Stream()) {
            next.call.isReady = false;
            next.limiter.sent(next.call, bytes);
            unread.add(next);
            assertThat((long) unread.size() * bytes).isLessThanOrEqualTo(BUDGET);
        }
        return unread;
    }

    private void pass(int seconds) {
        for (int i = 0; i < seconds; i++) {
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
    void pausedClientsAreEndedOnlyAfterAnotherHasWaitedForSeconds() {
        List<Stream> unread = fillWith(LONG);
        Stream waiting = new Stream();
        pass(2);
        assertThat(waiting.mayQueue(LONG)).isFalse();
        assertThat(unread).noneMatch(stream -> stream.call.isCancelled());

        pass(3);
        assertThat(waiting.mayQueue(LONG)).isFalse();
        assertThat(unread).allMatch(each -> each.call.isCancelled());
        assertThat(waiting.mayQueue(LONG)).isTrue();
        assertThat(waiting.call.isCancelled()).isFalse();
    }

    @Test
    void onlyTheOldestStreamsWithShortMessagesAreEnded() {
        List<Stream> unread = fillWith(SHORT);
        pass(5);
        Stream waiting = new Stream();
        assertThat(waiting.mayQueue(SHORT)).isFalse();

        assertThat(unread.getFirst().call.isCancelled()).isTrue();
        assertThat(unread.getLast().call.isCancelled()).isFalse();
        assertThat(waiting.mayQueue(SHORT)).isTrue();
    }

    @Test
    void messageThatLeavesRoomInItsQueueIsNotCharged() {
        Stream reading = new Stream();
        reading.limiter.sent(reading.call, BUDGET);
        assertThat(reading.limiter.isStalled()).isFalse();
        assertThat(new Stream().mayQueue(LONG)).isTrue();
    }
}
