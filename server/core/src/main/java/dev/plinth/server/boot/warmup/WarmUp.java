package dev.plinth.server.boot.warmup;

import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.server.clients.gateway.HttpGateway;
import dev.plinth.server.shared.lifecycle.StartException;
import dev.plinth.server.shared.observe.Log;
import dev.plinth.walio.io.Clock;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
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
    private final CountDownLatch ended = new CountDownLatch(1);
    private volatile boolean isWanted = true;
    private volatile String outcome = "cut short";

    WarmUp(Work work, Duration delayMax) {
        this.work = work;
        this.delayMax = delayMax;
    }

    /**
     * Whether a warm-up is worth its processor time, which is as much as that of the whole rest of
     * the start. It needs a core that would be idle. A restart keeps two busy, with reading the
     * files and compiling the code for that, and clients are waiting for its end.
     */
    public static boolean isWorthwhile(int cores, boolean isRestart) {
        return cores >= (isRestart ? 4 : 2);
    }

    public static WarmUp start(Clock clock) {
        WarmUp warmUp = new WarmUp(isWanted -> callScratchMember(clock, isWanted), DELAY_MAX);
        threads().newThread(warmUp::run).start();
        return warmUp;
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

    /** Does the work on the calling thread. */
    void run() {
        try {
            work.run(() -> isWanted);
            if (isWanted) {
                outcome = "complete";
            }
        } catch (StartException | IOException | RuntimeException | LinkageError e) {
            outcome = "failed: " + e;
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        } finally {
            ended.countDown();
        }
    }

    /** Gives {@link #run} a moment to end, and cuts it short after that. */
    public void finish(Log log) {
        try {
            boolean _ = ended.await(delayMax.toNanos(), TimeUnit.NANOSECONDS);
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
        isWanted = false;
        log.debug("ended the warm-up", "outcome", outcome);
    }
}
