package dev.plinth.server.boot.warmup;

import java.io.IOException;

/** Decides when a warm-up takes its next step. */
interface WarmUpPacer {
    /**
     * Waits until there is spare CPU time.
     *
     * @throws IOException if the real member needs the heap or the file descriptors that the
     *     scratch members use
     * @throws InterruptedException if the warm-up is no longer wanted
     */
    void awaitTurn() throws IOException, InterruptedException;
}
