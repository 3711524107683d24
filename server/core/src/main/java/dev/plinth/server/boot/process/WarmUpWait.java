package dev.plinth.server.boot.process;

import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.text.GoDuration;
import dev.plinth.walio.io.Clock;
import java.util.concurrent.Executor;

/**
 * Implements {@code --wait-for-warm-up}. The warm-up makes a new JVM compile the code that requests
 * use; a member is <em>cold</em> before its end and <em>warm</em> after it. A member that has not
 * finished its warm-up accepts no clients, as long as a voter that has finished its own can serve
 * them. The member votes and stores entries meanwhile.
 */
public final class WarmUpWait {
    /** The time between two checks of whether the wait is over. */
    public static final long PAUSE_MILLIS = 50;

    private final LocalMember member;
    private final long limitNanos;
    private final Executor afterPause;
    private final Clock clock;
    private final Log log;
    private volatile boolean isOver;

    /**
     * @param limitNanos the longest wait; 0 for none
     * @param afterPause runs a task after {@link #PAUSE_MILLIS}, on a thread that may block
     */
    public WarmUpWait(
            LocalMember member, long limitNanos, Executor afterPause, Clock clock, Log log) {
        this.member = member;
        this.limitNanos = limitNanos;
        this.afterPause = afterPause;
        this.clock = clock;
        this.log = log;
        this.isOver = limitNanos <= 0;
    }

    /** Whether clients wait for the warm-up, or will once there is a quorum. Any thread. */
    public boolean holdsClients() {
        return !isOver && member.defersToWarmVoter();
    }

    /** Runs the action when the wait is over, which is usually at once. Call this once. */
    public void then(Runnable serve) {
        if (holdsClients()) {
            log.info(
                    "accepting no clients until this member is warm",
                    "wait-for-warm-up",
                    GoDuration.format(limitNanos));
            look(clock.monotonicNanos(), serve);
        } else {
            isOver = true;
            serve.run();
        }
    }

    /** Runs {@code serve} if the wait is over, and otherwise checks again after a pause. */
    private void look(long startNanos, Runnable serve) {
        long waited = clock.monotonicNanos() - startNanos;
        if (waited < limitNanos && holdsClients()) {
            afterPause.execute(() -> look(startNanos, serve));
            return;
        }
        isOver = true;
        String reason = waited < limitNanos ? "no warm voter is connected" : "the time is over";
        log.info(
                "stopped waiting for the warm-up",
                "reason",
                member.isCold() ? reason : "it has ended",
                "took",
                GoDuration.format(waited));
        serve.run();
    }
}
