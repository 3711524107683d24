package dev.plinth.pagestore;

import dev.plinth.pagestore.error.DatabaseException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Combines the changes of many threads into one write transaction, so that they share a single
 * sync. The first call of a batch waits for others, until the batch is full or a time limit has
 * passed. Then it runs all changes in order of arrival.
 *
 * <p>If a change throws, the transaction rolls back. The other changes run again without it, in
 * several transactions if further ones throw. The caller of the failed change runs it in a separate
 * transaction, and gets the error if it fails again. So a change may run several times, and must
 * have no effects outside the transaction. If a commit fails, all its callers get the error. But if
 * it lacks space, each change is tried separately, so that deletions succeed. If an {@link
 * WriteTransaction#onCommit} action throws, only its own caller gets the exception.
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

    /**
     * How a call ended within its batch.
     *
     * @param thrown what its caller must throw; null for nothing
     */
    private record Outcome(boolean mustRunAlone, @Nullable Throwable thrown) {
        static final Outcome COMMITTED = new Outcome(/* mustRunAlone= */ false, /* thrown= */ null);
        static final Outcome RUN_ALONE = new Outcome(/* mustRunAlone= */ true, /* thrown= */ null);

        static Outcome throwing(Throwable thrown) {
            return new Outcome(/* mustRunAlone= */ false, thrown);
        }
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
        // A thread with an open write transaction would wait for a batch that waits for it. The
        // database reports that mistake. Steps may be undone, so they share no commit with others.
        if (callsMax <= 0 || database.isWritingOnThisThread() || database.isInSteps()) {
            database.update(change);
            return;
        }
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
        Outcome outcome = call.outcome.join();
        if (outcome.mustRunAlone) {
            database.update(change);
        } else if (outcome.thrown != null) {
            Batcher.<RuntimeException>rethrow(outcome.thrown);
        }
    }

    /** Lets no more calls join the batch, and returns those that did. */
    private synchronized List<Call> closeBatch(Batch batch) {
        if (openBatch == batch) {
            openBatch = null;
        }
        return batch.calls;
    }

    /** Throws any exception as it is. Code in other JVM languages can throw checked ones. */
    @SuppressWarnings("unchecked")
    private static <T extends Throwable> void rethrow(Throwable thrown) throws T {
        throw (T) thrown;
    }

    /** Commits all changes that do not throw, and tells each caller how its change ended. */
    private void run(List<Call> calls) {
        Deque<List<Call>> groups = new ArrayDeque<>(List.of(calls));
        while (!groups.isEmpty()) {
            List<Call> group = groups.pop();
            if (group.isEmpty()) {
                continue;
            }
            // For each change that has returned, its actions for after the commit.
            List<List<Runnable>> actions = new ArrayList<>();
            try {
                database.update(transaction -> {
                    for (Call call : group) {
                        call.change.accept(transaction);
                        actions.add(transaction.takeCommitActions());
                    }
                });
            } catch (Throwable e) {
                int failed = actions.size();
                if (failed < group.size()) {
                    group.get(failed).outcome.complete(Outcome.RUN_ALONE);
                    if (group.size() == calls.size()) {
                        List<Call> others = new ArrayList<>(group);
                        others.remove(failed);
                        groups.push(others);
                    } else {
                        // Otherwise, each further failure would repeat all changes before it.
                        groups.push(group.subList(failed + 1, group.size()));
                        groups.push(group.subList(0, failed));
                    }
                } else {
                    Outcome outcome = isLackOfSpace(e) ? Outcome.RUN_ALONE : Outcome.throwing(e);
                    group.forEach(call -> call.outcome.complete(outcome));
                }
                continue;
            }
            for (int i = 0; i < group.size(); i++) {
                group.get(i).outcome.complete(runAfterCommit(actions.get(i)));
            }
        }
    }

    private boolean isLackOfSpace(Throwable thrown) {
        return thrown instanceof DatabaseException.Full
                || (thrown instanceof DatabaseException.Failed && database.acceptsWrites());
    }

    private static Outcome runAfterCommit(List<Runnable> actions) {
        try {
            WriteTransaction.runAll(actions);
            return Outcome.COMMITTED;
        } catch (Throwable e) {
            return Outcome.throwing(e);
        }
    }
}
