package dev.plinth.keyspaces.links.sockets;

import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * Runs tasks in the order of their arrival, and at most {@code tasksMax} at a time. Any thread may
 * use it.
 */
final class TaskLimiter implements Executor {
    private final Executor threads;

    // Guarded by this.
    private final Queue<Runnable> waiting = new ArrayDeque<>();
    private int freeSlots;

    TaskLimiter(int tasksMax, Executor threads) {
        this.freeSlots = tasksMax;
        this.threads = threads;
    }

    @Override
    public void execute(Runnable task) {
        synchronized (this) {
            if (freeSlots == 0) {
                waiting.add(task);
                return;
            }
            freeSlots--;
        }
        start(task);
    }

    /**
     * Runs a task, and then the waiting tasks on the same thread. The thread may have a low
     * priority by then, which any thread that it started would inherit. So the remaining tasks go
     * back to the executor only after an exception or an interrupt.
     */
    private void start(Runnable first) {
        threads.execute(() -> {
            Runnable next = first;
            try {
                do {
                    try {
                        next.run();
                    } finally {
                        next = nextTaskOrFreeSlot();
                    }
                } while (next != null && !Thread.currentThread().isInterrupted());
            } finally {
                if (next != null) {
                    start(next);
                }
            }
        });
    }

    private synchronized @Nullable Runnable nextTaskOrFreeSlot() {
        Runnable next = waiting.poll();
        if (next == null) {
            freeSlots++;
        }
        return next;
    }
}
