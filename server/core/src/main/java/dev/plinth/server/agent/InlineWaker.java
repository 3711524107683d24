package dev.plinth.server.agent;

import io.netty.util.concurrent.EventExecutor;
import io.netty.util.concurrent.SingleThreadEventExecutor;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.IntSupplier;

/**
 * Wakes an agent, or runs one of its short turns on the caller's thread or an event loop. A short
 * turn is a variant of {@link Agent#doWork} that never blocks. An event loop runs such a turn after
 * it has read from all of its connections, so one turn takes everything that has arrived.
 */
public final class InlineWaker implements AgentWaker {
    private final CallerRunsAgent agent;
    private final IntSupplier shortTurn;
    private final AgentThread.FailureHandler onFailure;
    private final int tasksMax;
    private final List<TurnTask> tasks = new ArrayList<>();

    /**
     * @param shortTurn runs in place of {@link Agent#doWork}. It must not block, and must wake the
     *     agent's own thread for the work that it leaves
     * @param onFailure called if a short turn throws
     * @param sockets the event loops; the first one serves the peers
     * @param tasksMax an event loop gets no turn while so many tasks wait there
     */
    public InlineWaker(
            CallerRunsAgent agent,
            IntSupplier shortTurn,
            AgentThread.FailureHandler onFailure,
            Iterable<EventExecutor> sockets,
            int tasksMax) {
        this.agent = agent;
        this.shortTurn = shortTurn;
        this.onFailure = onFailure;
        this.tasksMax = tasksMax;
        for (EventExecutor loop : sockets) {
            tasks.add(new TurnTask(loop));
        }
    }

    @Override
    public void wake() {
        agent.wake();
    }

    @Override
    public void runSoon() {
        for (int i = 0; i < tasks.size(); i++) {
            if (tasks.get(i).loop.inEventLoop()) {
                tasks.get(i).schedule();
                return;
            }
        }
        wake();
    }

    @Override
    public void runNow() {
        try {
            agent.runInline(shortTurn);
        } catch (Throwable cause) {
            onFailure.agentFailed(agent.name(), cause);
        }
    }

    @Override
    public void runWithPeers() {
        if (tasks.isEmpty()) {
            wake();
        } else {
            tasks.getFirst().schedule();
        }
    }

    @Override
    public void runBlocking() {
        agent.runBlocking();
    }

    /** The agent's next turn on one event loop. It is in that loop's queue at most once. */
    private final class TurnTask implements Runnable {
        private final EventExecutor loop;
        private final AtomicBoolean isScheduled = new AtomicBoolean();

        TurnTask(EventExecutor loop) {
            this.loop = loop;
        }

        /** Queues this task, or wakes the agent's own thread if the loop does not take it. */
        void schedule() {
            if (isScheduled.getAndSet(true) || (hasRoom() && trySubmit())) {
                return;
            }
            // Wake only after clearing the flag: other threads may have found it set and returned,
            // and this wake-up must cover their work too.
            isScheduled.set(false);
            wake();
        }

        private boolean hasRoom() {
            return tasksMax == Integer.MAX_VALUE
                    || !(loop instanceof SingleThreadEventExecutor queue)
                    || queue.pendingTasks() < tasksMax;
        }

        private boolean trySubmit() {
            try {
                loop.execute(this);
                return true;
            } catch (RejectedExecutionException _) {
                return false;
            }
        }

        @Override
        public void run() {
            isScheduled.set(false);
            runNow();
        }
    }
}
