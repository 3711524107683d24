package dev.plinth.server.sim.operator;

import static dev.plinth.server.sim.SimulationOptions.MILLI;

import dev.plinth.server.agent.Agent;
import dev.plinth.server.agent.AgentRunner;
import dev.plinth.server.backup.SharedBackups;
import dev.plinth.server.boot.engine.MemberThreads;
import dev.plinth.server.lifecycle.RunningParts;
import dev.plinth.server.replication.consensus.StoredIndex.NotStoredException;
import dev.plinth.server.sim.Timeline;
import dev.plinth.server.sim.admission.SimulatedTimer;
import dev.plinth.server.threads.CallThreads;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeoutException;

/** Runs the agents and tasks of one store as events of its process. */
final class EventThreads implements AgentRunner, SharedBackups.Threads {
    private static final long NEVER = Long.MAX_VALUE;
    private static final long WAKE_NANOS = 100_000;
    private static final long TASK_NANOS = MILLI;

    /** Background work that only polls runs less often than on a real machine. */
    private static final long POLL_NANOS_MIN = 250 * MILLI;

    private final MemberProcess process;
    private final Timeline time;
    private final Queue<Runnable> tasks = new ArrayDeque<>();
    private boolean isClosed;

    EventThreads(MemberProcess process) {
        this.process = process;
        this.time = process.world.time;
    }

    /** The threads of a store. They end with its parts. */
    MemberThreads ofStore(RunningParts parts) {
        parts.onClose("tasks", this);
        Executor pool = this::execute;
        CallThreads calls =
                new CallThreads(
                        pool,
                        pool,
                        new Semaphore(1),
                        pool,
                        pool,
                        new SimulatedTimer(time, process.machine.clock, pool));
        return new MemberThreads(pool, pool, () -> calls, this, List.of());
    }

    /** Runs tasks soon, in their order. */
    void execute(Runnable task) {
        tasks.add(task);
        process.after(process.random.nextLong(TASK_NANOS), this::runNextTask);
    }

    private void runNextTask() {
        Runnable task = tasks.poll();
        if (task != null && !isClosed) {
            task.run();
        }
    }

    @Override
    public Executor uploads() {
        return this::execute;
    }

    @Override
    public Executor maintenance() {
        return this::execute;
    }

    @Override
    public Future<?> schedule(long nanos, Runnable task) {
        CompletableFuture<Void> alarm = new CompletableFuture<>();
        process.after(
                nanos,
                () -> {
                    if (!alarm.isCancelled()) {
                        task.run();
                    }
                });
        return alarm;
    }

    @Override
    public void await(Future<?> result, long nanos) throws TimeoutException {
        for (int due = tasks.size(); due > 0 && !hasFailed() && !result.isDone(); due--) {
            runNextTask();
        }
        if (!result.isDone()) {
            throw new TimeoutException();
        }
    }

    @Override
    public void close() {
        isClosed = true;
    }

    @Override
    public void agentFailed(String name, Throwable cause) {
        process.fail(cause);
    }

    @Override
    public boolean hasFailed() {
        return !process.isAlive();
    }

    @Override
    public boolean runsAgentsMeanwhile() {
        return false;
    }

    @Override
    public Driver newDriver(Agent agent, Work work) {
        return new Turns(agent, work);
    }

    private final class Turns implements Driver {
        private final Agent agent;
        private final Work work;
        private boolean isRunning;
        private long dueAt = NEVER;

        Turns(Agent agent, Work work) {
            this.agent = agent;
            this.work = work;
        }

        @Override
        public void start() {
            isRunning = true;
            wake();
        }

        @Override
        public void wake() {
            plan(process.random.nextLong(work == Work.LOG ? TASK_NANOS : WAKE_NANOS));
        }

        private void plan(long nanos) {
            long at = time.now() + Math.max(1, nanos);
            if (!isRunning || at >= dueAt) {
                return;
            }
            dueAt = at;
            process.after(at - time.now(), () -> turn(at));
        }

        private void turn(long at) {
            if (dueAt != at || !isRunning) {
                return;
            }
            dueAt = NEVER;
            if (hasWorked()) {
                wake();
            } else {
                long nanos = Math.min(agent.idleNanosMax(), World.HOUR);
                plan(work == Work.COMMIT ? Math.max(nanos, POLL_NANOS_MIN) : nanos);
            }
        }

        private boolean hasWorked() {
            try {
                return agent.doWork() > 0;
            } catch (NotStoredException _) {
                // A real thread would wait for the log. This one tries again.
                return true;
            }
        }

        @Override
        public void close() {
            isRunning = false;
        }
    }
}
