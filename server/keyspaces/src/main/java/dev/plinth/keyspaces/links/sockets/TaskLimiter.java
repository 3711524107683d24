package dev.plinth.keyspaces.links.sockets;

import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/** Runs tasks in the order of their arrival, and only some at a time. Any thread. */
final class TaskLimiter implements Executor {
    private final Executor threads;

    // Guarded by this.
    private final Queue<Runnable> waiting = new ArrayDeque<>();
    private int free;

    TaskLimiter(int tasksMax, Executor threads) {
        this.free = tasksMax;
        this.threads = threads;
    }

    @Override
    public void execute(Runnable task) {
        synchronized (this) {
            if (free == 0) {
                waiting.add(task);
                return;
            }
            free--;
        }
        start(task);
    }

    /**
     * Runs a task, and then the waiting tasks on the same thread. A new thread that this one
     * started would inherit its low priority.
     */
    private void start(Runnable first) {
        threads.execute(() -> {
            Runnable next = first;
            try {
                do {
                    try {
                        next.run();
                    } finally {
                        next = poll();
                    }
                } while (next != null && !Thread.currentThread().isInterrupted());
            } finally {
                if (next != null) {
                    start(next);
                }
            }
        });
    }

    private synchronized @Nullable Runnable poll() {
        Runnable next = waiting.poll();
        if (next == null) {
            free++;
        }
        return next;
    }
}
