package dev.plinth.server.boot.warmup;

/** Decides when a warm-up takes its next step. */
interface Pace {
    /**
     * Waits until nobody else wants the time.
     *
     * @throws InterruptedException if the warm-up is no longer wanted
     */
    void awaitTurn() throws InterruptedException;
}
