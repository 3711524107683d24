package dev.plinth.server.clients.budget;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.memory.MemoryPlan;
import dev.plinth.server.memory.StoreQuotas;
import dev.plinth.server.state.result.RefusedException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class MemoryBudgetTest {
    private static final long MIB = 1 << 20;

    private final MemoryPlan plan = new MemoryPlan(88 * MIB);
    private long leaseBytes;
    private final MemoryBudget memory =
            new MemoryBudget(plan.budgetBytes(), plan, () -> leaseBytes, new StoreQuotas());
    private final List<String> told = new ArrayList<>();

    private Reservation read(long bytes) {
        Reservation reserved = new Reservation(memory, Use.READS);
        if (!reserved.tryAcquire(bytes)) {
            reserved.await(
                    bytes, () -> told.add("granted"), why -> told.add("" + why.getMessage()));
        }
        return reserved;
    }

    @Test
    void growingNeedsOnlyTheDifferenceAndLosesNothing() {
        Reservation growing = read(20 * MIB);
        read(20 * MIB);
        assertThat(growing.tryGrowTo(30 * MIB)).isTrue();
        assertThat(growing.tryGrowTo(40 * MIB)).isFalse();
        assertThat(memory.chargedBytes(Use.READS)).isEqualTo(30 * MIB);
        assertThat(told).isEmpty();
        growing.close();
        assertThat(memory.chargedBytes(Use.READS)).isEqualTo(20 * MIB);
    }

    @Test
    void callWaitsForOthersAndIsRefusedOnlyIfItCannotFit() {
        Reservation first = read(30 * MIB);
        Reservation second = read(30 * MIB);
        read(35 * MIB).close();
        assertThat(told)
                .singleElement()
                .asString()
                .contains("read of 36700160 bytes, but a call gets at most " + plan.budgetBytes());
        assertThat(memory.waitingCalls()).isEqualTo(1);
        first.shrinkTo(MIB);
        assertThat(told).endsWith("granted");
        assertThat(memory.chargedBytes(Use.READS)).isEqualTo(31 * MIB);
        first.close();
        second.close();
        assertThat(memory.chargedBytes(Use.READS)).isZero();
        assertThat(memory.refusals(Use.READS)).isEqualTo(1);
    }

    @Test
    void endedCallStopsWaiting() {
        Reservation first = read(30 * MIB);
        read(30 * MIB).close();
        first.close();
        assertThat(told).isEmpty();
        assertThat(memory.poolOf(Use.READS).takenBytes()).isZero();
    }

    @Test
    void requestsAndResponsesDoNotWaitForEachOther() throws RefusedException {
        memory.chargeWrite(30 * MIB);
        assertThat(new Reservation(memory, Use.REQUESTS).tryAcquire(MIB)).isFalse();
        assertThat(new Reservation(memory, Use.READS).tryAcquire(MIB)).isTrue();
        assertThatThrownBy(() -> memory.chargeWrite(5 * MIB)).hasMessageContaining("write of");
        memory.releaseWrite(30 * MIB);
        assertThat(new Reservation(memory, Use.REQUESTS).tryAcquire(MIB)).isTrue();
    }

    @Test
    void leasesAndWatchersShrinkTheBudgetButLeaveSomeOfIt() throws RefusedException {
        leaseBytes = 20 * MIB;
        long room = plan.sharedBytes() - MemoryPlan.REQUEST_BYTES_MIN;
        long reserve = room / 16;
        long watcherBytes = room - 2 * reserve - leaseBytes;
        memory.lasting().chargeWatcher(watcherBytes);
        assertThatThrownBy(() -> memory.lasting().chargeWatcher(1))
                .hasMessageContaining("watchers and leases");
        assertThat(memory.lasting().roomForLeasesAndSettings()).isEqualTo(reserve);
        memory.lasting().countSettingsAndTokens(() -> 2 * reserve);
        assertThat(memory.lasting().roomForTokens()).isZero();
        assertThat(memory.callBytesMax()).isEqualTo(MemoryPlan.REQUEST_BYTES_MIN);

        leaseBytes = 0;
        memory.lasting().countSettingsAndTokens(() -> 0);
        memory.lasting().releaseWatcher(watcherBytes);
        assertThat(memory.callBytesMax()).isEqualTo(plan.budgetBytes());
    }

    @Test
    void streamIsWokenWhenTheBudgetHasGrownAgain() {
        List<Runnable> planned = new ArrayList<>();
        try (ScheduledThreadPoolExecutor timer =
                new ScheduledThreadPoolExecutor(1) {
                    @Override
                    public ScheduledFuture<?> schedule(Runnable task, long delay, TimeUnit unit) {
                        planned.add(task);
                        return super.schedule(() -> {}, 0, unit);
                    }
                }) {
            memory.setTimer(timer);
            memory.backlog().charge(Use.WATCHES, 10 * MIB);
            leaseBytes = 20 * MIB;
            assertThat(memory.backlog().hasReserve(() -> told.add("woken"))).isFalse();
            assertThat(planned).hasSize(1);
            planned.removeFirst().run();
            assertThat(told).isEmpty();
            leaseBytes = 0;
            planned.removeFirst().run();
            assertThat(told).containsExactly("woken");
            // The stream does not return, and the last check ends its turn.
            planned.removeFirst().run();
            assertThat(planned).isEmpty();
        }
    }

    @Test
    void streamsAreWokenInTheOrderOfTheirArrival() {
        memory.backlog().charge(Use.WATCHES, plan.budgetBytes());
        List<String> names = IntStream.range(0, 20).mapToObj(i -> "stream " + i).toList();
        for (String name : names) {
            assertThat(memory.backlog().hasReserve(() -> told.add(name))).isFalse();
        }
        memory.backlog().release(Use.WATCHES, plan.budgetBytes());
        assertThat(told).isEqualTo(names);
    }

    @Test
    void unlimitedBudgetRefusesAndCountsNothing() throws RefusedException {
        MemoryBudget budget = MemoryBudget.unbounded();
        budget.chargeWrite(Long.MAX_VALUE);
        budget.lasting().chargeWatcher(Long.MAX_VALUE);
        assertThat(budget.backlog().tryCharge(Use.WATCHES, MIB)).isTrue();
        assertThat(new Reservation(budget, Use.READS).tryAcquire(Long.MAX_VALUE)).isTrue();
        assertThat(Use.values()).allMatch(use -> budget.chargedBytes(use) == 0);
    }

    @Test
    void slowClientsTakeAtMostAQuarterFromOthers() {
        MemoryBudget small = new MemoryBudget(1200);
        assertThat(small.backlog().tryCharge(Use.WATCHES, 300)).isTrue();
        assertThat(small.backlog().tryCharge(Use.WATCHES, 1)).isFalse();
        small.backlog().charge(Use.WATCHES, 5000);
        assertThat(small.poolOf(Use.READS).tryTake(250)).isTrue();
        assertThat(small.poolOf(Use.READS).tryTake(250)).isTrue();
        assertThat(small.poolOf(Use.READS).tryTake(250)).isFalse();
        small.backlog().release(Use.WATCHES, 5300);
        assertThat(small.poolOf(Use.READS).tryTake(250)).isTrue();
    }
}
