package dev.plinth.server.boot;

import dev.plinth.server.api.WarmUpCalls;
import dev.plinth.server.gateway.HttpGateway;
import dev.plinth.server.member.StartException;
import dev.plinth.server.observe.Log;
import dev.plinth.walio.io.Clock;
import java.io.IOException;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;

/**
 * Prepares a new process for its first clients. It needs a tenth of a second of processor time to
 * initialize the classes for a request, and most of a second until the quick compiler has
 * translated their methods. So while the member opens its files and waits for a leader, a {@link
 * ScratchMember} answers some hundred calls. If this fails, the member starts anyway.
 */
final class WarmUp {
    /** How long the warm-up may delay a member that could serve clients. */
    private static final long DELAY_MILLIS_MAX = 500;

    private final Clock clock;
    private final Log log;
    private final CountDownLatch ended = new CountDownLatch(1);
    private volatile boolean isWanted = true;

    WarmUp(Clock clock, Log log) {
        this.clock = clock;
        this.log = log;
    }

    /** Does the work on the calling thread. */
    void run() {
        try (ScratchMember member = new ScratchMember(clock)) {
            ThreadFactory threads = Thread.ofPlatform().daemon().name("warm-up").factory();
            int rounds = WarmUpCalls.run(member.start(), threads, () -> isWanted);
            HttpGateway.warmUp();
            log.debug("warmed up the request path", "rounds", rounds);
        } catch (StartException | IOException | RuntimeException | LinkageError e) {
            log.debug("did not warm up the request path", "error", String.valueOf(e.getMessage()));
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        } finally {
            ended.countDown();
        }
    }

    /** Gives {@link #run} a moment to end, and cuts it short after that. */
    void finish() {
        try {
            boolean _ = ended.await(DELAY_MILLIS_MAX, TimeUnit.MILLISECONDS);
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
        isWanted = false;
    }
}
