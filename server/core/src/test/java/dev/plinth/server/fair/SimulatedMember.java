package dev.plinth.server.fair;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;
import java.util.Random;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * A scheduler in front of a log that works off its writes in order. Each write then takes a further
 * time, which stands for the disk's sync and the distance to other members.
 */
final class SimulatedMember {
    static final long MILLI = 1_000_000;
    static final long SECOND = 1000 * MILLI;

    private record Event(long nanos, long number, Runnable action) {}

    private final PriorityQueue<Event> events =
            new PriorityQueue<>(
                    Comparator.comparingLong(Event::nanos).thenComparingLong(Event::number));
    private final Random random;
    private long now;
    private long numbers;
    private long freeNanos;
    private long allCost;

    final Scheduler scheduler;
    long nanosPerCost = 5;
    double machineLoad = 1;

    /** Whether writes that start at the same moment share a sync, and end together. */
    boolean syncsGroups;

    LongSupplier distanceNanos = () -> MILLI / 2;

    SimulatedMember(long seed) {
        random = new Random(seed);
        now = random.nextLong() / 2;
        freeNanos = now;
        scheduler = newScheduler();
    }

    private Scheduler newScheduler() {
        return new Scheduler(
                () -> now,
                (nanos, task) -> at(now + nanos, task),
                () -> machineLoad,
                2,
                7 * SECOND);
    }

    Random random() {
        return random;
    }

    /** One more member that writes to the same log. Returns its only keyspace. */
    Flow otherMember(long[] ownCost) {
        return newScheduler().openKeyspace("main", () -> allCost - ownCost[0]);
    }

    private void at(long nanos, Runnable action) {
        events.add(new Event(nanos, numbers++, action));
    }

    void run(long nanos) {
        long end = now + nanos;
        for (long tick = now + SECOND; tick <= end; tick += SECOND) {
            at(tick, scheduler::secondPassed);
        }
        while (!events.isEmpty() && events.element().nanos() <= end) {
            Event next = events.remove();
            now = next.nanos();
            next.action().run();
        }
        now = end;
    }

    /** Callers that each make their next call a pause after the previous one. */
    final class Load {
        final List<Long> latencies = new ArrayList<>();
        long[] memberCost = {0};
        long doneCost;
        int held;
        boolean isStuck;
        boolean hasEnded;
        boolean isRefused;
        private final long cost;
        private final long pauseNanos;

        Load(long cost, long pauseNanos) {
            this.cost = cost;
            this.pauseNanos = pauseNanos;
        }

        Load on(Flow connection, int callers) {
            return onEach(() -> connection, callers);
        }

        /** Asks for a connection before each call. */
        Load onEach(Supplier<Flow> connections, int callers) {
            for (int i = 0; i < callers; i++) {
                at(now + random.nextLong(MILLI), new Caller(connections)::call);
            }
            return this;
        }

        void reset() {
            latencies.clear();
            doneCost = 0;
            held = 0;
        }

        long p99() {
            return latencies.stream().sorted().toList().get(latencies.size() * 99 / 100);
        }

        /** Its part of what the log can do in that time. */
        double use(long nanos) {
            return (double) doneCost * nanosPerCost / nanos;
        }

        private final class Caller extends Job {
            private final Supplier<Flow> connections;
            private long calledNanos;

            Caller(Supplier<Flow> connections) {
                this.connections = connections;
            }

            void call() {
                if (hasEnded) {
                    return;
                }
                calledNanos = now;
                Flow connection = connections.get();
                long due = connection.sampleWrite(Load.this.cost);
                if (due == 0
                        || requestTurn(connection, Resource.WRITES, due, false)
                                == Outcome.STARTED) {
                    started();
                } else {
                    held++;
                }
            }

            @Override
            protected void started() {
                if (!isStuck) {
                    freeNanos = Math.max(freeNanos, now) + Load.this.cost * nanosPerCost;
                    if (syncsGroups) {
                        at(now, this::sync);
                    } else {
                        sync();
                    }
                }
            }

            private void sync() {
                at(freeNanos + distanceNanos.getAsLong(), this::done);
            }

            private void done() {
                latencies.add(now - calledNanos);
                doneCost += Load.this.cost;
                allCost += Load.this.cost;
                memberCost[0] += Load.this.cost;
                endTurn(!isRefused);
                at(now + pauseNanos + random.nextLong(pauseNanos / 10 + 50_000), this::call);
            }

            @Override
            protected void dropped(boolean isTimeout) {
                at(now + MILLI, this::call);
            }
        }
    }
}
