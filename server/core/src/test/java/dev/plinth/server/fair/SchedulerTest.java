package dev.plinth.server.fair;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.fair.Ticket.Entry;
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
    private final Party main = scheduler.open("main", () -> 0);
    private final Party hog = main.connection("hog", 1);
    private final Party other = main.connection("other", 1);

    private enum State {
        RUNS,
        WAITS,
        REFUSED,
        LATE,
        CLOSED
    }

    private static final class Work extends Ticket {
        final Party party;
        final Lane lane;
        final long size;
        State state;

        Work(Party party, Lane lane, long size, boolean isVital) {
            this.party = party;
            this.lane = lane;
            this.size = size;
            Entry entry = enter(party, lane, size, isVital);
            state =
                    switch (entry) {
                        case STARTED -> State.RUNS;
                        case WAITING -> State.WAITS;
                        case REFUSED -> State.REFUSED;
                    };
        }

        @Override
        protected void started() {
            assertThat(state).isEqualTo(State.WAITS);
            state = State.RUNS;
        }

        @Override
        protected void dropped(boolean isLate) {
            assertThat(state).isEqualTo(State.WAITS);
            state = isLate ? State.LATE : State.CLOSED;
        }
    }

    private static Work write(Party party, long size) {
        return new Work(party, Lane.WRITES, size, false);
    }

    /** Fills the window, and has another user suffer from that. */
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
        assertThat(scheduler.waiting()).containsEntry(List.of("main", "hog"), 62);
        first.leave(true);
        assertThat(scheduler.waiting()).containsEntry(List.of("main", "hog"), 61);
        now += 2 * SECOND;
        scheduler.secondPassed();
        // Only the two that count as lost have been replaced.
        assertThat(scheduler.waiting()).containsEntry(List.of("main", "hog"), 59);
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
        Party mixed = main.connection("hog", "mixed");
        Work large = write(mixed, running.size);
        Work small = write(mixed, 16_000);
        large.leave(false);
        assertThat(small.state).isEqualTo(State.WAITS);
        running.leave(true);
        assertThat(small.state).isEqualTo(State.RUNS);
    }

    @Test
    void connectionThatBeginsAMomentAfterItsEqualIsNoVictim() {
        Party twin = main.connection("hog", 2);
        now += 10 * SECOND;
        for (Party connection : List.of(hog, twin)) {
            for (int i = 0; i < 100; i++) {
                var _ = write(connection, Costs.CALL);
            }
        }
        assertThat(scheduler.isGuarding()).isFalse();
        var _ = write(main.connection("hog", 3), Costs.CALL);
        assertThat(scheduler.isGuarding()).isTrue();
    }

    @Test
    void samplesOfABusyConnectionAddUpToItsCost() {
        long[] due = new long[1000];
        for (int i = 0; i < due.length; i++) {
            now += 100_000;
            due[i] = hog.sample(Costs.CALL);
        }
        assertThat(LongStream.of(due).filter(cost -> cost > 0).count()).isLessThan(100);
        assertThat(LongStream.of(due).sum()).isBetween(980 * Costs.CALL, 1000 * Costs.CALL);
        now += SECOND;
        assertThat(hog.sample(Costs.CALL)).isEqualTo(Costs.CALL);
        flood();
        assertThat(hog.sample(Costs.CALL)).isEqualTo(Costs.CALL);
    }

    @Test
    void eachOfHundredsOfKeyspacesRunsABatchOfSmallWrites() {
        List<Party> tenants = new ArrayList<>();
        for (int i = 0; i < 500; i++) {
            tenants.add(scheduler.open("tenant" + i, () -> 0).connection("", 0));
            assertThat(write(tenants.getLast(), Costs.CALL).state).isEqualTo(State.RUNS);
        }
        for (int i = 1; i < 8; i++) {
            assertThat(write(tenants.getFirst(), Costs.CALL).state).isEqualTo(State.RUNS);
        }
        assertThat(write(tenants.getFirst(), Costs.CALL).state).isEqualTo(State.WAITS);
        assertThat(write(tenants.getLast(), 8 * Costs.CALL).state).isEqualTo(State.WAITS);
    }

    @Test
    void onlyAFewVitalCallsSkipTheQueue() {
        flood();
        assertThat(write(hog, 1).state).isEqualTo(State.WAITS);
        for (int i = 0; i < Scheduler.SKIPPERS_MAX; i++) {
            assertThat(new Work(hog, Lane.WRITES, 1, true).state).isEqualTo(State.RUNS);
        }
        assertThat(new Work(hog, Lane.WRITES, 1, true).state).isEqualTo(State.WAITS);
    }

    @Test
    void fullQueueRefusesOnlyTheHog() {
        flood();
        for (int i = 0; i < Scheduler.WAITING_MAX; i++) {
            var _ = write(hog, 1);
        }
        assertThat(write(hog, 1).state).isEqualTo(State.REFUSED);
        assertThat(write(other, HUGE).state).isEqualTo(State.WAITS);
        assertThat(scheduler.waiting())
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
    void closingAKeyspaceDropsItsTickets() {
        flood();
        Work waiting = write(hog, 1);
        scheduler.close(main);
        assertThat(waiting.state).isEqualTo(State.CLOSED);
        assertThat(write(other, 1).state).isEqualTo(State.REFUSED);
    }

    @Test
    void clientThatOnlyGetsSingleKeysIsProtectedToo() {
        var _ = write(hog, HUGE);
        assertThat(other.toll(Costs.SHORT_CALL)).isZero();
        assertThat(scheduler.isGuarding()).isTrue();
    }

    @Test
    void keyspaceWhoseClientsUseOtherMembersIsProtectedToo() {
        long[] written = {0};
        Party tenant = scheduler.open("tenant", () -> written[0]).connection("", 1);
        written[0] += Costs.CALL;
        scheduler.secondPassed();
        write(tenant, 1).leave(true);
        assertThat(scheduler.isGuarding()).isFalse();
        write(hog, 1).leave(true);
        assertThat(scheduler.isGuarding()).isTrue();
        now += 2 * SECOND;
        scheduler.secondPassed();
        write(hog, 1).leave(true);
        assertThat(scheduler.isGuarding()).isFalse();
    }

    @Test
    void idleUsersAreForgotten() {
        var _ = write(hog, 1);
        now += 61 * SECOND;
        scheduler.secondPassed();
        assertThat(other.isCurrentIn(main)).isFalse();
        assertThat(hog.isCurrentIn(main)).isTrue();
        assertThat(other.renewed()).isSameAs(main.connection("other", 1)).isNotSameAs(other);
    }

    /** Calls come, finish, are cancelled and time out, and keyspaces are replaced. */
    @ParameterizedTest
    @ValueSource(longs = {1, 2, 3, 4})
    void noTicketIsLostOrLeftWaitingForNothing(long seed) {
        Random random = new Random(seed);
        Party[] keyspaces = {main, scheduler.open("1", () -> 0), scheduler.open("2", () -> 0)};
        List<Work> open = new ArrayList<>();
        int waits = 0;
        for (int step = 0; step < 3000; step++) {
            now += random.nextLong(SECOND / 100);
            int choice = random.nextInt(200);
            int which = random.nextInt(keyspaces.length);
            if (choice == 0) {
                scheduler.close(keyspaces[which]);
                keyspaces[which] = scheduler.open(Integer.toString(which), () -> 0);
            } else if (choice < 3) {
                scheduler.secondPassed();
            } else if (choice > 180 && !alarms.isEmpty()) {
                alarms.removeFirst().run();
            } else if (open.size() < 10 || (choice < 110 && open.size() < 60)) {
                Party party =
                        keyspaces[which].connection("u" + random.nextInt(3), random.nextInt(3));
                Lane lane = random.nextBoolean() ? Lane.WRITES : Lane.READS;
                open.add(new Work(party, lane, 1L << random.nextInt(10, 28), choice < 10));
                waits += open.getLast().state == State.WAITS ? 1 : 0;
            } else {
                open.remove(random.nextInt(open.size())).leave(random.nextBoolean());
            }
            open.removeIf(work -> work.state != State.RUNS && work.state != State.WAITS);
            open.removeIf(this::countsAsLost);
            assertThat(scheduler.load())
                    .isEqualTo(
                            open.stream()
                                    .filter(work -> !work.party.above(Party.KEYSPACE).isGone())
                                    .mapToLong(work -> work.size)
                                    .sum());
            assertThat(open).allMatch(work -> work.state == State.RUNS || willBeWoken(work, open));
        }
        assertThat(waits).isGreaterThan(100);
        open.forEach(work -> work.leave(false));
        assertThat(scheduler.load()).isZero();
        assertThat(scheduler.waiting()).isEmpty();
    }

    private boolean countsAsLost(Work work) {
        return work.account == null
                && work.lane == Lane.WRITES
                && now - work.sinceNanos >= SECOND / 2;
    }

    private boolean willBeWoken(Work waiting, List<Work> all) {
        Party keyspace = waiting.party.above(Party.KEYSPACE);
        if (keyspace.account(waiting.lane).isPausing) {
            return !alarms.isEmpty();
        }
        return all.stream()
                .anyMatch(work ->
                        work.state == State.RUNS
                                && work.lane == waiting.lane
                                && work.party.above(Party.KEYSPACE).equals(keyspace));
    }
}
