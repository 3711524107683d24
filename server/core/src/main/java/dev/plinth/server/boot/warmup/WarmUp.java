package dev.plinth.server.boot.warmup;

import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.server.clients.gateway.HttpGateway;
import dev.plinth.server.shared.config.ServerConfig;
import dev.plinth.server.shared.lifecycle.StartException;
import dev.plinth.server.shared.lifecycle.Warmth;
import dev.plinth.server.shared.observe.Log;
import dev.plinth.walio.io.Clock;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;

/**
 * Prepares a new process for its first clients. It needs a tenth of a second of processor time to
 * initialize the classes for a request, and most of a second until the quick compiler has
 * translated their methods. So while the member opens its files and waits for a leader, a {@link
 * ScratchMember} responds to some hundred calls. If this fails, the member starts anyway.
 */
public final class WarmUp {
    /** How long the warm-up may delay a member that could serve clients. */
    private static final Duration DELAY_MAX = Duration.ofMillis(500);

    interface Work {
        /** Ends early when it is no longer wanted. */
        void run(BooleanSupplier isWanted) throws StartException, IOException, InterruptedException;
    }

    private final Work work;
    private final Duration delayMax;
    private final boolean isWorthwhileAtStart;
    private final Log log;
    private final Warmth warmth = Warmth.cold();
    private final AtomicBoolean hasBegun = new AtomicBoolean();
    private final CountDownLatch ended = new CountDownLatch(1);
    private volatile String outcome = "cut short";

    WarmUp(Work work, Duration delayMax, boolean isWorthwhileAtStart, Log log) {
        this.work = work;
        this.delayMax = delayMax;
        this.isWorthwhileAtStart = isWorthwhileAtStart;
        this.log = log;
    }

    /** The warm-up of this process. Nothing runs yet. */
    public static WarmUp of(ServerConfig config, Clock clock, Log log) {
        // It needs a core that would be idle. A restart keeps two busy, with reading the files and
        // compiling the code for that, and clients are waiting for its end.
        boolean isRestart = Files.exists(config.identity().dataDir().resolve("member"));
        boolean hasIdleCore = Runtime.getRuntime().availableProcessors() >= (isRestart ? 4 : 2);
        WarmUp warmUp =
                new WarmUp(
                        isWanted -> callScratchMember(clock, isWanted),
                        DELAY_MAX,
                        hasIdleCore,
                        log);
        if (!config.warmsUp()) {
            warmUp.warmth.markWarm();
        }
        return warmUp;
    }

    public Warmth warmth() {
        return warmth;
    }

    /**
     * Warms up fully, and returns when the process is warm, which is after {@code limit} at the
     * latest. It needs neither the member's ports nor its files.
     */
    public void runToEnd(Duration limit) {
        begin();
        finish(limit);
    }

    /** Call this before the member opens its files. */
    public void memberStarts() {
        if (isWorthwhileAtStart) {
            begin();
        } else {
            warmth.markWarm();
        }
    }

    /** Call this before the member accepts clients. Gives the warm-up a moment to end. */
    public void beforeServing() {
        finish(delayMax);
    }

    private void begin() {
        if (!warmth.isWarm() && hasBegun.compareAndSet(false, true)) {
            threads().newThread(this::run).start();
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

    private static void callScratchMember(Clock clock, BooleanSupplier isWanted)
            throws StartException, IOException, InterruptedException {
        try (ScratchMember member = new ScratchMember(clock)) {
            var _ = WarmUpCalls.run(member.start(), threads(), isWanted);
        }
        HttpGateway.warmUp();
    }

    private void run() {
        try {
            work.run(() -> !warmth.isWarm());
            if (!warmth.isWarm()) {
                outcome = "complete";
            }
        } catch (StartException | IOException | RuntimeException | LinkageError e) {
            outcome = "failed: " + e;
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        } finally {
            warmth.markWarm();
            ended.countDown();
        }
    }

    private void finish(Duration limit) {
        if (!hasBegun.get()) {
            return;
        }
        try {
            boolean _ = ended.await(limit.toNanos(), TimeUnit.NANOSECONDS);
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
        warmth.markWarm();
        log.debug("ended the warm-up", "outcome", outcome);
    }
}
