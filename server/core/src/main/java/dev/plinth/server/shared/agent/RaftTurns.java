package dev.plinth.server.shared.agent;

import io.netty.util.concurrent.EventExecutor;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Lets the threads that bring work run the raft loop's turns. A socket's thread does so when it has
 * read from all of its connections, so one turn takes everything that has arrived.
 */
public final class RaftTurns implements RaftWaker {
    /** The next turn of an agent on one event loop. */
    private record Turn(SharedAgent agent, EventExecutor loop, AtomicBoolean isScheduled)
            implements Runnable {
        boolean schedule() {
            try {
                if (!isScheduled.getAndSet(true)) {
                    loop.execute(this);
                }
                return true;
            } catch (RejectedExecutionException _) {
                isScheduled.set(false);
                return false;
            }
        }

        @Override
        public void run() {
            isScheduled.set(false);
            agent.runAsGuest();
        }
    }

    private final SharedAgent raft;
    private final Runnable ownThread;
    private final List<Turn> raftTurns = new ArrayList<>();
    private final List<Turn> applyTurns = new ArrayList<>();

    /**
     * @param ownThread wakes the raft loop's own thread
     * @param sockets the event loops; the first one has the peers
     */
    public RaftTurns(
            SharedAgent raft,
            SharedAgent apply,
            Runnable ownThread,
            Iterable<EventExecutor> sockets) {
        this.raft = raft;
        this.ownThread = ownThread;
        for (EventExecutor loop : sockets) {
            raftTurns.add(new Turn(raft, loop, new AtomicBoolean()));
            applyTurns.add(new Turn(apply, loop, new AtomicBoolean()));
        }
    }

    @Override
    public void wake() {
        ownThread.run();
    }

    @Override
    public void runSoon() {
        if (!scheduleHere(raftTurns)) {
            wake();
        }
    }

    @Override
    public void runWithPeers() {
        if (raftTurns.isEmpty() || !raftTurns.getFirst().schedule()) {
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
        raft.runAsGuest();
    }
}
