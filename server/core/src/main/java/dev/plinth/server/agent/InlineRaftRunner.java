package dev.plinth.server.agent;

import io.netty.util.concurrent.EventExecutor;
import io.netty.util.concurrent.SingleThreadEventExecutor;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Lets the threads that bring work run the raft loop's turns. A socket's thread does so when it has
 * read from all of its connections, so one turn takes everything that has arrived.
 */
public final class InlineRaftRunner implements RaftWaker {
    /** The next turn of an agent on one event loop. */
    private record Turn(
            CallerRunsAgent agent, EventExecutor loop, int tasksMax, AtomicBoolean isScheduled)
            implements Runnable {
        boolean schedule() {
            if (isScheduled.getAndSet(true) || (hasRoom() && isTaken())) {
                return true;
            }
            // The caller now wakes the agent's thread, also for those who have seen the flag.
            isScheduled.set(false);
            return false;
        }

        private boolean hasRoom() {
            return tasksMax == Integer.MAX_VALUE
                    || !(loop instanceof SingleThreadEventExecutor queue)
                    || queue.pendingTasks() < tasksMax;
        }

        private boolean isTaken() {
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
            agent.runInline();
        }
    }

    private final CallerRunsAgent raft;
    private final Runnable ownThread;
    private final List<Turn> inlineTurns = new ArrayList<>();
    private final List<Turn> applyTurns = new ArrayList<>();

    /**
     * @param ownThread wakes the raft loop's own thread
     * @param sockets the event loops; the first one has the peers
     * @param tasksMax a loop gets no turn while so many tasks wait there
     */
    public InlineRaftRunner(
            CallerRunsAgent raft,
            CallerRunsAgent apply,
            Runnable ownThread,
            Iterable<EventExecutor> sockets,
            int tasksMax) {
        this.raft = raft;
        this.ownThread = ownThread;
        for (EventExecutor loop : sockets) {
            inlineTurns.add(new Turn(raft, loop, tasksMax, new AtomicBoolean()));
            applyTurns.add(new Turn(apply, loop, tasksMax, new AtomicBoolean()));
        }
    }

    @Override
    public void wake() {
        ownThread.run();
    }

    @Override
    public void runSoon() {
        if (!scheduleHere(inlineTurns)) {
            wake();
        }
    }

    @Override
    public void runWithPeers() {
        if (inlineTurns.isEmpty() || !inlineTurns.getFirst().schedule()) {
            wake();
        }
    }

    @Override
    public boolean appliesSoon() {
        return scheduleHere(applyTurns);
    }

    private static boolean scheduleHere(List<Turn> turns) {
        for (int i = 0; i < turns.size(); i++) {
            if (turns.get(i).loop().inEventLoop()) {
                return turns.get(i).schedule();
            }
        }
        return false;
    }

    @Override
    public void runNow() {
        raft.runInline();
    }
}
