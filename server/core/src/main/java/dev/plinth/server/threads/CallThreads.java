package dev.plinth.server.threads;

import java.util.concurrent.Executor;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.Semaphore;

/**
 * Threads for work that an event loop must not do.
 *
 * @param reads runs reads that take too long for an event loop; platform threads
 * @param deliveries sends the events of watch streams, separately so that reads cannot delay them;
 *     platform threads
 * @param longListPermits limits how many long lists (ranges with many keys) are prepared at the
 *     same time
 * @param background runs rare calls that block; virtual threads
 * @param computations runs calls that compute for a long time; a few platform threads, because such
 *     a call would keep the virtual threads from running
 * @param timer runs short tasks at a given time
 */
public record CallThreads(
        Executor reads,
        Executor deliveries,
        Semaphore longListPermits,
        Executor background,
        Executor computations,
        ScheduledExecutorService timer) {}
