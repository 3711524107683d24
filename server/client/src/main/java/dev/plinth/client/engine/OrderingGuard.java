package dev.plinth.client.engine;

import dev.plinth.server.outbound.EndpointList;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;

/**
 * Prevents reads from going back in time when different members serve them. If a response is older
 * than an earlier one, the read is sent again, to another member.
 */
public final class OrderingGuard {
    /** How often each member is asked on average before the read fails. */
    private static final int ATTEMPTS_PER_ENDPOINT = 5;

    private final AtomicLong highestRevision = new AtomicLong();
    private final EndpointList endpoints;
    private final Supplier<RuntimeException> staleFailure;

    /**
     * Creates a guard. {@code staleFailure} creates the failure of a read that got only old
     * responses.
     */
    public OrderingGuard(EndpointList endpoints, Supplier<RuntimeException> staleFailure) {
        this.endpoints = endpoints;
        this.staleFailure = staleFailure;
    }

    /** Records the revision of a response. */
    public void recordRevision(long revision) {
        highestRevision.accumulateAndGet(revision, Math::max);
    }

    /**
     * Repeats a call until the response is recent enough. The client's channel sends each call to
     * the next member in turn, so every attempt can reach another one.
     */
    public <R> CompletableFuture<R> retryWhileStale(
            Supplier<CompletableFuture<R>> call, ToLongFunction<R> revision) {
        return retryWhileStale(call, revision, ATTEMPTS_PER_ENDPOINT * endpoints.current().size());
    }

    private <R> CompletableFuture<R> retryWhileStale(
            Supplier<CompletableFuture<R>> call, ToLongFunction<R> revision, int attemptsLeft) {
        long revisionMin = highestRevision.get();
        return call.get()
                .thenCompose(result -> {
                    if (revision.applyAsLong(result) >= revisionMin) {
                        recordRevision(revision.applyAsLong(result));
                        return CompletableFuture.completedFuture(result);
                    }
                    return attemptsLeft > 1
                            ? retryWhileStale(call, revision, attemptsLeft - 1)
                            : CompletableFuture.failedFuture(staleFailure.get());
                });
    }
}
