package dev.plinth.server.boot.warmup;

import java.io.IOException;

/**
 * Decides when the JIT warm-up takes its next step. The warm-up sends calls to temporary
 * <em>scratch</em> members, which run in the real member's process.
 */
interface WarmUpPacer {
    /**
     * Waits until there is spare CPU time.
     *
     * @throws IOException if the real member needs the heap or the file descriptors that the
     *     scratch members use
     * @throws InterruptedException if the warm-up is no longer wanted
     */
    void awaitSpareCpu() throws IOException, InterruptedException;
}
