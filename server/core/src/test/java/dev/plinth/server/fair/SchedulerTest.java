package dev.plinth.server.fair;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.fair.Job.Outcome;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class SchedulerTest {
    private static final long SECOND = 1_000_000_000;
    private static final long HUGE = 1 << 20;

    private long now;
    private final List<Runnable> alarms = new ArrayList<>();
    private final Scheduler scheduler =
            new Scheduler(() -> now, (_, task) -> alarms.add(task), () -> 1, 2, 7 * SECOND);
    private final Flow main = scheduler.openKeyspace("main", () -> 0);
    private final Flow hog = main.connection("hog", 1);
    private final Flow other = main.connection("other", 1);

    private enum State {
        RUNS,
        WAITS,
        REFUSED,
        LATE,
        CLOSED
    }

    private static final class Work extends Job {
        final Flow flow;
        final Resource resource;
        final long size;
        State state;

        Work(Flow flow, Resource resource, long size, boolean isExempt) {
            this.flow = flow;
            this.resource = resource;
            this.size = size;
            Outcome entry = requestTurn(flow, resource, size, isExempt);
            state =
                    switch (entry) {
                        case STARTED -> State.RUNS;
                        case QUEUED -> State.WAITS;
                        case REFUSED -> State.REFUSED;
                    };
        }

        @Override
        protected void started() {
            assertThat(state).isEqualTo(State.WAITS);
            state = State.RUNS;
        }

        @Override
        protected void dropped(boolean isTimeout) {
            assertThat(state).isEqualTo(State.WAITS);
            state = isTimeout ? State.LATE : State.CLOSED;
        }
    }

    private static Work write(Flow flow, long size) {
        return new Work(flow, Resource.WRITES, size, false);
    }

    /** Fills the limit, and has another user suffer from that. */
    private void flood() {
        for (int i = 0; i < 1600; i++) {
            assertThat(write(hog, HUGE / 16).state).isEqualTo(State.RUNS);
        }
        assertThat(write(other, 1).state).isEqualTo(State.RUNS);
    }

    @Test
    void largeWritesDoNotPileUpAheadOfANewcomer() {
        Work first = write(hog, HUGE / 2);
        for (int i = 1; i < 64; i++) {
            var _ = write(hog, first.size);
        }
        assertThat(scheduler.waitingCounts()).containsEntry(List.of("main", "hog"), 62);
        first.endTurn(true);
        assertThat(scheduler.waitingCounts()).containsEntry(List.of("main", "hog"), 61);
        now += 2 * SECOND;
        scheduler.secondPassed();
        // Only the two that count as lost have been replaced.
        assertThat(scheduler.waitingCounts()).containsEntry(List.of("main", "hog"), 59);
        assertThat(write(other, 1).state).isEqualTo(State.RUNS);
    }

    /** Returns the first one, which runs. */
    private Work largeWritesOfManyConnections() {
        Work first = write(hog, HUGE / 2);
        for (int i = 2; i < 64; i++) {
            var _ = write(main.connection("hog", i), first.size);
        }
        return first;
    }

    @Test
    void aFewSmallWritesDoNotWaitUntilALargeOneEnds() {
        var _ = largeWritesOfManyConnections();
        assertThat(write(main.connection("hog", "a"), 16_000).state).isEqualTo(State.RUNS);
        assertThat(write(main.connection("hog", "b"), 16_000).state).isEqualTo(State.RUNS);
        assertThat(write(main.connection("hog", "c"), 16_000).state).isEqualTo(State.WAITS);
    }

    @Test
    void mediumWriteStartsOnlyBesideMuchLargerOnes() {
        var _ = largeWritesOfManyConnections();
        assertThat(write(main.connection("hog", "a"), 200_000).state).isEqualTo(State.WAITS);
        assertThat(write(main.connection("hog", "b"), 40_000).state).isEqualTo(State.RUNS);
    }

    @Test
    void smallWriteOvertakesOnceTheLargeOneBeforeItIsCancelled() {
        Work running = largeWritesOfManyConnections();
        Flow mixed = main.connection("hog", "mixed");
        Work large = write(mixed, running.size);
        Work small = write(mixed, 16_000);
        large.endTurn(false);
        assertThat(small.state).isEqualTo(State.WAITS);
        running.endTurn(true);
        assertThat(small.state).isEqualTo(State.RUNS);
    }

    @Test
    void connectionThatBeginsAMomentAfterItsEqualIsNoVictim() {
        Flow twin = main.connection("hog", 2);
        now += 10 * SECOND;
        for (Flow connection : List.of(hog, twin)) {
            for (int i = 0; i < 100; i++) {
                var _ = write(connection, Costs.CALL);
            }
        }
        assertThat(scheduler.isContended()).isFalse();
        var _ = write(main.connection("hog", 3), Costs.CALL);
        assertThat(scheduler.isContended()).isTrue();
    }

    @Test
    void samplesOfABusyConnectionAddUpToItsCost() {
        long[] due = new long[1000];
        for (int i = 0; i < due.length; i++) {
            now += 100_000;
            due[i] = hog.sampleWrite(Costs.CALL);
        }
        assertThat(LongStream.of(due).filter(cost -> cost > 0).count()).isLessThan(100);
        assertThat(LongStream.of(due).sum()).isBetween(980 * Costs.CALL, 1000 * Costs.CALL);
        now += SECOND;
        assertThat(hog.sampleWrite(Costs.CALL)).isEqualTo(Costs.CALL);
        flood();
        assertThat(hog.sampleWrite(Costs.CALL)).isEqualTo(Costs.CALL);
    }

    @Test
    void eachOfHundredsOfKeyspacesRunsABatchOfSmallWrites() {
        List<Flow> tenants = new ArrayList<>();
        for (int i = 0; i < 500; i++) {
            tenants.add(scheduler.openKeyspace("tenant" + i, () -> 0).connection("", 0));
            assertThat(write(tenants.getLast(), Costs.CALL).state).isEqualTo(State.RUNS);
        }
        for (int i = 1; i < 8; i++) {
            assertThat(write(tenants.getFirst(), Costs.CALL).state).isEqualTo(State.RUNS);
        }
        assertThat(write(tenants.getFirst(), Costs.CALL).state).isEqualTo(State.WAITS);
        assertThat(write(tenants.getLast(), 8 * Costs.CALL).state).isEqualTo(State.WAITS);
    }

    @Test
    void onlyAFewExemptCallsSkipTheQueue() {
        flood();
        assertThat(write(hog, 1).state).isEqualTo(State.WAITS);
        for (int i = 0; i < Scheduler.EXEMPT_RUNNING_MAX; i++) {
            assertThat(new Work(hog, Resource.WRITES, 1, true).state).isEqualTo(State.RUNS);
        }
        assertThat(new Work(hog, Resource.WRITES, 1, true).state).isEqualTo(State.WAITS);
    }

    @Test
    void fullQueueRefusesOnlyTheHog() {
        flood();
        for (int i = 0; i < Scheduler.WAITING_MAX; i++) {
            var _ = write(hog, 1);
        }
        assertThat(write(hog, 1).state).isEqualTo(State.REFUSED);
        assertThat(write(other, HUGE).state).isEqualTo(State.WAITS);
        assertThat(scheduler.waitingCounts())
                .containsEntry(List.of("main", "hog"), Scheduler.WAITING_MAX)
                .containsEntry(List.of("main", "other"), 1);
    }

    @Test
    void writesGiveUpAfterTheirTime() {
        flood();
        Work waiting = write(hog, 1);
        now += 7 * SECOND;
        scheduler.secondPassed();
        assertThat(waiting.state).isEqualTo(State.LATE);
    }

    @Test
    void everythingStartsOnceNobodySuffers() {
        flood();
        Work waiting = write(hog, 1);
        now += 2 * SECOND;
        scheduler.secondPassed();
        assertThat(waiting.state).isEqualTo(State.RUNS);
    }

    @Test
    void closingAKeyspaceDropsItsJobs() {
        flood();
        Work waiting = write(hog, 1);
        scheduler.closeKeyspace(main);
        assertThat(waiting.state).isEqualTo(State.CLOSED);
        assertThat(write(other, 1).state).isEqualTo(State.REFUSED);
    }

    @Test
    void clientThatOnlyGetsSingleKeysIsProtectedToo() {
        var _ = write(hog, HUGE);
        assertThat(other.addShortCall(Costs.SHORT_CALL)).isZero();
        assertThat(scheduler.isContended()).isTrue();
    }

    @Test
    void keyspaceWhoseClientsUseOtherMembersIsProtectedToo() {
        long[] written = {0};
        Flow tenant = scheduler.openKeyspace("tenant", () -> written[0]).connection("", 1);
        written[0] += Costs.CALL;
        scheduler.secondPassed();
        write(tenant, 1).endTurn(true);
        assertThat(scheduler.isContended()).isFalse();
        write(hog, 1).endTurn(true);
        assertThat(scheduler.isContended()).isTrue();
        now += 2 * SECOND;
        scheduler.secondPassed();
        write(hog, 1).endTurn(true);
        assertThat(scheduler.isContended()).isFalse();
    }

    @Test
    void idleUsersAreForgotten() {
        var _ = write(hog, 1);
        now += 61 * SECOND;
        scheduler.secondPassed();
        assertThat(other.isCurrentIn(main)).isFalse();
        assertThat(hog.isCurrentIn(main)).isTrue();
        assertThat(other.recreateIfRemoved())
                .isSameAs(main.connection("other", 1))
                .isNotSameAs(other);
    }

    /** Calls come, finish, are cancelled and time out, and keyspaces are replaced. */
    @ParameterizedTest
    @ValueSource(longs = {1, 2, 3, 4})
    void noJobIsLostOrLeftWaitingForNothing(long seed) {
        Random random = new Random(seed);
        Flow[] keyspaces = {
            main, scheduler.openKeyspace("1", () -> 0), scheduler.openKeyspace("2", () -> 0)
        };
        List<Work> open = new ArrayList<>();
        int waits = 0;
        for (int step = 0; step < 3000; step++) {
            now += random.nextLong(SECOND / 100);
            int choice = random.nextInt(200);
            int which = random.nextInt(keyspaces.length);
            if (choice == 0) {
                scheduler.closeKeyspace(keyspaces[which]);
                keyspaces[which] = scheduler.openKeyspace(Integer.toString(which), () -> 0);
            } else if (choice < 3) {
                scheduler.secondPassed();
            } else if (choice > 180 && !alarms.isEmpty()) {
                alarms.removeFirst().run();
            } else if (open.size() < 10 || (choice < 110 && open.size() < 60)) {
                Flow flow = keyspaces[which].connection("u" + random.nextInt(3), random.nextInt(3));
                Resource resource = random.nextBoolean() ? Resource.WRITES : Resource.READS;
                open.add(new Work(flow, resource, 1L << random.nextInt(10, 28), choice < 10));
                waits += open.getLast().state == State.WAITS ? 1 : 0;
            } else {
                open.remove(random.nextInt(open.size())).endTurn(random.nextBoolean());
            }
            open.removeIf(work -> work.state != State.RUNS && work.state != State.WAITS);
            open.removeIf(this::countsAsLost);
            assertThat(scheduler.load())
                    .isEqualTo(
                            open.stream()
                                    .filter(work ->
                                            !work.flow.ancestorAt(Flow.KEYSPACE).isRemoved())
                                    .mapToLong(work -> work.size)
                                    .sum());
            assertThat(open).allMatch(work -> work.state == State.RUNS || willBeWoken(work, open));
        }
        assertThat(waits).isGreaterThan(100);
        open.forEach(work -> work.endTurn(false));
        assertThat(scheduler.load()).isZero();
        assertThat(scheduler.waitingCounts()).isEmpty();
    }

    private boolean countsAsLost(Work work) {
        return work.flowState == null
                && work.resource == Resource.WRITES
                && now - work.sinceNanos >= SECOND / 2;
    }

    private boolean willBeWoken(Work waiting, List<Work> all) {
        Flow keyspace = waiting.flow.ancestorAt(Flow.KEYSPACE);
        if (keyspace.state(waiting.resource).isPaused) {
            return !alarms.isEmpty();
        }
        return all.stream()
                .anyMatch(work ->
                        work.state == State.RUNS
                                && work.resource == waiting.resource
                                && work.flow.ancestorAt(Flow.KEYSPACE).equals(keyspace));
    }
}
