package dev.plinth.server.clients.budget;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.clients.call.FakeCall;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class PausedClientEvictorTest {
    private static final int MIB = 1 << 20;

    /** Three responses of 1 MiB fit into it. */
    private final MemoryBudget memory = new MemoryBudget(5 * MIB);

    private final FakeCall small = unread(8192);
    private final FakeCall first = unread(MIB);
    private final FakeCall second = unread(MIB);
    private final FakeCall third = unread(MIB);
    private boolean isServed;

    private FakeCall unread(int bytes) {
        FakeCall call = new FakeCall(KVGrpc.getRangeMethod());
        call.isReady = false;
        Reservation held = new Reservation(memory, Use.READS);
        assertThat(held.tryAcquire(bytes)).isTrue();
        held.holdUntilRead(call);
        return call;
    }

    private void anotherCallWaits() {
        new Reservation(memory, Use.READS).await(MIB, () -> isServed = true, _ -> {});
        assertThat(isServed).isFalse();
    }

    private void pass(int seconds, Runnable eachSecond) {
        for (int i = 0; i < seconds; i++) {
            eachSecond.run();
            memory.secondPassed();
        }
    }

    @Test
    void pauseIsFreeWhileNobodyWaits() {
        pass(100, () -> {});
        assertThat(memory.chargedBytes(Use.READS)).isEqualTo(3 * MIB + 8192);
    }

    @Test
    void onlyAsManyPausedCallsEndAsOthersNeed() {
        anotherCallWaits();
        pass(2, () -> {});
        assertThat(isServed).isFalse();

        pass(1, () -> {});
        assertThat(isServed).isTrue();
        assertThat(first.isCancelled()).isTrue();
        assertThat(second.isCancelled()).isFalse();
        assertThat(small.isCancelled()).isFalse();
    }

    @Test
    void severalCallsEndIfOnlyAllOfThemMakeRoom() {
        third.isReady = true;
        new Reservation(memory, Use.READS).await(4 * MIB, () -> isServed = true, _ -> {});
        pass(3, () -> {});
        assertThat(isServed).isTrue();
        assertThat(small.isCancelled()).isFalse();
    }

    @Test
    void noCallEndsForAWaiterThatWouldStillNotFit() {
        second.isReady = true;
        third.isReady = true;
        new Reservation(memory, Use.READS).await(4 * MIB, () -> {}, _ -> {});
        anotherCallWaits();
        pass(26, () -> {});
        assertThat(first.isCancelled()).isFalse();

        // The call behind it must not be refused with it.
        pass(4, () -> {});
        assertThat(isServed).isTrue();
        assertThat(small.isCancelled()).isFalse();
    }

    @ParameterizedTest
    @CsvSource({"65535, 0, 2", "1048576, 0, 10", "1048576, 524288, 15", "1073741824, 0, 15"})
    void patienceGrowsWithWhatTheClientHasTaken(int window, int reopened, int seconds) {
        second.isReady = true;
        third.isReady = true;
        anotherCallWaits();
        pass(1, () -> first.takenBytes = window);
        if (reopened > 0) {
            pass(1, () -> first.takenBytes += reopened);
        }
        pass(seconds - 1, () -> {});
        assertThat(first.isCancelled()).isFalse();

        pass(1, () -> {});
        assertThat(first.isCancelled()).isTrue();
    }

    @Test
    void pauseCountsBeforeAnybodyWaits() {
        first.takenBytes = MIB;
        pass(20, () -> {});
        anotherCallWaits();
        pass(2, () -> {});
        assertThat(first.isCancelled()).isTrue();
    }

    @Test
    void slowClientsAndCallsThatWaitForTheServerGoOn() {
        anotherCallWaits();
        second.isReady = true;
        pass(
                10,
                () -> {
                    first.takenBytes += 4096;
                    third.takenBytes += 100;
                });
        assertThat(first.isCancelled()).isFalse();
        assertThat(second.isCancelled()).isFalse();
        assertThat(third.isCancelled()).isTrue();
    }
}
