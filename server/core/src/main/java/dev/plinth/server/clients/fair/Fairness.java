package dev.plinth.server.clients.fair;

import dev.plinth.server.clients.call.Measurements;
import dev.plinth.server.clients.call.MemberState;
import dev.plinth.server.fair.Costs;
import dev.plinth.server.fair.RateLimit;
import dev.plinth.server.fair.RateLimiter;
import dev.plinth.server.fair.Scheduler;
import dev.plinth.server.observability.Counter;
import dev.plinth.server.observability.Labeled;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.observability.SafeText;
import dev.plinth.server.state.apply.RemoteWriteCounter;
import dev.plinth.walio.io.Clock;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.DoubleSupplier;

/**
 * Owns the one {@link Scheduler} of a process, with the rate limits and their metrics. Each store
 * gets its {@link CallScheduler} from {@link #open}. Any thread.
 */
public final class Fairness {
    /** The name of the main store, as opposed to a keyspace. */
    public static final String MAIN = "main";

    /** The most users that get a series of their own in the metric of waiting calls. */
    static final int NAMED_USERS_MAX = 10;

    private static final int NAME_CHARS_MAX = 128;

    /**
     * The settings of the scheduler, which come from the flags and the machine.
     *
     * @param isOn whether calls are scheduled; the rate limits hold either way
     * @param threads how many threads read for clients
     * @param writeTimeoutNanos how long a write may wait for its turn
     * @param machineLoad the fraction of time that the processors were busy since it was last
     *     asked; negative if unknown
     */
    public record Settings(
            boolean isOn,
            List<RateLimit> limits,
            int threads,
            long writeTimeoutNanos,
            DoubleSupplier machineLoad) {}

    final Settings settings;
    final Scheduler scheduler;
    final ScheduledExecutorService timer;
    final Clock clock;
    final Counter queued;
    final Counter delayed;
    final Counter refused;

    /** The calls that wait for a rate limit, by keyspace and user. */
    private final Map<List<String>, Integer> delayedCallCounts = new ConcurrentHashMap<>();

    /**
     * Registers the metrics, and starts a task that runs once a second until the timer is shut
     * down.
     */
    public Fairness(
            Settings settings, ScheduledExecutorService timer, Clock clock, Metrics metrics) {
        this.settings = settings;
        this.timer = timer;
        this.clock = clock;
        this.scheduler =
                new Scheduler(
                        clock::monotonicNanos,
                        this::schedule,
                        settings.machineLoad(),
                        settings.threads(),
                        settings.writeTimeoutNanos());
        Labeled<Counter> held =
                metrics.counters(
                        "plinth_fairness_held_calls_total",
                        "Calls that were queued behind others, or delayed or refused by"
                                + " --client-limits.",
                        "how");
        this.queued = held.with("queued");
        this.delayed = held.with("delayed");
        this.refused = held.with("refused");
        metrics.gauges(
                "plinth_fairness_waiting_calls",
                "Calls that wait for their turn or for a limit, of the ten users with the most. The"
                        + " series without a keyspace has all others.",
                List.of("keyspace", "user"),
                this::waitingCallsSeries);
        var _ = timer.scheduleWithFixedDelay(scheduler::secondPassed, 1, 1, TimeUnit.SECONDS);
    }

    private void schedule(long nanos, Runnable task) {
        try {
            var _ = timer.schedule(task, nanos, TimeUnit.NANOSECONDS);
        } catch (RejectedExecutionException _) {
            // The member is stopping.
        }
    }

    /**
     * Adds a store to the scheduler. The store keeps its share until the returned object is closed.
     */
    public CallScheduler open(String name, MemberState state, Measurements measurements) {
        RemoteWriteCounter remoteWrites = measurements.recorder().remoteWrites();
        // The counter is for writes that other members have proposed. It needs one of this member's
        // request IDs to tell those from this member's own.
        remoteWrites.startCounting(state.member().nextRequestId());
        return new FairCallScheduler(
                this,
                name,
                scheduler.openKeyspace(
                        name, () -> remoteWrites.entries() * Costs.CALL + remoteWrites.bytes()),
                new RateLimiter(settings.limits(), name, clock::monotonicNanos),
                state);
    }

    /** The cost of all calls that run or wait. */
    public long load() {
        return scheduler.load();
    }

    /**
     * Adds {@code change}, which is 1 or -1, to the number of a user's calls that wait for a rate
     * limit.
     */
    void adjustDelayedCalls(String keyspace, String user, int change) {
        delayedCallCounts.merge(
                List.of(keyspace, user), change, (a, b) -> a + b == 0 ? null : a + b);
    }

    /** The series of the metric of waiting calls, by keyspace and user. */
    private Map<List<String>, Double> waitingCallsSeries() {
        Map<List<String>, Integer> all = new HashMap<>(scheduler.waitingCounts());
        delayedCallCounts.forEach((names, calls) -> all.merge(names, calls, Integer::sum));
        List<String> others = List.of("", "");
        Map<List<String>, Double> series = new LinkedHashMap<>(Map.of(others, 0.0));
        // The map starts with the series for all others, so it is full at NAMED_USERS_MAX + 1
        // entries.
        all.entrySet().stream()
                .sorted(Map.Entry.<List<String>, Integer>comparingByValue().reversed())
                .forEachOrdered(entry ->
                        series.merge(
                                series.size() > NAMED_USERS_MAX ? others : labels(entry.getKey()),
                                (double) entry.getValue(),
                                Double::sum));
        return series;
    }

    /**
     * Turns a keyspace and a user into labels. The user's name is shortened and made safe to print.
     */
    private static List<String> labels(List<String> names) {
        String user = names.getLast();
        return List.of(names.getFirst(), SafeText.of(SafeText.cutName(user, NAME_CHARS_MAX)));
    }
}
