package dev.plinth.server.boot.process;

import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.text.GoDuration;
import dev.plinth.walio.io.Clock;
import java.util.concurrent.Executor;

/**
 * Implements {@code --wait-for-warm-up}. The warm-up makes a new JVM compile the code that requests
 * use. A member is <em>cold</em> until the warm-up ends, and <em>warm</em> afterwards. A cold
 * member accepts no clients as long as a warm voter can serve them. It still votes and stores
 * entries.
 */
public final class WarmUpWait {
    /** The time between two checks of whether the wait is over. */
    public static final long PAUSE_MILLIS = 50;

    private final LocalMember member;
    private final long limitNanos;
    private final Executor delayedExecutor;
    private final Clock clock;
    private final Log log;
    private volatile boolean isOver;

    /**
     * @param limitNanos the longest wait; 0 turns the wait off
     * @param delayedExecutor runs a task after {@link #PAUSE_MILLIS}, on a thread that may block
     */
    public WarmUpWait(
            LocalMember member, long limitNanos, Executor delayedExecutor, Clock clock, Log log) {
        this.member = member;
        this.limitNanos = limitNanos;
        this.delayedExecutor = delayedExecutor;
        this.clock = clock;
        this.log = log;
        this.isOver = limitNanos <= 0;
    }

    /** Whether clients wait for the warm-up, or will once there is a quorum. Any thread. */
    public boolean delaysClients() {
        return !isOver && member.defersToWarmVoter();
    }

    /** Runs the action when the wait is over, which is usually at once. Call this once. */
    public void runAfterWait(Runnable serve) {
        if (delaysClients()) {
            log.info(
                    "accepting no clients until this member is warm",
                    "wait-for-warm-up",
                    GoDuration.format(limitNanos));
            serveOrCheckAgain(clock.monotonicNanos(), serve);
        } else {
            isOver = true;
            serve.run();
        }
    }

    /** Runs {@code serve} if the wait is over, and otherwise checks again after a pause. */
    private void serveOrCheckAgain(long startNanos, Runnable serve) {
        long waitedNanos = clock.monotonicNanos() - startNanos;
        if (waitedNanos < limitNanos && delaysClients()) {
            delayedExecutor.execute(() -> serveOrCheckAgain(startNanos, serve));
            return;
        }
        isOver = true;
        String reason =
                waitedNanos < limitNanos ? "no warm voter is connected" : "the time is over";
        log.info(
                "stopped waiting for the warm-up",
                "reason",
                member.isCold() ? reason : "it has ended",
                "took",
                GoDuration.format(waitedNanos));
        serve.run();
    }
}
