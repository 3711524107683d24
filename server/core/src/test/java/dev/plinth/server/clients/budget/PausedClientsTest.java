package dev.plinth.server.clients.budget;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.clients.call.FakeCall;
import org.junit.jupiter.api.Test;

final class PausedClientsTest {
    private static final int MIB = 1 << 20;

    /** Three responses of 1 MiB fit into it. */
    private final MemoryBudget memory = new MemoryBudget(5 * MIB);

    private final FakeCall first = unread();
    private final FakeCall second = unread();
    private final FakeCall third = unread();
    private boolean isServed;

    private FakeCall unread() {
        FakeCall call = new FakeCall(KVGrpc.getRangeMethod());
        call.isReady = false;
        Reservation held = new Reservation(memory, Use.READS);
        assertThat(held.tryHold(MIB)).isTrue();
        held.dependsOn(call);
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
        assertThat(memory.chargedBytes(Use.READS)).isEqualTo(3 * MIB);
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
