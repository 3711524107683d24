package dev.plinth.keyspaces.membership;

import dev.plinth.server.state.result.RefusedException;
import dev.plinth.walio.io.Clock;
import java.util.Queue;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Consumer;

/**
 * Passes tasks from any thread to the thread of the {@link MembershipController}, and is that
 * agent's clock. Any thread.
 */
final class Mailbox {
    static final long NEVER = Long.MAX_VALUE;

    private final Queue<Runnable> work = new ConcurrentLinkedQueue<>();
    private final Clock clock;
    private final long startNanos;
    private volatile Runnable waker = () -> {};

    Mailbox(Clock clock) {
        this.clock = clock;
        this.startNanos = clock.monotonicNanos();
    }

    /** Nanoseconds since the start. */
    long now() {
        return clock.monotonicNanos() - startNanos;
    }

    void wakeWith(Runnable newWaker) {
        waker = newWaker;
    }

    void wake() {
        waker.run();
    }

    void post(Runnable task) {
        work.add(task);
        wake();
    }

    /** Runs {@code next} or {@code failed} on the agent's thread, once the stage has completed. */
    <T> void then(CompletionStage<T> stage, Consumer<T> next, Consumer<RefusedException> failed) {
        var _ =
                stage.whenComplete((result, failure) ->
                        post(
                                failure == null
                                        ? () -> next.accept(result)
                                        : () -> failed.accept(RefusedException.of(failure))));
    }

    /** Runs the posted tasks, and returns their number. Only for the agent's thread. */
    int runAll() {
        int done = 0;
        for (Runnable task; (task = work.poll()) != null; done++) {
            task.run();
        }
        return done;
    }
}
