package dev.plinth.server.rpc;

import io.netty.channel.Channel;
import io.netty.channel.EventLoop;
import io.netty.util.concurrent.Ticker;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Ends the calls of a connection at their deadlines, with one timer for all of them. When the timer
 * fires, it scans all calls. The end of a call does not move the timer. So if all calls have a
 * timeout of five seconds, the timer is set only about once in five seconds. Only the connection's
 * event loop uses this class.
 */
final class Deadlines implements Runnable {
    /**
     * The pause between two scans is at least this long, times the number of calls. So scans take
     * only a small part of the loop's time, however many calls there are.
     */
    private static final long PAUSE_NANOS_PER_CALL = 1000;

    private final EventLoop loop;
    private final Ticker clock;

    /**
     * The calls with a deadline, in no order. Each stores its index in {@link
     * GrpcCall#deadlineIndex}.
     */
    private final List<GrpcCall> calls = new ArrayList<>();

    private @Nullable Future<?> timer;

    /** When {@link #timer} fires. */
    private long timerNanos;

    /** The earliest time for the next scan. */
    private long pauseEndNanos;

    Deadlines(Channel connection) {
        loop = connection.eventLoop();
        clock = loop.ticker();
        pauseEndNanos = clock.nanoTime();
        connection.closeFuture().addListener(_ -> stopTimer());
    }

    /** The time on the event loop's clock. Unlike the other methods, this is for any thread. */
    long nowNanos() {
        return clock.nanoTime();
    }

    void add(GrpcCall call) {
        call.deadlineIndex = calls.size();
        calls.add(call);
        scheduleScan(call.deadlineNanos);
    }

    void remove(GrpcCall call) {
        // Moves the last call into the place of the removed one, unless they are the same call.
        GrpcCall last = calls.removeLast();
        if (call.deadlineIndex < calls.size()) {
            last.deadlineIndex = call.deadlineIndex;
            calls.set(call.deadlineIndex, last);
        }
    }

    /**
     * Makes sure that a scan runs at this deadline, or at the end of the pause if that is later.
     */
    private void scheduleScan(long deadlineNanos) {
        long nanos = Math.max(deadlineNanos, pauseEndNanos);
        if (timer == null || nanos < timerNanos) {
            stopTimer();
            timerNanos = nanos;
            timer = loop.schedule(this, nanos - nowNanos(), TimeUnit.NANOSECONDS);
        }
    }

    private void stopTimer() {
        if (timer != null) {
            timer.cancel(false);
            timer = null;
        }
    }

    /**
     * Scans all calls, ends those that are past their deadline, and sets the timer for the next
     * one.
     */
    @Override
    public void run() {
        timer = null;
        long now = nowNanos();
        pauseEndNanos = now + PAUSE_NANOS_PER_CALL * calls.size();
        long nextDeadlineNanos = Long.MAX_VALUE;
        List<GrpcCall> expired = new ArrayList<>();
        for (GrpcCall call : calls) {
            if (call.deadlineNanos <= now) {
                expired.add(call);
            } else {
                nextDeadlineNanos = Math.min(nextDeadlineNanos, call.deadlineNanos);
            }
        }
        if (nextDeadlineNanos != Long.MAX_VALUE) {
            scheduleScan(nextDeadlineNanos);
        }
        expired.forEach(GrpcCall::expire);
    }
}
