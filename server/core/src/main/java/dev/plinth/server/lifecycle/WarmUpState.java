package dev.plinth.server.lifecycle;

import java.util.concurrent.CompletableFuture;

/**
 * Whether a process has finished its warm-up. It turns warm once, within a bounded time after its
 * member's start, and also if the warm-up fails. Any thread.
 */
public final class WarmUpState {
    private final CompletableFuture<Void> warm = new CompletableFuture<>();

    private WarmUpState() {}

    /** For a process whose warm-up has not ended. */
    public static WarmUpState cold() {
        return new WarmUpState();
    }

    /** For a member that does not warm up. */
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

    /** Calling it again does nothing. */
    public void markWarm() {
        warm.complete(null);
    }
}
