package dev.plinth.lab.load;

import dev.plinth.client.Bytes;
import dev.plinth.client.EtcdException;
import dev.plinth.client.PlinthClient;
import dev.plinth.client.Range;
import dev.plinth.client.WatchCursor;
import dev.plinth.client.WatchSignal;
import dev.plinth.client.WatchSpec;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;

/**
 * Times single calls of a cluster whose members are far apart, for {@code bench round-trips}.
 * Random pauses keep the calls from falling into step with the members' messages. All times are in
 * round trips between members. A failed call throws an {@link EtcdException}.
 */
public final class SingleCallTimer {
    private static final Bytes KEY = Bytes.of("round-trips");
    private static final Bytes VALUE = Bytes.of("v".repeat(1000));
    private static final int OTHER_READERS = 4;
    private static final int WARM_UP_CLIENTS = 32;
    private static final int WARM_UP_CALLS = 4;
    private static final Duration EVENT_TIMEOUT = Duration.ofSeconds(30);

    private final PlinthClient leader;
    private final long roundTripNanos;
    private final int callsPerMeasurement;

    /**
     * Makes no call yet.
     *
     * @param leader a client that is connected only to the leader
     * @param roundTrip the time of a round trip between two members
     * @param callsPerMeasurement how many calls each measurement times; {@link #timeBusyGets} times
     *     twice as many
     */
    public SingleCallTimer(PlinthClient leader, Duration roundTrip, int callsPerMeasurement) {
        this.leader = leader;
        this.roundTripNanos = roundTrip.toNanos();
        this.callsPerMeasurement = callsPerMeasurement;
    }

    private static long put(PlinthClient client) {
        return client.kv().put(KEY, VALUE).header().revision();
    }

    private static void get(PlinthClient client) {
        var _ = client.kv().range(Range.key(KEY));
    }

    /** Opens the connection, and lets the member load its code. */
    public static void warmUp(PlinthClient client) throws IOException, InterruptedException {
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            Runnable calls =
                    () -> {
                        for (int i = 0; i < WARM_UP_CALLS; i++) {
                            var _ = put(client);
                            get(client);
                        }
                    };
            await(
                    IntStream.range(0, WARM_UP_CLIENTS)
                            .<Future<?>>mapToObj(_ -> threads.submit(calls))
                            .toList());
        }
    }

    /** Times puts in a quiet cluster. */
    public List<Double> timePuts(PlinthClient client) throws InterruptedException {
        return time(
                callsPerMeasurement,
                /* quietTrips= */ 1,
                /* randomTrips= */ 0.5,
                () -> put(client));
    }

    /** Times linearizable gets in a quiet cluster. */
    public List<Double> timeGets(PlinthClient client) throws InterruptedException {
        return time(
                callsPerMeasurement,
                /* quietTrips= */ 0,
                /* randomTrips= */ 0.5,
                () -> get(client));
    }

    /** Times gets while four more clients read at the same member, and one writes at the leader. */
    public List<Double> timeBusyGets(PlinthClient client) throws IOException, InterruptedException {
        AtomicBoolean isDone = new AtomicBoolean();
        List<Future<?>> others = new ArrayList<>();
        List<Double> times;
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            for (int i = 0; i <= OTHER_READERS; i++) {
                Runnable call = i == 0 ? () -> put(leader) : () -> get(client);
                others.add(
                        threads.submit(() -> {
                            while (!isDone.get()) {
                                call.run();
                                pause(/* trips= */ 0, /* randomTrips= */ 0.25);
                            }
                            return null;
                        }));
            }
            try {
                // A read may have to wait while the leader confirms an earlier read index, which
                // takes up to two round trips. The random pause lets the reads begin at any point
                // of that time.
                times =
                        time(
                                2 * callsPerMeasurement,
                                /* quietTrips= */ 0,
                                /* randomTrips= */ 2,
                                () -> get(client));
            } finally {
                isDone.set(true);
            }
        }
        await(others);
        return times;
    }

    /**
     * Returns the times from the start of a put at the leader to its watch event at this client.
     */
    public List<Double> timeEvents(PlinthClient client) throws IOException, InterruptedException {
        List<Double> times = new ArrayList<>();
        try (WatchCursor watch = client.watches().open(WatchSpec.key(KEY).from(put(leader)));
                ExecutorService thread = Executors.newVirtualThreadPerTaskExecutor()) {
            // Skip the event of the put at whose revision the watch starts.
            awaitEvent(watch);
            for (int i = 0; i < callsPerMeasurement; i++) {
                pause(/* trips= */ 1, /* randomTrips= */ 0.5);
                long start = System.nanoTime();
                Future<?> put = thread.submit(() -> put(leader));
                awaitEvent(watch);
                times.add(tripsSince(start));
                await(List.of(put));
            }
        }
        return times;
    }

    private static void awaitEvent(WatchCursor watch) throws IOException {
        WatchSignal signal;
        do {
            signal =
                    watch.next(EVENT_TIMEOUT)
                            .orElseThrow(() -> new IOException("a put caused no event"));
        } while (!(signal instanceof WatchSignal.Batch));
    }

    /**
     * Times some calls, with a pause before each.
     *
     * @param quietTrips how long the cluster needs to finish with the previous call
     * @param randomTrips the longest random addition to that pause
     */
    private List<Double> time(int calls, double quietTrips, double randomTrips, Runnable call)
            throws InterruptedException {
        List<Double> times = new ArrayList<>();
        for (int i = 0; i < calls; i++) {
            pause(quietTrips, randomTrips);
            long start = System.nanoTime();
            call.run();
            times.add(tripsSince(start));
        }
        return times;
    }

    private double tripsSince(long startNanos) {
        return (double) (System.nanoTime() - startNanos) / roundTripNanos;
    }

    private void pause(double trips, double randomTrips) throws InterruptedException {
        double all = trips + randomTrips * ThreadLocalRandom.current().nextDouble();
        TimeUnit.NANOSECONDS.sleep(Math.round(all * roundTripNanos));
    }

    private static void await(List<Future<?>> calls) throws IOException, InterruptedException {
        try {
            for (Future<?> call : calls) {
                call.get();
            }
        } catch (ExecutionException e) {
            throw new IOException("a call failed: " + e.getCause(), e);
        }
    }
}
