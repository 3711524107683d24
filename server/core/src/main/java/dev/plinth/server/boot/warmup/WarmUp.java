package dev.plinth.server.boot.warmup;

import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.lifecycle.WarmUpState;
import dev.plinth.server.observability.Log;
import dev.plinth.server.threads.ThreadScheduling;
import dev.plinth.text.GoDuration;
import dev.plinth.walio.io.Clock;
import java.io.IOException;
import java.nio.file.Files;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Decides when a new process warms up, and when it counts as warm. A warm-up sends calls to
 * temporary members, so that the JVM compiles the code of requests before clients need it. If a
 * warm-up fails, the member goes on without it. Any thread.
 *
 * <ol>
 *   <li>The <em>first calls</em> initialize the classes of a request, and bring their methods to
 *       the quick compiler. They run while the member opens its files, if a core would be idle.
 *   <li>The step <em>all calls</em> brings these methods to the optimizing compiler. It begins once
 *       the member runs, and uses only the spare CPU time that {@link IdleCpuDetector} finds.
 * </ol>
 */
public final class WarmUp {
    /**
     * The CPU time that the process may use, in thousandths of a core. The launcher leaves out this
     * property if a warm-up is useless, or does not fit into the limits for memory, threads and
     * files.
     */
    public static final String MILLICORES = "plinth.warmUp.millicores";

    /**
     * With less CPU time than this, only the first calls are made. Nothing can pause the two
     * compilers, so they would use up a quota, and requests would wait for its next period.
     */
    private static final int MILLICORES_MIN = 2000;

    /** How long the exit of the process waits for the calls to end. */
    private static final Duration STOP_MAX = Duration.ofMillis(200);

    private interface Calls {
        void make() throws Exception;
    }

    /**
     * The time limits of the two steps.
     *
     * @param firstCallsMax how long the first calls may delay a member that could serve clients
     * @param pause the delay before the step all calls, which leaves the first moments to the
     *     clients that have waited for the member
     * @param allCallsMax the limit for that step, including the pause. By then, real calls have
     *     done the work, or there is no spare CPU time for it
     */
    record Times(Duration firstCallsMax, Duration pause, Duration allCallsMax) {
        static final Times USUAL =
                new Times(Duration.ofMillis(500), Duration.ofSeconds(2), Duration.ofMinutes(2));
    }

    /**
     * Makes the calls of the two steps. Both methods throw {@link InterruptedException} when they
     * are no longer wanted.
     */
    interface Work {
        void firstCalls(BooleanSupplier isWanted)
                throws StartException, IOException, InterruptedException;

        /**
         * Makes the calls of the second step. {@code isAlone} says whether the real member is the
         * only voter, and {@code hasMember} whether it runs in this process already.
         */
        void allCalls(boolean isAlone, boolean hasMember, BooleanSupplier isWanted)
                throws StartException, IOException, GeneralSecurityException, InterruptedException;
    }

    /**
     * Which steps this process takes.
     *
     * @param seemsAlone whether the flags describe a cluster of one member
     */
    record Plan(boolean hasFirstCalls, boolean hasAllCalls, boolean seemsAlone) {
        static Plan of(ServerConfig config, @Nullable Integer millicores, boolean isRestart) {
            if (!config.warmsUp() || millicores == null) {
                return new Plan(
                        /* hasFirstCalls= */ false,
                        /* hasAllCalls= */ false,
                        /* seemsAlone= */ true);
            }
            // A restart keeps two cores busy, with reading the files and compiling the code for
            // that, and clients are waiting for its end.
            int cores = Runtime.getRuntime().availableProcessors();
            return new Plan(
                    /* hasFirstCalls= */ cores >= (isRestart ? 4 : 2),
                    /* hasAllCalls= */ millicores >= MILLICORES_MIN,
                    /* seemsAlone= */ !config.cluster().isExisting()
                            && config.cluster().initial().urlsByName().size() == 1);
        }
    }

    private final Work work;
    private final Plan plan;
    private final Times times;
    private final Clock clock;
    private final Log log;
    private final WarmUpState warmUpState;
    private final AtomicBoolean haveAllCallsBegun = new AtomicBoolean();
    private volatile boolean wantsFirstCalls = true;
    private volatile boolean isProcessEnding;
    private volatile @Nullable Future<?> firstCalls;

    WarmUp(Work work, Plan plan, Times times, Clock clock, Log log) {
        this.work = work;
        this.plan = plan;
        this.times = times;
        this.clock = clock;
        this.log = log;
        this.warmUpState = plan.hasAllCalls() ? WarmUpState.cold() : WarmUpState.warm();
    }

    /** The warm-up of this process. Nothing runs yet. */
    public static WarmUp of(
            ServerConfig config, ScratchHost.Starter members, Clock clock, Log log) {
        Integer millicores = Integer.getInteger(MILLICORES);
        boolean isRestart = Files.exists(config.identity().dataDir().resolve("member"));
        return new WarmUp(
                new ScratchWork(config, members, millicores == null ? 0 : millicores, clock, log),
                Plan.of(config, millicores, isRestart),
                Times.USUAL,
                clock,
                log);
    }

    public WarmUpState warmUpState() {
        return warmUpState;
    }

    /**
     * Warms up fully, and returns when the process is warm, which is after {@code limit} at the
     * latest. It needs neither the member's ports nor its files.
     */
    public void runToEnd(Duration limit) {
        if (beginsAllCalls()) {
            makeAllCalls(plan.seemsAlone(), /* hasMember= */ false, limit);
        }
    }

    /**
     * Starts the first calls in the background, if they are needed. Call this before the member
     * opens its files.
     */
    public void memberStarts() {
        if (plan.hasFirstCalls() && !haveAllCallsBegun.get()) {
            firstCalls = start(() -> work.firstCalls(() -> wantsFirstCalls && !isProcessEnding));
        }
    }

    /** Call this before the member accepts clients. Gives the first calls a moment to end. */
    public void beforeServing() {
        Future<?> running = firstCalls;
        if (running != null) {
            String outcome = awaitOutcome(running, times.firstCallsMax());
            wantsFirstCalls = false;
            log.debug("ended the first calls of the warm-up", "outcome", outcome);
        }
    }

    /**
     * Starts the second step in the background, if it is needed. Call this when the member's loops
     * run. The process is warm within two minutes.
     */
    public void memberRuns(boolean isAlone) {
        if (beginsAllCalls()) {
            try {
                threads().newThread(() -> makeAllCallsSoon(isAlone)).start();
            } catch (OutOfMemoryError _) {
                // The system allows no further thread.
                warmUpState.markWarm();
            }
        }
    }

    /** Returns true to the one caller that must run the second step, if the plan has that step. */
    private boolean beginsAllCalls() {
        return plan.hasAllCalls() && haveAllCallsBegun.compareAndSet(false, true);
    }

    private void makeAllCallsSoon(boolean isAlone) {
        try {
            Thread.sleep(times.pause());
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
        makeAllCalls(isAlone, /* hasMember= */ true, times.allCallsMax().minus(times.pause()));
    }

    /**
     * Makes all calls, and then marks the process as warm. The work has a thread of its own, so the
     * limit also holds if it hangs.
     */
    private void makeAllCalls(boolean isAlone, boolean hasMember, Duration limit) {
        long begin = clock.monotonicNanos();
        BooleanSupplier isWanted = () -> !warmUpState.isWarm() && !isProcessEnding;
        Future<?> running = start(() -> work.allCalls(isAlone, hasMember, isWanted));
        String outcome = awaitOutcome(running, limit);
        String took = GoDuration.format(clock.monotonicNanos() - begin);
        log.info("ended the warm-up", "outcome", outcome, "took", took);
        warmUpState.markWarm();
    }

    /**
     * Makes calls on a new thread. The result never completes if the process is ending, so nobody
     * acts as if it were warm. The new thread asks Linux for a long time slice, and the temporary
     * members' threads inherit it, so real requests interrupt them.
     */
    private Future<?> start(Calls calls) {
        CompletableFuture<Void> result = new CompletableFuture<>();
        Thread thread = threads().newThread(ThreadScheduling.patiently(() -> make(calls, result)));
        try {
            Runtime.getRuntime().addShutdownHook(threads().newThread(() -> stop(thread)));
            thread.start();
        } catch (IllegalStateException _) {
            // The process is ending already.
        } catch (OutOfMemoryError e) {
            // The system allows no further thread.
            result.completeExceptionally(e);
        }
        return result;
    }

    private void make(Calls calls, CompletableFuture<Void> result) {
        try {
            calls.make();
            result.complete(null);
        } catch (Exception | Error e) {
            if (!isProcessEnding) {
                result.completeExceptionally(e);
            }
        }
    }

    /**
     * Ends the calls when the process exits. Otherwise the virtual machine would wait 300 ms for
     * the event loops of a scratch cluster.
     */
    private void stop(Thread thread) {
        isProcessEnding = true;
        try {
            boolean _ = thread.isAlive() && thread.join(STOP_MAX);
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }

    /**
     * Waits for the calls, at most for {@code limit}, and describes for the log how they have
     * ended.
     */
    private static String awaitOutcome(Future<?> calls, Duration limit) {
        try {
            var _ = calls.get(limit.toNanos(), TimeUnit.NANOSECONDS);
            return "complete";
        } catch (ExecutionException e) {
            return "failed: " + e.getCause();
        } catch (TimeoutException _) {
            return "cut short";
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            return "cut short";
        }
    }

    /**
     * Builds protobuf's descriptors in the background. That takes 50 ms, and the first write would
     * wait for it. The start does not need them.
     */
    public static void describeMessages() {
        threads()
                .newThread(() -> {
                    var _ = InternalRaftRequest.getDescriptor();
                })
                .start();
    }

    /** Creates threads for work that only makes the member faster. */
    public static ThreadFactory threads() {
        return Thread.ofPlatform().daemon().name("warm-up").factory();
    }
}
