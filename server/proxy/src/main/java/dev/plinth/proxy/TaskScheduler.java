package dev.plinth.proxy;

/** Runs tasks on another thread. */
@FunctionalInterface
interface TaskScheduler {
    /**
     * Runs a task after a delay.
     *
     * @param delayNanos 0 to run it as soon as possible
     */
    void schedule(long delayNanos, Runnable task);
}
