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
 *   <li>The <em>first calls</em> initialize the classes that a request needs, and get their methods
 *       compiled by C1. They run while the member opens its files, if a core would be idle.
 *   <li>The <em>full warm-up</em> gets these methods compiled by C2. It begins once the member
 *       runs, and uses only the spare CPU time that {@link IdleCpuDetector} finds.
 * </ol>
 *
 * <p>By default, a process takes neither step beside its own member, and counts as warm from its
 * start. It then only runs the full warm-up before a take-over.
 */
public final class WarmUp {
    /**
     * The CPU time that the process may use, in thousandths of a core. The launcher leaves out this
     * property if a warm-up is useless, or does not fit into the limits for memory, threads and
     * files.
     */
    public static final String MILLICORES_PROPERTY = "plinth.warmUp.millicores";

    /**
     * With less CPU time than this, only the first calls are made. Nothing can pause the two
     * compilers, so they would use up a container's CPU quota, and requests would wait for the
     * quota's next period.
     */
    private static final int MILLICORES_MIN = 2000;

    /** How long the exit of the process waits for the calls to end. */
    private static final Duration STOP_MAX = Duration.ofMillis(200);

    /** How often a warm-up before a take-over checks that the old process still runs. */
    private static final Duration OLD_PROCESS_POLL = Duration.ofMillis(100);

    /** The outcome of calls that had not ended when the wait for them did. */
    private static final String CUT_SHORT = "cut short";

    private interface Calls {
        void make() throws Exception;
    }

    /**
     * The time limits of the two steps.
     *
     * @param firstCallsMax how long the first calls may delay a member that could serve clients
     * @param fullWarmUpDelay the delay before the full warm-up, which leaves the first moments to
     *     the clients that have waited for the member
     * @param fullWarmUpMax the limit for the full warm-up, including its delay. After that long,
     *     either real calls have warmed the process up, or there is no spare CPU time
     */
    record Times(Duration firstCallsMax, Duration fullWarmUpDelay, Duration fullWarmUpMax) {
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
         * Makes the calls of the full warm-up. {@code isAlone} says whether the real member is the
         * only voter, and {@code lowersCompilers} whether to lower the priority of the JIT
         * compilers for good.
         */
        void fullWarmUp(boolean isAlone, boolean lowersCompilers, BooleanSupplier isWanted)
                throws StartException, IOException, GeneralSecurityException, InterruptedException;
    }

    /**
     * Which steps this process takes.
     *
     * @param hasFullWarmUp whether the full warm-up runs beside this process's member, unless it
     *     has run before a take-over
     * @param seemsAlone whether the flags describe a cluster of one member
     */
    record Plan(
            boolean hasFirstCalls,
            boolean hasFullWarmUp,
            boolean runsBeforeTakeOver,
            boolean seemsAlone) {
        static Plan of(ServerConfig config, @Nullable Integer millicores, boolean isRestart) {
            boolean isAllowed = millicores != null;
            boolean hasCpuTime = millicores != null && millicores >= MILLICORES_MIN;
            // A restart keeps two cores busy with reading the files and compiling the code for
            // that. Clients wait for the restart, so the first calls then need two more cores.
            boolean hasIdleCore = Runtime.getRuntime().availableProcessors() >= (isRestart ? 4 : 2);
            return new Plan(
                    /* hasFirstCalls= */ config.warmsUpAfterStart() && isAllowed && hasIdleCore,
                    /* hasFullWarmUp= */ config.warmsUpAfterStart() && hasCpuTime,
                    /* runsBeforeTakeOver= */ config.warmsUpBeforeTakeOver() && hasCpuTime,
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
    private final AtomicBoolean hasFullWarmUpBegun = new AtomicBoolean();
    private volatile boolean wantsFirstCalls = true;
    private volatile boolean isProcessEnding;
    private volatile @Nullable Future<?> firstCalls;

    WarmUp(Work work, Plan plan, Times times, Clock clock, Log log) {
        this.work = work;
        this.plan = plan;
        this.times = times;
        this.clock = clock;
        this.log = log;
        this.warmUpState = plan.hasFullWarmUp() ? WarmUpState.cold() : WarmUpState.warm();
    }

    /** The warm-up of this process. Nothing runs yet. */
    public static WarmUp of(
            ServerConfig config, ScratchHost.Starter starter, Clock clock, Log log) {
        Integer millicores = Integer.getInteger(MILLICORES_PROPERTY);
        boolean isRestart = Files.exists(config.identity().dataDir().resolve("member"));
        return new WarmUp(
                new ScratchWork(config, starter, millicores == null ? 0 : millicores, clock, log),
                Plan.of(config, millicores, isRestart),
                Times.USUAL,
                clock,
                log);
    }

    public WarmUpState warmUpState() {
        return warmUpState;
    }

    /** Whether the flags and the limits allow {@link #runBesideOldProcess}. */
    public boolean runsBeforeTakeOver() {
        return plan.runsBeforeTakeOver();
    }

    /**
     * Warms up fully before a take-over, and returns when the process is warm, which is after
     * {@code limit} at the latest. It needs neither the member's ports nor its files. Call this at
     * most once, and only if {@link #runsBeforeTakeOver}.
     *
     * <p>If the old process ends meanwhile, nobody serves its clients. This method then returns at
     * once, and leaves the warm-up to {@link #startFullWarmUp}.
     *
     * @param lowersCompilers whether to lower the priority of the JIT compilers for good
     */
    public void runBesideOldProcess(
            Duration limit, boolean lowersCompilers, BooleanSupplier hasOldProcessEnded) {
        long begin = clock.monotonicNanos();
        AtomicBoolean isOver = new AtomicBoolean();
        BooleanSupplier isWanted = () -> !isOver.get() && !isProcessEnding;
        Future<?> running =
                startOnNewThread(
                        () -> work.fullWarmUp(plan.seemsAlone(), lowersCompilers, isWanted));
        String outcome;
        do {
            if (hasOldProcessEnded.getAsBoolean()) {
                isOver.set(true);
                log.warn("take-over: the old process has ended; starting before the warm-up");
                return;
            }
            outcome = awaitOutcome(running, OLD_PROCESS_POLL);
        } while (outcome.equals(CUT_SHORT)
                && clock.monotonicNanos() - begin < limit.toNanos()
                && !Thread.currentThread().isInterrupted());
        isOver.set(true);
        hasFullWarmUpBegun.set(true);
        endFullWarmUp(outcome, begin);
    }

    /**
     * Starts the first calls in the background, if they are needed. Call this before the member
     * opens its files.
     */
    public void startFirstCalls() {
        if (plan.hasFirstCalls() && !hasFullWarmUpBegun.get()) {
            firstCalls =
                    startOnNewThread(
                            () -> work.firstCalls(() -> wantsFirstCalls && !isProcessEnding));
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
     * Starts the full warm-up in the background, if it is needed. Call this when the member's loops
     * run. The process is warm within two minutes.
     */
    public void startFullWarmUp(boolean isAlone) {
        if (plan.hasFullWarmUp() && hasFullWarmUpBegun.compareAndSet(false, true)) {
            try {
                threadFactory().newThread(() -> runFullWarmUpAfterDelay(isAlone)).start();
            } catch (OutOfMemoryError _) {
                // The system allows no further thread.
                warmUpState.markWarm();
            }
        }
    }

    /**
     * Runs the full warm-up while the member serves. The work has a thread of its own, so the limit
     * also holds if the work hangs.
     */
    private void runFullWarmUpAfterDelay(boolean isAlone) {
        try {
            Thread.sleep(times.fullWarmUpDelay());
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
        long begin = clock.monotonicNanos();
        Future<?> running =
                startOnNewThread(() ->
                        work.fullWarmUp(
                                isAlone, /* lowersCompilers= */ false, this::wantsFullWarmUp));
        Duration limit = times.fullWarmUpMax().minus(times.fullWarmUpDelay());
        endFullWarmUp(awaitOutcome(running, limit), begin);
    }

    private boolean wantsFullWarmUp() {
        return !warmUpState.isWarm() && !isProcessEnding;
    }

    private void endFullWarmUp(String outcome, long beginNanos) {
        String took = GoDuration.format(clock.monotonicNanos() - beginNanos);
        log.info("ended the warm-up", "outcome", outcome, "took", took);
        warmUpState.markWarm();
    }

    /**
     * Makes calls on a new thread. The result never completes if the process is ending, so nobody
     * acts as if the process were warm. The new thread asks Linux for a long time slice, which the
     * temporary members' threads inherit. The threads of real requests have shorter slices, and so
     * preempt them.
     */
    private Future<?> startOnNewThread(Calls calls) {
        CompletableFuture<Void> result = new CompletableFuture<>();
        Thread thread =
                threadFactory()
                        .newThread(ThreadScheduling.withLongSlice(() -> makeCalls(calls, result)));
        try {
            Runtime.getRuntime().addShutdownHook(threadFactory().newThread(() -> stop(thread)));
            thread.start();
        } catch (IllegalStateException _) {
            // The process is ending already.
        } catch (OutOfMemoryError e) {
            // The system allows no further thread.
            result.completeExceptionally(e);
        }
        return result;
    }

    private void makeCalls(Calls calls, CompletableFuture<Void> result) {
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
     * the event loops of the temporary members.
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
            return CUT_SHORT;
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            return CUT_SHORT;
        }
    }

    /**
     * Builds protobuf's descriptors in the background. That takes 50 ms, and the first write would
     * wait for it. The start does not need them.
     */
    public static void preloadProtobufDescriptors() {
        threadFactory()
                .newThread(() -> {
                    var _ = InternalRaftRequest.getDescriptor();
                })
                .start();
    }

    /** Creates threads for work that only makes the member faster. */
    public static ThreadFactory threadFactory() {
        return Thread.ofPlatform().daemon().name("warm-up").factory();
    }
}
