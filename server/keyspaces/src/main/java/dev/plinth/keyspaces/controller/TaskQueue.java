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
 * Brings the results of proposals, requests and blocking work back into the controller's turns, so
 * that its state needs no locks. It also runs the controller's timers. Only {@link #post} is for
 * other threads.
 */
final class TaskQueue {
    private record Timer(long atNanos, long order, Runnable task) implements Comparable<Timer> {
        @Override
        public int compareTo(Timer other) {
            return atNanos == other.atNanos
                    ? Long.compare(order, other.order)
                    : Long.signum(atNanos - other.atNanos);
        }
    }

    /** Lets only so many of its tasks run at a time. */
    final class Limiter {
        private final Queue<Runnable> waiting = new ArrayDeque<>();
        private int free;

        Limiter(int width) {
            free = width;
        }

        <T> void run(
                Supplier<CompletionStage<T>> task, Consumer<T> done, Consumer<Throwable> failed) {
            waiting.add(() -> {
                CompletionStage<T> stage = task.get();
                then(stage, _ -> ended(), _ -> ended());
                then(stage, done, failed);
            });
            startNext();
        }

        private void ended() {
            free++;
            startNext();
        }

        private void startNext() {
            while (free > 0 && !waiting.isEmpty()) {
                free--;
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

    void post(Runnable task) {
        posted.add(task);
        waker.run();
    }

    void after(long nanos, Runnable task) {
        timers.add(new Timer(clock.monotonicNanos() + nanos, timerCount++, task));
    }

    /**
     * Runs {@code done} or {@code failed} in a turn of the controller, once the stage has
     * completed.
     */
    <T> void then(CompletionStage<T> stage, Consumer<T> done, Consumer<Throwable> failed) {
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

    /** Runs work that blocks on another thread. */
    <T> CompletionStage<T> blocking(Callable<T> work) {
        CompletableFuture<T> done = new CompletableFuture<>();
        workers.execute(() -> {
            try {
                done.complete(work.call());
            } catch (Exception | Error e) {
                // Whatever fails with one keyspace's files, the others go on.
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

    long idleNanos() {
        Timer next = timers.peek();
        return next == null ? Long.MAX_VALUE : Math.max(0, next.atNanos() - clock.monotonicNanos());
    }
}
