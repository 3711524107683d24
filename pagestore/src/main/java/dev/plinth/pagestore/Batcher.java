package dev.plinth.pagestore;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Combines the changes of many threads into one write transaction, so that they share a single
 * sync. The first call of a batch waits for others, until the batch is full or a time limit has
 * passed. Then it runs all changes in order of arrival.
 *
 * <p>If a change throws, the transaction rolls back. The other changes run again without it. The
 * caller of the failed change then runs it in a separate transaction, and gets the error if it
 * fails again. So a change may run several times, and must have no effects outside the transaction.
 * If the commit fails, all callers get the error.
 *
 * <p>Any thread may call it.
 */
public final class Batcher {
    private final Database database;
    private final int callsMax;
    private final long delayNanosMax;

    /** The batch that new calls join; null if the next call starts one. */
    private @Nullable Batch openBatch;

    private static final class Batch {
        final List<Call> calls = new ArrayList<>();

        /**
         * Completes with true when the batch is full, or with false when the time limit has passed.
         */
        final CompletableFuture<Boolean> full = new CompletableFuture<>();
    }

    private record Call(Consumer<WriteTransaction> change, CompletableFuture<Outcome> outcome) {}

    /** How a call ended within its batch. */
    private enum Outcome {
        COMMITTED,
        RUN_ALONE
    }

    /**
     * Creates a batcher.
     *
     * @param callsMax most calls in a batch; 0 or less gives each call a separate transaction
     * @param delayNanosMax longest time that the first call waits for others
     */
    public Batcher(Database database, int callsMax, long delayNanosMax) {
        this.database = database;
        this.callsMax = callsMax;
        this.delayNanosMax = delayNanosMax;
    }

    /** Creates a batcher with bbolt's defaults: 1000 calls, 10 ms. */
    public static Batcher withDefaults(Database database) {
        return new Batcher(database, 1000, TimeUnit.MILLISECONDS.toNanos(10));
    }

    /** Runs a change together with those of other threads. Returns when it is committed. */
    public void update(Consumer<WriteTransaction> change) {
        if (callsMax <= 0) {
            database.update(change);
            return;
        }
        // Throw if this thread is inside Database.update: it could wait for a batch that waits for
        // this thread.
        database.requireOutsideUpdate();
        Call call = new Call(change, new CompletableFuture<>());
        Batch batch;
        boolean isFirstCall;
        synchronized (this) {
            Batch current = openBatch;
            isFirstCall = current == null;
            batch = current == null ? new Batch() : current;
            batch.calls.add(call);
            boolean isFull = batch.calls.size() >= callsMax;
            openBatch = isFull ? null : batch;
            if (isFull) {
                batch.full.complete(true);
            }
        }
        if (isFirstCall) {
            batch.full.completeOnTimeout(false, delayNanosMax, TimeUnit.NANOSECONDS).join();
            run(closeBatch(batch));
        }
        if (await(call) == Outcome.RUN_ALONE) {
            database.update(change);
        }
    }

    /** Lets no more calls join the batch, and returns those that did. */
    private synchronized List<Call> closeBatch(Batch batch) {
        if (openBatch == batch) {
            openBatch = null;
        }
        return batch.calls;
    }

    private static Outcome await(Call call) {
        try {
            return call.outcome.join();
        } catch (CompletionException e) {
            if (e.getCause() instanceof RuntimeException cause) {
                throw cause;
            }
            if (e.getCause() instanceof Error cause) {
                throw cause;
            }
            throw e;
        }
    }

    /** Commits all changes that do not throw, and tells each caller how its change ended. */
    private void run(List<Call> calls) {
        List<Call> remaining = new ArrayList<>(calls);
        while (!remaining.isEmpty()) {
            int[] successCount = {0};
            try {
                database.update(transaction -> {
                    for (Call call : remaining) {
                        call.change.accept(transaction);
                        successCount[0]++;
                    }
                });
            } catch (RuntimeException | Error e) {
                if (successCount[0] == remaining.size()) {
                    // No change failed, so the commit did.
                    remaining.forEach(call -> call.outcome.completeExceptionally(e));
                    return;
                }
                // The change after the successful ones has thrown. Retry the batch without it.
                remaining.remove(successCount[0]).outcome.complete(Outcome.RUN_ALONE);
                continue;
            }
            remaining.forEach(call -> call.outcome.complete(Outcome.COMMITTED));
            return;
        }
    }
}
