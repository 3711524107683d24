package dev.plinth.server.clients.call;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.fair.Flow;
import dev.plinth.server.fair.Resource;
import dev.plinth.server.fair.Scheduler;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

final class PermitTest {
    private static final int BYTES = 10_000;
    private static final int RACES = 500;

    private final MemoryBudget memory = new MemoryBudget(1 << 20);
    private final Scheduler scheduler = new Scheduler(() -> 0, (_, _) -> {}, () -> 0, 2, 1);
    private final Flow flow = scheduler.openKeyspace("shop", () -> 0).connection("", "connection");
    private final AtomicInteger openCalls = new AtomicInteger();

    /** A tenant's call whose request has arrived. */
    private Permit open() {
        RequestReader reader =
                new RequestReader(new FakeCall(KVGrpc.getPutMethod()), memory) {
                    @Override
                    protected void received(byte[] array, int offset, int length) {}

                    @Override
                    protected void resume() {}
                };
        openCalls.incrementAndGet();
        reader.permit().holdOpenCallCharge(openCalls::decrementAndGet);
        var _ = reader.onLengthAnnounced(BYTES, null);
        reader.onBytesArrived(BYTES);
        reader.onMessage(new byte[BYTES], 0, BYTES);
        return reader.permit();
    }

    /** What the threads of a write do with its permit, whether or not the call has ended. */
    private List<Runnable> stepsOfAWrite(Permit permit) {
        return List.of(
                permit::pin,
                permit::unpin,
                () -> {
                    var _ = permit.takeTurnOrWait(flow, Resource.WRITES, 1, /* isExempt= */ false);
                },
                permit::pin,
                () -> assertThat(permit.reserveOrWait(BYTES, () -> {})).isTrue(),
                () -> permit.beginProposal(BYTES, /* keepsTurn= */ true),
                permit::releaseRequest,
                permit::unpin,
                () -> assertThat(permit.tryReserve(2 * BYTES)).isTrue(),
                permit::endProposal,
                () -> permit.endTurn(/* isMeasured= */ true));
    }

    private void assertAllIsReleasedOnce() {
        for (Use use : Use.values()) {
            assertThat(memory.chargedBytes(use)).as(use.label()).isZero();
        }
        assertThat(memory.takenFromPoolsBytes()).isZero();
        assertThat(scheduler.load()).isZero();
        assertThat(openCalls).hasValue(0);
    }

    @Test
    void closingReleasesEverythingOnce() {
        Permit permit = open();
        AtomicInteger tasks = new AtomicInteger();
        permit.whenClosed(tasks::incrementAndGet);
        assertThat(permit.takeTurnOrWait(flow, Resource.READS, 1, /* isExempt= */ false)).isTrue();
        assertThat(permit.reserveOrWait(BYTES, () -> {})).isTrue();
        permit.close();
        assertAllIsReleasedOnce();
        permit.close();
        assertAllIsReleasedOnce();
        assertThat(tasks).hasValue(1);
    }

    @Test
    void pinKeepsOnlyTheRequestAndTheOpenCall() {
        Permit permit = open();
        assertThat(permit.reserveOrWait(BYTES, () -> {})).isTrue();
        permit.pin();
        permit.close();
        assertThat(memory.chargedBytes(Use.READS)).isZero();
        assertThat(memory.chargedBytes(Use.REQUESTS)).isEqualTo(BYTES);
        assertThat(openCalls).hasValue(1);
        permit.unpin();
        assertAllIsReleasedOnce();
    }

    @Test
    void proposalKeepsTheTurnAndPaysForTheCall() {
        Permit permit = open();
        assertThat(permit.takeTurnOrWait(flow, Resource.WRITES, 1, /* isExempt= */ false)).isTrue();
        permit.beginProposal(BYTES, /* keepsTurn= */ true);
        permit.close();
        assertThat(scheduler.load()).isOne();
        assertThat(memory.chargedBytes(Use.WRITES)).isGreaterThan(BYTES);
        assertThat(openCalls).hasValue(0);
    }

    @Test
    void writeMayBeCancelledBetweenAnyTwoOfItsSteps() {
        boolean isLast = false;
        for (int at = 0; !isLast; at++) {
            Permit permit = open();
            List<Runnable> steps = new ArrayList<>(stepsOfAWrite(permit));
            isLast = at == steps.size();
            steps.add(at, permit::close);
            steps.forEach(Runnable::run);
            assertAllIsReleasedOnce();
        }
    }

    @Test
    void cancellationMayRaceWithAWrite() throws Exception {
        try (ExecutorService loop = Executors.newSingleThreadExecutor()) {
            for (int race = 0; race < RACES; race++) {
                Permit permit = open();
                List<Runnable> steps = stepsOfAWrite(permit);
                int at = race % steps.size();
                steps.subList(0, at).forEach(Runnable::run);
                CountDownLatch running = new CountDownLatch(1);
                Future<?> closing =
                        loop.submit(() -> {
                            running.countDown();
                            permit.close();
                        });
                // A thread that sleeps here would always lose the race.
                for (int spins = 0; running.getCount() > 0 && spins < 10_000; spins++) {
                    Thread.onSpinWait();
                }
                steps.subList(at, steps.size()).forEach(Runnable::run);
                closing.get();
                assertAllIsReleasedOnce();
            }
        }
    }
}
