package dev.plinth.server.threads;

import java.util.ArrayDeque;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/**
 * Limits how many steps of one kind, such as TLS handshakes, a group of connections may take in one
 * round of a Netty event loop. The loop then looks at its other sockets again. Further steps wait
 * in the order of their arrival.
 *
 * <p>This is for work that the member's scheduler of calls cannot see, such as handshakes and
 * invalid requests. Hundreds of those would make each round of the loop long, and any other call
 * needs several rounds. Each loop has its own queue, and is the only thread to use it.
 */
public final class EventLoopThrottle {
    private final int perRound;
    private final long nanosPerExtra;
    private final LongSupplier clock;
    private final Map<ScheduledExecutorService, LoopQueue> queues = new ConcurrentHashMap<>();

    /**
     * @param nanosPerExtra one more step is allowed for each such period that the loop spends on
     *     other work, so that a busy member does not starve the group. It must be longer than a
     *     step takes
     * @param clock monotonic nanoseconds
     */
    public EventLoopThrottle(int perRound, long nanosPerExtra, LongSupplier clock) {
        this.perRound = perRound;
        this.nanosPerExtra = nanosPerExtra;
        this.clock = clock;
    }

    /**
     * Asks for permission to take a step now. Returns false if the step must wait. Call this on the
     * loop.
     *
     * @param step takes the step later; only run if this method returns false. It returns false if
     *     its connection has closed in the meantime, and then does not count against the limit
     */
    public boolean take(ScheduledExecutorService loop, BooleanSupplier step) {
        return queues.computeIfAbsent(loop, LoopQueue::new).take(step);
    }

    private final class LoopQueue {
        private final ScheduledExecutorService loop;
        private final ArrayDeque<BooleanSupplier> waiting = new ArrayDeque<>();

        /**
         * How many steps may still be taken without waiting. It is zero from the last step of a
         * round until the waiting steps of the next round have run.
         */
        private long left = perRound;

        private long roundEndNanos;

        LoopQueue(ScheduledExecutorService loop) {
            this.loop = loop;
        }

        boolean take(BooleanSupplier step) {
            if (left == 0) {
                waiting.add(step);
                return false;
            }
            setLeft(left - 1);
            return true;
        }

        /** Sets {@code left}. At zero, this ends the round and schedules the next one. */
        private void setLeft(long steps) {
            left = steps;
            if (steps == 0) {
                roundEndNanos = clock.getAsLong();
                // The next round is scheduled, because a plain task could run right after this one,
                // before the loop has looked at its sockets.
                var _ = loop.schedule(this::nextRound, 0, TimeUnit.NANOSECONDS);
            }
        }

        private void nextRound() {
            long steps = perRound + (clock.getAsLong() - roundEndNanos) / nanosPerExtra;
            try {
                while (steps > 0 && !waiting.isEmpty()) {
                    if (waiting.remove().getAsBoolean()) {
                        steps--;
                    }
                }
            } finally {
                setLeft(waiting.isEmpty() ? Math.min(steps, perRound) : 0);
            }
        }
    }
}
