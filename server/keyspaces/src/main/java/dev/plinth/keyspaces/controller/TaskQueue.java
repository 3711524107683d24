package dev.plinth.keyspaces.controller;

import dev.plinth.walio.io.Clock;
import java.util.ArrayDeque;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * The tasks and timers of the {@link ReplicaController}. They run in its <em>turns</em>, the calls
 * of its {@code doWork}. The results of proposals, requests and blocking work come back as such
 * tasks, so the controller's state needs no locks. Other threads may only call {@link #post}.
 */
final class TaskQueue {
    /** A delayed task. Timers with the same time run in the {@code order} of their creation. */
    private record Timer(long atNanos, long order, Runnable task) implements Comparable<Timer> {
        @Override
        public int compareTo(Timer other) {
            return atNanos == other.atNanos
                    ? Long.compare(order, other.order)
                    : Long.signum(atNanos - other.atNanos);
        }
    }

    /** Limits how many asynchronous tasks are under way at a time. The others wait in a queue. */
    final class Limiter {
        private final Queue<Runnable> waiting = new ArrayDeque<>();
        private int freeSlots;

        Limiter(int concurrentMax) {
            freeSlots = concurrentMax;
        }

        /**
         * Starts {@code task} when a slot is free, and runs {@code done} or {@code failed} in a
         * turn of the controller once its stage has completed.
         */
        <T> void run(
                Supplier<CompletionStage<T>> task, Consumer<T> done, Consumer<Throwable> failed) {
            waiting.add(() -> {
                CompletionStage<T> stage = task.get();
                onCompletion(stage, _ -> releaseSlot(), _ -> releaseSlot());
                onCompletion(stage, done, failed);
            });
            startNext();
        }

        private void releaseSlot() {
            freeSlots++;
            startNext();
        }

        private void startNext() {
            while (freeSlots > 0 && !waiting.isEmpty()) {
                freeSlots--;
                waiting.remove().run();
            }
        }
    }

    private final Queue<Runnable> posted = new ConcurrentLinkedQueue<>();
    private final Queue<Timer> timers = new PriorityQueue<>();
    private final Executor workers;
    private final Clock clock;
    private final Runnable waker;
    private long timerCount;

    TaskQueue(Executor workers, Clock clock, Runnable waker) {
        this.workers = workers;
        this.clock = clock;
        this.waker = waker;
    }

    /** Runs a task in a turn of the controller, and wakes the controller. */
    void post(Runnable task) {
        posted.add(task);
        waker.run();
    }

    void schedule(long delayNanos, Runnable task) {
        timers.add(new Timer(clock.monotonicNanos() + delayNanos, timerCount++, task));
    }

    /**
     * Runs {@code done} or {@code failed} in a turn of the controller, once the stage has
     * completed.
     */
    <T> void onCompletion(CompletionStage<T> stage, Consumer<T> done, Consumer<Throwable> failed) {
        var _ =
                stage.whenComplete((result, failure) ->
                        post(() -> {
                            if (failure == null) {
                                done.accept(result);
                            } else {
                                failed.accept(unwrapped(failure));
                            }
                        }));
    }

    private static Throwable unwrapped(Throwable failure) {
        Throwable cause = failure.getCause();
        return failure instanceof CompletionException && cause != null ? cause : failure;
    }

    /** Runs blocking work on a worker thread. */
    <T> CompletionStage<T> runOnWorker(Callable<T> work) {
        CompletableFuture<T> done = new CompletableFuture<>();
        workers.execute(() -> {
            try {
                done.complete(work.call());
            } catch (Exception | Error e) {
                // Catch errors too: a failure with one keyspace's files must not stop the other
                // keyspaces.
                done.completeExceptionally(e);
            }
        });
        return done;
    }

    /** Runs the timers that are due and the posted tasks, and returns their number. */
    int run() {
        int done = 0;
        long now = clock.monotonicNanos();
        for (Timer next = timers.peek();
                next != null && next.atNanos() - now <= 0;
                next = timers.peek()) {
            timers.remove().task().run();
            done++;
        }
        for (Runnable next = posted.poll(); next != null; next = posted.poll()) {
            next.run();
            done++;
        }
        return done;
    }

    /** Returns the time until the next timer is due; {@code Long.MAX_VALUE} if there is none. */
    long idleNanos() {
        Timer next = timers.peek();
        return next == null ? Long.MAX_VALUE : Math.max(0, next.atNanos() - clock.monotonicNanos());
    }
}
