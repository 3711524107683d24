package dev.plinth.server.boot.warmup;

import java.io.IOException;

/** Decides when a warm-up takes its next step. */
interface WarmUpPacer {
    /**
     * Waits until nobody else wants the time.
     *
     * @throws IOException if the real member needs what the scratch members hold
     * @throws InterruptedException if the warm-up is no longer wanted
     */
    void awaitTurn() throws IOException, InterruptedException;
}
