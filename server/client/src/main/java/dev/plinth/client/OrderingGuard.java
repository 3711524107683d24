package dev.plinth.client;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Prevents reads from going back in time when different members answer them. If a response is older
 * than an earlier one, the read is sent again, to another member.
 */
final class OrderingGuard {
    /** How often each member is asked on average before the read fails. */
    private static final int ROUNDS = 5;

    private final AtomicLong greatest = new AtomicLong();
    private final Calls calls;

    OrderingGuard(Calls calls) {
        this.calls = calls;
    }

    /** Records the revision of a response. */
    void saw(Header header) {
        greatest.accumulateAndGet(header.revision(), Math::max);
    }

    /**
     * Repeats a call until the response is recent enough. The client's channel sends each call to
     * the next member in turn, so every attempt can reach another one.
     */
    <R> CompletableFuture<R> ordered(
            Supplier<CompletableFuture<R>> call, Function<R, Header> header) {
        return ordered(call, header, ROUNDS * calls.endpoints());
    }

    private <R> CompletableFuture<R> ordered(
            Supplier<CompletableFuture<R>> call, Function<R, Header> header, int attempts) {
        long least = greatest.get();
        return call.get()
                .thenCompose(result -> {
                    if (header.apply(result).revision() >= least) {
                        saw(header.apply(result));
                        return CompletableFuture.completedFuture(result);
                    }
                    return attempts > 1
                            ? ordered(call, header, attempts - 1)
                            : CompletableFuture.failedFuture(
                                    EtcdException.of(Reason.STALE_MEMBERS));
                });
    }
}
