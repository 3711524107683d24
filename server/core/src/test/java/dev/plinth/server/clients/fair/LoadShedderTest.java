package dev.plinth.server.clients.fair;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.observability.Metrics;
import dev.plinth.server.testing.CapturedLog;
import dev.plinth.server.testing.TestClock;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Runs the shedder in front of a model of a store, which applies writes in their order at a fixed
 * rate, also those whose caller has gone. Times are in milliseconds.
 */
final class LoadShedderTest {
    private static final int CAPACITY_PER_MILLI = 2;
    private static final int SECOND = 1000;
    private static final int MEMBER_TIMEOUT = 7 * SECOND;

    private final CapturedLog log = new CapturedLog();
    private final Queue<Write> queue = new ArrayDeque<>();
    private final List<Connection> connections = new ArrayList<>();
    private long now;
    private long appliedIndex;
    private long leaderLossNanos = Long.MIN_VALUE;
    private boolean isApplying = true;

    private final LoadShedder shedder =
            new LoadShedder(
                    TestClock.ofNanos(() -> MILLISECONDS.toNanos(now)),
                    () -> appliedIndex,
                    () -> leaderLossNanos,
                    MILLISECONDS.toNanos(MEMBER_TIMEOUT),
                    new Metrics(),
                    log.log());

    private record Write(Connection connection, long start) {}

    private final class Connection {
        final int timeout;
        final Queue<Write> waiting = new ArrayDeque<>();
        int perMilli;

        /** The clients of a closed loop, each of which writes again when its write has ended. */
        int clients;

        int served;
        int late;
        int refused;

        Connection(int timeout) {
            this.timeout = timeout;
            connections.add(this);
        }

        void send(int writes) {
            for (int i = 0; i < writes; i++) {
                if (shedder.isArmed()
                        && !shedder.admits(MILLISECONDS.toNanos(timeout), waiting.size())) {
                    shedder.recordRefusal();
                    refused++;
                } else {
                    Write write = new Write(this, now);
                    shedder.enter();
                    waiting.add(write);
                    queue.add(write);
                }
            }
        }

        void step() {
            int limit = Math.min(timeout, MEMBER_TIMEOUT);
            while (!waiting.isEmpty() && now - waiting.element().start() >= limit) {
                waiting.remove();
                shedder.withdraw();
                shedder.recordUnserved(MILLISECONDS.toNanos(limit));
                late++;
            }
            send(perMilli + Math.max(0, clients - waiting.size()));
        }

        void apply(Write write) {
            if (write.equals(waiting.peek())) {
                waiting.remove();
                shedder.leaveServed();
                served++;
            } else {
                shedder.recordAppliedWithoutCaller();
            }
        }
    }

    private void run(int millis) {
        for (long end = now + millis; now < end; now++) {
            connections.forEach(Connection::step);
            for (int i = 0; isApplying && i < CAPACITY_PER_MILLI && !queue.isEmpty(); i++) {
                Write write = queue.remove();
                appliedIndex++;
                write.connection().apply(write);
            }
        }
    }

    private void standStill(int millis) {
        isApplying = false;
        run(millis);
        isApplying = true;
    }

    private Connection offer(int perMilli, int timeout) {
        Connection connection = new Connection(timeout);
        connection.perMilli = perMilli;
        return connection;
    }

    @ParameterizedTest
    @ValueSource(ints = {SECOND, 5 * SECOND, 60 * SECOND})
    void twiceTheCapacityIsServedAtTheCapacity(int timeout) {
        Connection flood = offer(2 * CAPACITY_PER_MILLI, timeout);
        run(40 * SECOND);
        flood.served = 0;
        run(60 * SECOND);
        assertThat(flood.served).isGreaterThan(CAPACITY_PER_MILLI * 54 * SECOND);
    }

    @Test
    void shortOverloadIsMostlyServedAndThenForgotten() {
        Connection flood = offer(2 * CAPACITY_PER_MILLI, SECOND);
        run(20 * SECOND);
        assertThat(flood.served).isGreaterThan(CAPACITY_PER_MILLI * 13 * SECOND);
        flood.perMilli = 1;
        run(2 * SECOND);
        assertThat(queue).isEmpty();
        run(5 * SECOND);
        assertThat(shedder.isArmed()).isFalse();
        assertThat(shedder.waiting()).isZero();
    }

    /**
     * The first write is late after two seconds, and each further second makes the queue longer.
     */
    @Test
    void growingQueueIsNoticedWithinTwoSecondsOfTheFirstLateWrite() {
        Connection flood = offer(2 * CAPACITY_PER_MILLI, SECOND);
        run(3700);
        assertThat(flood.refused).isPositive();
    }

    @Test
    void writesThatAreAppliedTooLateStillShowTheStoresSpeed() {
        var _ = offer(2 * CAPACITY_PER_MILLI, SECOND);
        while (!shedder.isArmed()) {
            run(1);
        }
        run(SECOND);
        assertThat(shedder.waiting()).isGreaterThan(CAPACITY_PER_MILLI * SECOND / 5);
    }

    @Test
    void refusalsAreLoggedOnceInTenSeconds() {
        var _ = offer(2 * CAPACITY_PER_MILLI, SECOND);
        run(30 * SECOND);
        assertThat(log.text().lines().filter(line -> line.contains("overload"))).hasSize(3);
    }

    @Test
    void lightConnectionIsServedInAnOverload() {
        Connection flood = offer(2 * CAPACITY_PER_MILLI, SECOND);
        Connection light = new Connection(SECOND);
        light.clients = LoadShedder.CONNECTION_WAITING_MIN;
        run(20 * SECOND);
        assertThat(flood.refused).isPositive();
        assertThat(light.refused).isZero();
        assertThat(light.served).isGreaterThan(light.late);
    }

    @Test
    void burstIsNotRefusedEvenIfSomeOfItIsLate() {
        Connection steady = offer(1, SECOND);
        for (int i = 0; i < 5; i++) {
            steady.send(CAPACITY_PER_MILLI * 1500);
            run(5 * SECOND);
        }
        assertThat(steady.late).isGreaterThan(1000);
        assertThat(steady.refused).isZero();
    }

    /**
     * Without a leader, writes stay out of the log, and those whose caller has gone are dropped.
     */
    @ParameterizedTest
    @ValueSource(ints = {2 * SECOND, 20 * SECOND})
    void electionRefusesNothing(int millis) {
        Connection steady = offer(1, SECOND);
        run(SECOND);
        standStill(millis);
        queue.removeIf(write -> now - write.start() > SECOND);
        run(10 * SECOND);
        assertThat(steady.late).isPositive();
        assertThat(steady.refused).isZero();
    }

    @Test
    void leaderThatWasPausedAndReplacedRefusesNothing() {
        Connection steady = offer(1, SECOND);
        run(SECOND);
        now += 5 * SECOND;
        leaderLossNanos = MILLISECONDS.toNanos(now);
        // These writes have waited in the socket.
        steady.send(5 * SECOND);
        run(20 * SECOND);
        assertThat(steady.late).isPositive();
        assertThat(steady.refused).isZero();
    }

    @Test
    void overloadAfterAnElectionIsStillNoticed() {
        Connection flood = offer(2 * CAPACITY_PER_MILLI, SECOND);
        leaderLossNanos = MILLISECONDS.toNanos(now);
        run(11 * SECOND);
        assertThat(flood.refused).isPositive();
    }

    /** The writes of a stall are in the log, so later ones are late until all are applied. */
    @ParameterizedTest
    @ValueSource(ints = {2 * SECOND, 5 * SECOND, 10 * SECOND})
    void stallOfTheDiskRefusesNothing(int millis) {
        Connection steady = offer(1, SECOND);
        run(SECOND);
        standStill(millis);
        run(30 * SECOND);
        assertThat(steady.late).isPositive();
        assertThat(steady.refused).isZero();
    }

    @Test
    void overloadAfterAStallIsStillNoticed() {
        Connection flood = offer(2 * CAPACITY_PER_MILLI, SECOND);
        standStill(3 * SECOND);
        run(10 * SECOND);
        assertThat(flood.refused).isPositive();
    }

    @Test
    void closedLoopWithPausesIsNotRefused() {
        Connection loop = new Connection(SECOND);
        loop.clients = 900;
        for (int i = 0; i < 10; i++) {
            run(2 * SECOND);
            standStill(700);
        }
        assertThat(loop.late).isPositive();
        assertThat(loop.refused).isZero();
    }

    @Test
    void closedLoopIsAdmittedInFullAgainAfterAnOverload() {
        Connection flood = offer(2 * CAPACITY_PER_MILLI, SECOND);
        run(10 * SECOND);
        flood.perMilli = 0;
        flood.clients = 900;
        run(30 * SECOND);
        assertThat(shedder.isArmed()).isFalse();
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 100, 300})
    void impatientClientBesideAClosedLoopArmsNothing(int timeout) {
        Connection loop = new Connection(SECOND);
        loop.clients = 900;
        Connection impatient = new Connection(timeout);
        impatient.clients = Math.max(1, timeout / 3);
        run(20 * SECOND);
        assertThat(impatient.late).isGreaterThan(1000);
        assertThat(loop.refused + impatient.refused).isZero();
    }
}
