package dev.plinth.client.engine;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Holds the authentication token that is sent with every call: none, one supplied by the program,
 * or one that a server issued for a user name and password. Concurrent calls that need a new token
 * share one request.
 */
final class TokenCache {
    /** Supplies new tokens. The empty string stands for no token. */
    interface Source {
        CompletableFuture<String> fetch();
    }

    /** For clients without authentication. */
    static final Source NO_AUTHENTICATION = () -> CompletableFuture.completedFuture("");

    private final Source source;

    /** The token for calls, which may still be on its way; null if one must be fetched. */
    private @Nullable CompletableFuture<String> latest;

    /** The token that {@link #fresh} is fetching. It replaces {@link #latest} when it arrives. */
    private @Nullable CompletableFuture<String> next;

    TokenCache(Source source) {
        this.source = source;
    }

    /**
     * Gets tokens from the program.
     *
     * @param tasks runs the program's code. That code may block, and the thread that asks for a
     *     token may hold locks
     */
    static Source fromSupplier(Supplier<String> tokenSupplier, Executor tasks) {
        return () ->
                CompletableFuture.supplyAsync(
                        () -> {
                            String token = tokenSupplier.get();
                            if (token == null) {
                                throw new IllegalStateException("the program supplied no token");
                            }
                            return token;
                        },
                        tasks);
    }

    /** Returns the current token. Fetches one if there is none yet or the last attempt failed. */
    CompletableFuture<String> current() {
        CompletableFuture<String> fetched;
        synchronized (this) {
            CompletableFuture<String> known = latest;
            if (known != null && !known.isCompletedExceptionally()) {
                return known;
            }
            fetched = new CompletableFuture<>();
            latest = fetched;
        }
        fetch(fetched);
        return fetched;
    }

    /** Returns a replacement for a rejected token. Another call may already have fetched it. */
    CompletableFuture<String> replace(String refused) {
        synchronized (this) {
            CompletableFuture<String> known = latest;
            if (known != null && known.isDone() && !known.isCompletedExceptionally()) {
                if (known.resultNow().equals(refused)) {
                    latest = null;
                }
            }
        }
        return current();
    }

    /**
     * Returns a new token for a stream that is about to be opened. The stream needs a token that
     * stays valid for long, because it cannot change its token, and servers check it for each
     * request. Other calls use the current token until the new one arrives.
     */
    CompletableFuture<String> fresh() {
        CompletableFuture<String> fetched;
        synchronized (this) {
            CompletableFuture<String> known = latest;
            if (known == null || !known.isDone() || known.isCompletedExceptionally()) {
                return current();
            }
            CompletableFuture<String> pendingFetch = next;
            if (pendingFetch != null && !pendingFetch.isDone()) {
                return pendingFetch;
            }
            fetched = new CompletableFuture<>();
            next = fetched;
        }
        var _ =
                fetched.whenComplete((_, failure) -> {
                    if (failure == null) {
                        setLatest(fetched);
                    }
                });
        fetch(fetched);
        return fetched;
    }

    private synchronized void setLatest(CompletableFuture<String> fetched) {
        latest = fetched;
    }

    private void fetch(CompletableFuture<String> into) {
        var _ =
                source.fetch()
                        .whenComplete((token, failure) -> {
                            if (failure == null) {
                                into.complete(token);
                            } else {
                                into.completeExceptionally(
                                        failure instanceof CompletionException wrapped
                                                        && wrapped.getCause() != null
                                                ? wrapped.getCause()
                                                : failure);
                            }
                        });
    }
}
