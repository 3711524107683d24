package dev.plinth.client.engine;

import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Holds the calls that wait for an authentication token, and sends them in the order in which they
 * were made. Callbacks on the token's future would not do: they run in reverse order, and a new
 * call could overtake them. Thread-safe.
 */
final class TokenWaiters {
    private record Waiter(CompletableFuture<String> token, Runnable proceed) {}

    /** A call stays here until it has been sent, so that later ones line up behind it. */
    private final Queue<Waiter> waiters = new ArrayDeque<>();

    /** Whether {@link #waiters} is empty, for reading without the lock. */
    private volatile boolean isEmpty = true;

    /** Whether a thread is sending the waiting calls. */
    private boolean isDraining;

    /** Runs {@code proceed} once the token is done and all earlier calls have proceeded. */
    void add(CompletableFuture<String> token, Runnable proceed) {
        if (isEmpty && token.isDone()) {
            proceed.run();
            return;
        }
        synchronized (this) {
            waiters.add(new Waiter(token, proceed));
            isEmpty = false;
        }
        var _ = token.whenComplete((_, _) -> drain());
    }

    private void drain() {
        for (Waiter next = claimNext(/* hasSentPrevious= */ false);
                next != null;
                next = claimNext(/* hasSentPrevious= */ true)) {
            next.proceed().run();
        }
    }

    /**
     * Returns the first waiter if its token is done and no other thread is sending; otherwise null.
     *
     * @param hasSentPrevious whether the caller has just sent the previous waiter, which this
     *     method then removes
     */
    private synchronized @Nullable Waiter claimNext(boolean hasSentPrevious) {
        if (hasSentPrevious) {
            waiters.remove();
        } else if (isDraining) {
            return null;
        }
        Waiter first = waiters.peek();
        isEmpty = first == null;
        isDraining = first != null && first.token().isDone();
        return isDraining ? first : null;
    }
}
