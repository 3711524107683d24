package dev.plinth.server.lifecycle;

import java.util.concurrent.CompletableFuture;

/**
 * Records whether a process has finished its warm-up, in which the JVM compiles the code that
 * requests use. The process turns warm once, within a bounded time after its member's start, even
 * if the warm-up fails. Thread-safe.
 */
public final class WarmUpState {
    private final CompletableFuture<Void> warm = new CompletableFuture<>();

    private WarmUpState() {}

    /** Creates the state of a process whose warm-up has not ended. */
    public static WarmUpState cold() {
        return new WarmUpState();
    }

    /** Creates a state that is warm already, for a member that does not warm up. */
    public static WarmUpState warm() {
        WarmUpState warmUpState = new WarmUpState();
        warmUpState.markWarm();
        return warmUpState;
    }

    public boolean isWarm() {
        return warm.isDone();
    }

    /**
     * Runs the action once: now if the process is warm, and otherwise on the thread that ends the
     * warm-up. It must not block, and what it throws is ignored.
     */
    public void whenWarm(Runnable action) {
        var _ = warm.thenRun(action);
    }

    /** Marks the process as warm, and runs the waiting actions. Calling this again does nothing. */
    public void markWarm() {
        warm.complete(null);
    }
}
