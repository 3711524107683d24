package dev.plinth.server.sim.keyspaces;

import dev.plinth.server.agent.Agent;
import dev.plinth.server.agent.AgentRunner;
import dev.plinth.server.agent.AgentRunner.Driver;
import dev.plinth.server.agent.AgentRunner.Work;
import dev.plinth.server.agent.AgentThread;
import dev.plinth.server.boot.engine.MemberThreads;
import dev.plinth.server.lifecycle.RunningParts;
import dev.plinth.server.replication.consensus.StoredIndex.NotStoredException;
import dev.plinth.server.sim.Timeline;
import dev.plinth.server.sim.Violation;
import dev.plinth.server.sim.admission.SimulatedTimer;
import dev.plinth.server.sim.process.Stalls;
import dev.plinth.server.threads.CallThreads;
import dev.plinth.walio.io.Errno;
import dev.plinth.walio.io.PosixException;
import java.lang.reflect.Proxy;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;

/** Runs the agents and tasks of one replica, or one agent of a member, as events of its process. */
final class SimulatedThreads implements AgentRunner {
    private static final long NEVER = Long.MAX_VALUE;
    private static final long PAUSE_NANOS_MAX = TimeUnit.DAYS.toNanos(1);
    private static final long WAKE_NANOS = 100_000;
    private static final long TASK_NANOS = 1_000_000;
    private static final long HUNG_DISK_POLL_NANOS = 100_000_000;

    private final KeyspaceProcess process;
    private final Timeline time;
    private final AgentThread.FailureHandler onFailure;
    private boolean hasFailed;
    private boolean isClosed;

    SimulatedThreads(KeyspaceProcess process, AgentThread.FailureHandler onFailure) {
        this.process = process;
        this.time = process.world.time;
        this.onFailure = onFailure;
    }

    static MemberThreads ofReplica(
            KeyspaceProcess process, RunningParts parts, AgentThread.FailureHandler onFailure) {
        SimulatedThreads threads = new SimulatedThreads(process, onFailure);
        parts.onClose("tasks", () -> threads.isClosed = true);
        CallThreads calls = threads.calls();
        return new MemberThreads(
                calls.background(), calls.background(), () -> calls, threads, List.of());
    }

    /** The pools and the timer for the services of a store. */
    CallThreads calls() {
        Executor tasks = this::execute;
        return new CallThreads(
                tasks,
                tasks,
                new Semaphore(1),
                tasks,
                tasks,
                new SimulatedTimer(time, process.machine.clock(), tasks));
    }

    /** Stands for what only the clients' protocol or a socket would use. */
    static <T> T unused(Class<T> type) {
        return type.cast(
                Proxy.newProxyInstance(
                        type.getClassLoader(),
                        new Class<?>[] {type},
                        (_, method, _) -> {
                            throw new Violation("simulator", method + " is not simulated");
                        }));
    }

    private void execute(Runnable task) {
        process.after(
                process.random.nextLong(TASK_NANOS),
                () -> {
                    try {
                        if (!isClosed) {
                            task.run();
                        }
                    } catch (NotStoredException _) {
                        process.after(Stalls.LOG_POLL_NANOS, () -> execute(task));
                    } catch (RuntimeException e) {
                        requireInjected("a task", e);
                    }
                });
    }

    /** Whether a fault of the disk has caused this. */
    static boolean isInjected(Throwable failure) {
        for (Throwable at = failure; at != null; at = at.getCause()) {
            if (at instanceof PosixException error
                    && (error.errno() == Errno.EIO || error.errno() == Errno.ENOSPC)) {
                return true;
            }
        }
        return false;
    }

    private void requireInjected(String name, Throwable cause) {
        if (!hasFailed()
                && !isInjected(cause)
                && !process.world.injuries.explain(process.machine, cause)) {
            process.world.fail(
                    cause instanceof Violation violation
                            ? violation
                            : new Violation(
                                    name + " of member " + process.machine.index() + " failed",
                                    cause));
        }
    }

    @Override
    public void agentFailed(String name, Throwable cause) {
        requireInjected(name, cause);
        if (!hasFailed()) {
            process.world.count("replica fails");
        }
        hasFailed = true;
        onFailure.agentFailed(name, cause);
    }

    @Override
    public boolean hasFailed() {
        return hasFailed || !process.hasPower();
    }

    @Override
    public boolean runsAgentsMeanwhile() {
        return false;
    }

    @Override
    public Driver newDriver(Agent agent, Work work) {
        return new Turns(agent, work);
    }

    /** An agent gets a turn only if it was woken or has asked for one, so a lost wake-up shows. */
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

        /** The log writer runs after the time that a sync takes. Any thread may be very late. */
        @Override
        public void wake() {
            long usual = work == Work.LOG ? 2 * process.world.options.syncNanos() : WAKE_NANOS;
            plan(process.random.nextLong(process.random.nextInt(100) == 0 ? 20 * usual : usual));
        }

        private void plan(long nanos) {
            long at = time.now() + Math.max(1, nanos);
            if (!isRunning || at >= dueAt) {
                return;
            }
            dueAt = at;
            time.after(
                    at - time.now(),
                    () -> {
                        if (dueAt == at) {
                            process.run(this::turn);
                        }
                    });
        }

        private void turn() {
            dueAt = NEVER;
            if (!isRunning || hasFailed) {
                return;
            }
            if (work == Work.LOG && process.world.isDiskHung(process.machine)) {
                plan(HUNG_DISK_POLL_NANOS);
                return;
            }
            try {
                if (agent.doWork() > 0) {
                    wake();
                } else {
                    plan(
                            process.machine
                                    .clock()
                                    .toReal(Math.min(agent.idleNanosMax(), PAUSE_NANOS_MAX)));
                }
            } catch (NotStoredException e) {
                if (work == Work.COMMIT || work == Work.UPKEEP) {
                    plan(Stalls.LOG_POLL_NANOS);
                } else {
                    agentFailed(agent.name(), e);
                }
            } catch (RuntimeException | AssertionError e) {
                agentFailed(agent.name(), e);
            }
        }

        @Override
        public void close() {
            isRunning = false;
        }
    }
}
