package dev.plinth.server.boot.formation;

import dev.plinth.server.observability.Log;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.IntConsumer;
import java.util.function.IntSupplier;

/**
 * Shortens the first election timeout to two ticks, for {@code --initial-election-tick-advance},
 * once a newly started member is connected to two others. If there is a leader, its heartbeat
 * arrives within that time.
 */
public final class InitialTickAdvance {
    private static final long CHECK_INTERVAL_NANOS = 50_000_000L;
    private static final int CHECKS_MAX = 100;
    private static final int TICKS_LEFT = 2;

    private final int electionTicks;
    private final IntSupplier connectedPeers;
    private final IntConsumer skipTicks;
    private final Log log;
    private int checks;

    /**
     * @param connectedPeers number of other members that are connected
     * @param skipTicks shortens the wait by a number of ticks
     */
    public InitialTickAdvance(
            int electionTicks, IntSupplier connectedPeers, IntConsumer skipTicks, Log log) {
        this.electionTicks = electionTicks;
        this.connectedPeers = connectedPeers;
        this.skipTicks = skipTicks;
        this.log = log;
    }

    /**
     * Checks the connections every 50 ms until the timeout is shortened, for at most five seconds.
     */
    public void start(ScheduledExecutorService timer) {
        var _ =
                timer.schedule(
                        () -> {
                            if (!tryShortenTimeout() && ++checks < CHECKS_MAX) {
                                start(timer);
                            }
                        },
                        CHECK_INTERVAL_NANOS,
                        TimeUnit.NANOSECONDS);
    }

    /**
     * Shortens the timeout if at least two peers are connected, and returns whether it did. A
     * single connection is not enough, because that member may have just started too.
     */
    boolean tryShortenTimeout() {
        int connected = connectedPeers.getAsInt();
        if (connected < 2) {
            return false;
        }
        log.info(
                "initialized peer connections; fast-forwarding election ticks",
                "forward-ticks",
                electionTicks - TICKS_LEFT,
                "election-ticks",
                electionTicks,
                "active-remote-members",
                connected);
        skipTicks.accept(electionTicks - TICKS_LEFT);
        return true;
    }
}
