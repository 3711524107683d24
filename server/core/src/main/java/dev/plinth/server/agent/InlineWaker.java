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
    private final int pendingTasksMax;
    private final List<TurnTask> turnTasks = new ArrayList<>();

    /**
     * @param shortTurn runs in place of {@link Agent#doWork}. It must not block, and must wake the
     *     agent's own thread for the work that it leaves
     * @param onFailure called if a short turn throws
     * @param eventLoops the event loops; the first one serves the peers
     * @param pendingTasksMax an event loop gets no turn while at least this many tasks wait there
     */
    public InlineWaker(
            CallerRunsAgent agent,
            IntSupplier shortTurn,
            AgentThread.FailureHandler onFailure,
            Iterable<EventExecutor> eventLoops,
            int pendingTasksMax) {
        this.agent = agent;
        this.shortTurn = shortTurn;
        this.onFailure = onFailure;
        this.pendingTasksMax = pendingTasksMax;
        for (EventExecutor loop : eventLoops) {
            turnTasks.add(new TurnTask(loop));
        }
    }

    @Override
    public void wake() {
        agent.wake();
    }

    /** If the caller is an event loop, queues a short turn there. Otherwise, wakes the agent. */
    @Override
    public void runSoon() {
        for (int i = 0; i < turnTasks.size(); i++) {
            if (turnTasks.get(i).loop.inEventLoop()) {
                turnTasks.get(i).schedule();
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
    public void runOnPeerLoop() {
        if (turnTasks.isEmpty()) {
            wake();
        } else {
            turnTasks.getFirst().schedule();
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
            return pendingTasksMax == Integer.MAX_VALUE
                    || !(loop instanceof SingleThreadEventExecutor executor)
                    || executor.pendingTasks() < pendingTasksMax;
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
