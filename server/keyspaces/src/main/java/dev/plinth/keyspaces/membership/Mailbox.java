package dev.plinth.keyspaces.membership;

import dev.plinth.server.state.result.RefusedException;
import dev.plinth.walio.io.Clock;
import java.util.Queue;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Consumer;

/**
 * Passes tasks from any thread to the thread of the {@link MembershipController}, and provides the
 * clock for that controller's deadlines. Any thread may use it.
 */
final class Mailbox {
    /** A time on the clock of {@link #now} that is never reached. */
    static final long NEVER = Long.MAX_VALUE;

    private final Queue<Runnable> work = new ConcurrentLinkedQueue<>();
    private final Clock clock;
    private final long startNanos;
    private volatile Runnable waker = () -> {};

    Mailbox(Clock clock) {
        this.clock = clock;
        this.startNanos = clock.monotonicNanos();
    }

    /** Returns the nanoseconds since this mailbox was created. */
    long now() {
        return clock.monotonicNanos() - startNanos;
    }

    void setWaker(Runnable newWaker) {
        waker = newWaker;
    }

    void wake() {
        waker.run();
    }

    void post(Runnable task) {
        work.add(task);
        wake();
    }

    /**
     * Runs {@code onSuccess} or {@code onFailure} on the controller's thread, once the stage has
     * completed.
     */
    <T> void onCompletion(
            CompletionStage<T> stage, Consumer<T> onSuccess, Consumer<RefusedException> onFailure) {
        var _ =
                stage.whenComplete((result, failure) ->
                        post(
                                failure == null
                                        ? () -> onSuccess.accept(result)
                                        : () -> onFailure.accept(RefusedException.of(failure))));
    }

    /** Runs the posted tasks, and returns their number. Only for the controller's thread. */
    int runAll() {
        int done = 0;
        for (Runnable task; (task = work.poll()) != null; done++) {
            task.run();
        }
        return done;
    }
}
