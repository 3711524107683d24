package dev.plinth.server.clients.budget;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.state.result.RefusedException;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ArrivingRequestTest {
    private static final int BUDGET = 10_000;

    private final MemoryBudget memory = new MemoryBudget(BUDGET);

    private final List<RefusedException> refusals = new ArrayList<>();

    private final List<ArrivingRequest> admitted = new ArrayList<>();

    private final List<Runnable> loop = new ArrayList<>();

    private long connectionBytes;

    private int reclaimed;

    private ArrivingRequest call() {
        return new ArrivingRequest(memory, null);
    }

    private final class Unary implements ArrivingRequest.Owner {
        final ArrivingRequest request = new ArrivingRequest(memory, this);

        @Override
        public void onMemoryReserved() {
            admitted.add(request);
        }

        @Override
        public void onMemoryReclaimed() {
            reclaimed++;
        }

        @Override
        public void runLater(Runnable task) {
            loop.add(task);
        }

        @Override
        public void refuse(RefusedException reason) {
            refusals.add(reason);
        }
    }

    private ArrivingRequest unary() {
        return new Unary().request;
    }

    private boolean announce(ArrivingRequest call, int bytes) {
        return call.reserveOrWait(bytes, () -> connectionBytes);
    }

    private long charged() {
        return memory.chargedBytes(Use.REQUESTS);
    }

    @Test
    void smallMessagesAreNotCharged() {
        ArrivingRequest call = unary();
        assertThat(announce(call, 800)).isTrue();
        call.received(800);
        assertThat(charged()).isZero();
    }

    @Test
    void requestWaitsUntilAnEarlierOneHasEnded() {
        ArrivingRequest first = unary();
        ArrivingRequest second = unary();
        assertThat(announce(first, 8000)).isTrue();
        first.received(8000);
        assertThat(announce(second, 7000)).isFalse();
        second.received(2000);
        assertThat(charged()).isEqualTo(10_000);

        first.releaseAll();
        assertThat(admitted).containsExactly(second);
        second.received(5000);
        assertThat(charged()).isEqualTo(7000);
        second.releaseAll();
        assertThat(charged()).isZero();
        assertThat(refusals).isEmpty();
    }

    @Test
    void requestIsRefusedAndReleasedIfTooMuchWaits() {
        ArrivingRequest first = unary();
        ArrivingRequest second = unary();
        assertThat(announce(first, 8000)).isTrue();
        assertThat(announce(second, 9000)).isFalse();
        second.received(7000);
        assertThat(refusals)
                .singleElement()
                .extracting(RefusedException::error)
                .isEqualTo(EtcdError.MEMORY_BUDGET_EXCEEDED);
        // Data keeps arriving until the sender learns of the refusal.
        second.received(2000);
        first.releaseAll();
        assertThat(charged()).isZero();
        assertThat(refusals).hasSize(1);
        assertThat(admitted).isEmpty();
    }

    @Test
    void requestThatStopsArrivingGivesItsMemoryToThoseThatWait() {
        ArrivingRequest frozen = unary();
        ArrivingRequest second = unary();
        assertThat(announce(frozen, 8000)).isTrue();
        frozen.received(1000);
        assertThat(announce(second, 7000)).isFalse();
        memory.secondPassed();
        assertThat(admitted).isEmpty();
        memory.secondPassed();
        assertThat(admitted).containsExactly(second);
        assertThat(charged()).isEqualTo(1000 + 7000);
        assertThat(reclaimed).isOne();

        frozen.received(2000);
        assertThat(charged()).isEqualTo(3000 + 7000);
        frozen.releaseAll();
        second.releaseAll();
        assertThat(charged()).isZero();
        assertThat(refusals).isEmpty();
        assertThat(memory.arrivingRequests()).isEmpty();
    }

    @Test
    void requestKeepsItsMemoryForLongerWhileItsClientSendsOnOtherStreams() {
        assertThat(announce(unary(), 8000)).isTrue();
        assertThat(announce(unary(), 7000)).isFalse();
        for (int second = 0; second < 4; second++) {
            assertThat(admitted).isEmpty();
            connectionBytes += 16 << 10;
            memory.secondPassed();
        }
        assertThat(admitted).hasSize(1);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void stoppedRequestIsRefusedIfWhatHasArrivedDoesNotFit(boolean completesJustThen) {
        ArrivingRequest frozen = unary();
        assertThat(announce(frozen, 8000)).isTrue();
        frozen.received(7000);
        assertThat(announce(unary(), 7000)).isFalse();
        memory.secondPassed();
        memory.secondPassed();
        if (completesJustThen) {
            frozen.markComplete();
        }
        loop.forEach(Runnable::run);
        assertThat(refusals).hasSize(completesJustThen ? 0 : 1);
        assertThat(admitted).hasSameSizeAs(refusals);
    }

    @Test
    void requestThatHasArrivedKeepsItsMemory() {
        ArrivingRequest first = unary();
        assertThat(announce(first, 8000)).isTrue();
        first.received(8000);
        first.releaseUnreservedBytes();
        first.markComplete();
        assertThat(announce(unary(), 7000)).isFalse();
        for (int second = 0; second < 5; second++) {
            memory.secondPassed();
        }
        assertThat(admitted).isEmpty();
    }

    @Test
    void streamsAreChargedButNeverWait() {
        ArrivingRequest stream = call();
        assertThat(announce(stream, 3 * BUDGET)).isTrue();
        stream.received(3 * BUDGET);
        assertThat(charged()).isEqualTo(3 * BUDGET);
        stream.releaseUnreservedBytes();
        assertThat(charged()).isZero();
    }
}
