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
    private final int stepsPerRound;
    private final long nanosPerExtraStep;
    private final LongSupplier clock;
    private final Map<ScheduledExecutorService, LoopQueue> queues = new ConcurrentHashMap<>();

    /**
     * @param nanosPerExtraStep the group earns one extra step whenever the loop has spent this long
     *     on other work, so that a busy member does not starve the group. It must be longer than a
     *     step takes
     * @param clock monotonic nanoseconds
     */
    public EventLoopThrottle(int stepsPerRound, long nanosPerExtraStep, LongSupplier clock) {
        this.stepsPerRound = stepsPerRound;
        this.nanosPerExtraStep = nanosPerExtraStep;
        this.clock = clock;
    }

    /**
     * Asks for permission to take a step now. Returns false if the step must wait. Call this on the
     * loop.
     *
     * @param step queued if this method returns false, and run in a later round. The step itself
     *     returns false if its connection has closed meanwhile, and then does not count against the
     *     limit
     */
    public boolean admitOrQueue(ScheduledExecutorService loop, BooleanSupplier step) {
        return queues.computeIfAbsent(loop, LoopQueue::new).admitOrQueue(step);
    }

    private final class LoopQueue {
        private final ScheduledExecutorService loop;
        private final ArrayDeque<BooleanSupplier> waiting = new ArrayDeque<>();

        /**
         * How many steps may still be taken without waiting. It is zero from the last step of a
         * round until the waiting steps of the next round have run.
         */
        private long stepsLeft = stepsPerRound;

        private long roundEndNanos;

        LoopQueue(ScheduledExecutorService loop) {
            this.loop = loop;
        }

        boolean admitOrQueue(BooleanSupplier step) {
            if (stepsLeft == 0) {
                waiting.add(step);
                return false;
            }
            setStepsLeft(stepsLeft - 1);
            return true;
        }

        /** Sets {@code stepsLeft}. At zero, this ends the round and schedules the next one. */
        private void setStepsLeft(long steps) {
            stepsLeft = steps;
            if (steps == 0) {
                roundEndNanos = clock.getAsLong();
                // Use schedule() and not execute(), whose task could run before the loop has looked
                // at its sockets.
                var _ = loop.schedule(this::nextRound, 0, TimeUnit.NANOSECONDS);
            }
        }

        private void nextRound() {
            long steps = stepsPerRound + (clock.getAsLong() - roundEndNanos) / nanosPerExtraStep;
            try {
                while (steps > 0 && !waiting.isEmpty()) {
                    if (waiting.remove().getAsBoolean()) {
                        steps--;
                    }
                }
            } finally {
                setStepsLeft(waiting.isEmpty() ? Math.min(steps, stepsPerRound) : 0);
            }
        }
    }
}
