package dev.plinth.tools.load;

import dev.plinth.tools.client.CallFailure;
import dev.plinth.walio.io.Clock;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;

/**
 * One run of a load: logical clients make a number of calls at a {@link LoadPace}. Each client
 * makes its next call when the previous one has ended. What a call is and how it travels is up to
 * the clients.
 *
 * <p>One thread starts the clients and waits for the result.
 */
public final class LoadRun {
    /** The total number of calls for runs that end by {@link #endAfter} or {@link #stop}. */
    public static final long ENDLESS = Long.MAX_VALUE;

    /** Makes one call of a client, and blocks until the response has arrived. */
    @FunctionalInterface
    public interface BlockingCall {
        /** Makes the call. Clients are numbered from 0, and so are the calls of the whole run. */
        void make(int client, long number) throws CallFailure, InterruptedException;
    }

    /**
     * Starts a call for {@link LoadRun#startOpenLoop}, and records its latency itself. It must not
     * block.
     */
    @FunctionalInterface
    public interface OpenLoopCall {
        void start(long number, long dueNanos);
    }

    /** Waits until a latch is at zero, and may show meanwhile how much of the total is done. */
    @FunctionalInterface
    public interface ProgressDisplay {
        void await(CountDownLatch latch, LongSupplier done, long total) throws InterruptedException;
    }

    private final Clock clock;
    private final LoadPace pace;
    private final int clientCount;
    private final long totalCalls;
    private final long startNanos;
    private final CountDownLatch busyClients;
    private final AtomicLong nextCallNumber = new AtomicLong();

    /**
     * The latencies by thread, and then by kind of call, such as put or get. Each thread that runs
     * {@link Client}s has its own entry, so recording needs no lock. Blocking clients share one
     * entry, whose key is their {@link BlockingCall}.
     */
    private final Map<Object, Map<Integer, Latencies>> latenciesByThread = new HashMap<>();

    /** The time limit, counted from the start of the run; -1 after {@link #stop}. */
    private volatile long limitNanos = Long.MAX_VALUE;

    private long elapsedNanos;

    /**
     * Creates a run of {@code totalCalls} calls, whose time counts from now. The caller has to
     * start exactly {@code clientCount} clients.
     */
    public LoadRun(Clock clock, LoadPace pace, int clientCount, long totalCalls) {
        this.clock = clock;
        this.pace = pace;
        this.clientCount = clientCount;
        this.totalCalls = totalCalls;
        this.busyClients = new CountDownLatch(clientCount);
        this.startNanos = clock.monotonicNanos();
    }

    /**
     * Starts an open loop: each call starts when it is due, even if earlier ones have not ended. So
     * a stall of the server shows in the latency of every call that was due meanwhile.
     */
    public static LoadRun startOpenLoop(
            Clock clock,
            ScheduledExecutorService thread,
            double perSecond,
            long totalCalls,
            OpenLoopCall call) {
        LoadRun run =
                new LoadRun(
                        clock,
                        LoadPace.steady(perSecond, clock.monotonicNanos()),
                        /* clientCount= */ 1,
                        totalCalls);
        new Client(run, thread) {
            @Override
            protected void send(long number) {
                call.start(number, super.beginNanos);
                // Go on to the next call without waiting for the end of this one.
                start();
            }
        }.start();
        return run;
    }

    /**
     * Sets a time limit, counted from the start of the run. No call starts after it, except that
     * the run makes at least as many calls as it has clients.
     */
    public LoadRun endAfter(long nanos) {
        limitNanos = nanos;
        return this;
    }

    /**
     * Ends the run early. No more calls start, except that the run makes at least as many calls as
     * it has clients. Any thread may call this.
     */
    public void stop() {
        limitNanos = -1;
    }

    private boolean mayStart(long number, long dueNanos) {
        return number < totalCalls && (number < clientCount || dueNanos - startNanos <= limitNanos);
    }

    /** Starts all clients, each on a virtual thread. */
    public LoadRun startBlocking(BlockingCall call) {
        // All clients share one histogram, because a thousand would take a hundred megabytes.
        Latencies shared = new Latencies();
        latenciesByThread.put(call, Map.of(0, shared));
        for (int i = 0; i < clientCount; i++) {
            int client = i;
            Thread.startVirtualThread(() -> runClient(call, client, shared));
        }
        return this;
    }

    private void runClient(BlockingCall call, int client, Latencies shared) {
        try {
            while (true) {
                long number = nextCallNumber.getAndIncrement();
                long now = clock.monotonicNanos();
                long due = pace.reserve(now);
                if (!mayStart(number, due)) {
                    return;
                }
                TimeUnit.NANOSECONDS.sleep(due - now);
                long begin = pace.isSteady() ? due : clock.monotonicNanos();
                try {
                    call.make(client, number);
                    long end = clock.monotonicNanos();
                    synchronized (shared) {
                        shared.record(begin, end);
                    }
                } catch (CallFailure e) {
                    synchronized (shared) {
                        shared.recordFailure(e.text());
                    }
                }
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        } finally {
            busyClients.countDown();
        }
    }

    /**
     * Waits for the end of the last call. Returns the result for kind 0, which is the only kind
     * unless a {@link Client} records others.
     */
    public LoadResult await() throws InterruptedException {
        return await((latch, _, _) -> latch.await());
    }

    /** Waits like {@link #await()}, and shows the progress meanwhile. */
    public LoadResult await(ProgressDisplay progress) throws InterruptedException {
        // A client takes one call number at its start, and another after each call. So the numbers
        // taken, minus the clients, are the calls that have ended.
        progress.await(
                busyClients, () -> Math.max(0, nextCallNumber.get() - clientCount), totalCalls);
        elapsedNanos = clock.monotonicNanos() - startNanos;
        return result(/* kind= */ 0);
    }

    /** Returns the result for one kind of call. Call this after {@link #await}. */
    public LoadResult result(int kind) {
        Latencies all = new Latencies();
        latenciesByThread
                .values()
                .forEach(kinds -> all.add(kinds.getOrDefault(kind, new Latencies())));
        return new LoadResult(all, elapsedNanos);
    }

    /**
     * A client that never blocks. It sends, receives and counts on the thread of its connection, so
     * no lock and no hand-off is measured with its calls.
     */
    public abstract static class Client {
        private final LoadRun run;
        private final ScheduledExecutorService thread;
        private final Map<Integer, Latencies> byKind;

        /** The time from which the current call's latency counts. */
        private long beginNanos;

        protected Client(LoadRun run, ScheduledExecutorService thread) {
            this.run = run;
            this.thread = thread;
            this.byKind = run.latenciesByThread.computeIfAbsent(thread, _ -> new HashMap<>());
        }

        /** Starts a call, which has to end in {@link #succeeded} or {@link #failed}. */
        protected abstract void send(long number);

        /** Is called when this client will make no more calls. By default, it does nothing. */
        protected void onFinished() {}

        /** Queues the client's first or next call on its thread. */
        public final void start() {
            thread.execute(this::makeNextCall);
        }

        private void makeNextCall() {
            long number = run.nextCallNumber.getAndIncrement();
            long now = run.clock.monotonicNanos();
            long due = run.pace.reserve(now);
            beginNanos = due;
            if (!run.mayStart(number, due)) {
                onFinished();
                run.busyClients.countDown();
            } else if (due - now > 0) {
                var _ =
                        thread.schedule(
                                () -> {
                                    restartLatencyTimer();
                                    send(number);
                                },
                                due - now,
                                TimeUnit.NANOSECONDS);
            } else {
                send(number);
            }
        }

        /**
         * Counts the call's latency from now. Does nothing at a steady pace, where the latency
         * always counts from the time at which the call was due.
         */
        protected final void restartLatencyTimer() {
            if (!run.pace.isSteady()) {
                beginNanos = now();
            }
        }

        protected final long now() {
            return run.clock.monotonicNanos();
        }

        /**
         * Records a successful call, and goes on with the next one. The subclass numbers its kinds
         * of calls, such as puts and gets, and each kind gets a result of its own.
         */
        protected final void succeeded(int kind, long endNanos) {
            latencies(kind).record(beginNanos, endNanos);
            makeNextCall();
        }

        protected final void failed(int kind, String error) {
            latencies(kind).recordFailure(error);
            // Queue the next call instead of making it here, or calls that fail at once would grow
            // the stack.
            start();
        }

        private Latencies latencies(int kind) {
            return byKind.computeIfAbsent(kind, _ -> new Latencies());
        }
    }
}
