package dev.plinth.keyspaces.links.sockets;

import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.Executor;

/** Runs tasks in the order of their arrival, and only some at a time. Any thread. */
final class FewAtOnce implements Executor {
    private final Executor threads;

    // Guarded by this.
    private final Queue<Runnable> waiting = new ArrayDeque<>();
    private int free;

    FewAtOnce(int tasksMax, Executor threads) {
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

    private void start(Runnable task) {
        threads.execute(() -> {
            try {
                task.run();
            } finally {
                startNext();
            }
        });
    }

    private void startNext() {
        Runnable next;
        synchronized (this) {
            next = waiting.poll();
            if (next == null) {
                free++;
                return;
            }
        }
        start(next);
    }
}
