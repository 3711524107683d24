package dev.plinth.keyspaces.threads;

import dev.plinth.server.agent.Agent;
import dev.plinth.server.agent.AgentRunner;
import dev.plinth.server.agent.TimerBudget;
import dev.plinth.walio.io.Clock;
import java.lang.invoke.VarHandle;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * Runs an agent, which is a loop such as a replica's raft loop, as tasks of a pool. A sleeping
 * agent has no task, and at most one alarm, which is a timer that wakes it.
 *
 * <p>Only the thread that changes the state to {@code QUEUED} adds a task, so there is never more
 * than one. Wake-ups cannot be lost: a task sets {@code RUNNING} before it looks for work, and
 * producers add their work before they read the state. A producer that finds {@code RUNNING}
 * changes it to {@code WOKEN}, which keeps the task from going to sleep.
 */
final class PooledAgent implements AgentRunner.Driver {
    /** After this long, an agent that has more work lets the other keyspaces go first. */
    private static final long SLICE_NANOS = 250_000;

    /** Longer pauses mean "never", and would overflow. */
    private static final long PAUSE_NANOS_MAX = Long.MAX_VALUE / 4;

    /** The longest wait for the alarm of an agent that {@linkplain Agent#mayBeLate may be late}. */
    static final long LATE_NANOS_MAX = TimeUnit.SECONDS.toNanos(4);

    private enum State {
        NEW,
        ASLEEP,
        QUEUED,
        RUNNING,
        WOKEN
    }

    private final Agent agent;
    private final AgentRunner runner;
    private final Executor pool;
    private final Executor backgroundPool;
    private final ScheduledExecutorService alarms;
    private final TimerBudget delayableAlarmBudget;
    private final Clock clock;
    private final Runnable task = this::run;
    private final AtomicReference<State> state = new AtomicReference<>(State.NEW);

    /** Held during a task, so that {@link #close} can wait for it. */
    private final ReentrantLock turnLock = new ReentrantLock();

    private volatile boolean isClosed;

    // Guarded by this.
    private @Nullable Future<?> alarm;
    private long alarmDueNanos;

    /**
     * @param backgroundPool runs the agent instead of {@code pool} while the agent has {@linkplain
     *     Agent#hasLongWork long work}
     * @param delayableAlarmBudget delays the alarms of an agent that {@linkplain Agent#mayBeLate
     *     may be late}
     */
    PooledAgent(
            Agent agent,
            AgentRunner runner,
            Executor pool,
            Executor backgroundPool,
            ScheduledExecutorService alarms,
            TimerBudget delayableAlarmBudget,
            Clock clock) {
        this.agent = agent;
        this.runner = runner;
        this.pool = pool;
        this.backgroundPool = backgroundPool;
        this.alarms = alarms;
        this.delayableAlarmBudget = delayableAlarmBudget;
        this.clock = clock;
    }

    @Override
    public void start() {
        if (state.compareAndSet(State.NEW, State.QUEUED)) {
            submit();
        }
    }

    @Override
    public void wake() {
        // The producer may have published its work with only a release store.
        VarHandle.fullFence();
        while (true) {
            State seen = state.get();
            if (seen == State.ASLEEP) {
                if (state.compareAndSet(seen, State.QUEUED)) {
                    submit();
                    return;
                }
            } else if (seen != State.RUNNING || state.compareAndSet(seen, State.WOKEN)) {
                // The agent is now WOKEN, or in another state in which it will look for work
                // anyway.
                return;
            }
        }
    }

    private void submit() {
        try {
            (agent.hasLongWork() ? backgroundPool : pool).execute(task);
        } catch (RejectedExecutionException _) {
            // The keyspace has stopped. The state stays QUEUED, so nobody tries again.
        }
    }

    private void run() {
        turnLock.lock();
        try {
            if (isClosed || runner.hasFailed()) {
                return;
            }
            state.set(State.RUNNING);
            VarHandle.fullFence();
            if (!workUntilIdle() || !state.compareAndSet(State.RUNNING, State.ASLEEP)) {
                // Work is left, or a producer has set WOKEN meanwhile.
                state.set(State.QUEUED);
                submit();
            }
        } catch (Throwable cause) {
            runner.agentFailed(agent.name(), cause);
        } finally {
            turnLock.unlock();
        }
    }

    /**
     * Runs the agent until it has no work, and then sets its alarm. Returns false if it was cut
     * short, because its time slice has ended or it must stop.
     */
    private boolean workUntilIdle() {
        long beginNanos = clock.monotonicNanos();
        while (agent.doWork() > 0) {
            if (clock.monotonicNanos() - beginNanos >= SLICE_NANOS
                    || isClosed
                    || runner.hasFailed()) {
                return false;
            }
        }
        long pauseNanos = agent.idleNanosMax();
        if (pauseNanos < PAUSE_NANOS_MAX) {
            setAlarm(Math.max(0, pauseNanos));
        }
        return true;
    }

    /**
     * Arranges a turn after this pause. An existing alarm stays unless the new one is due clearly
     * sooner, because a needless turn costs less than a new alarm after every turn.
     */
    private synchronized void setAlarm(long pauseNanos) {
        long now = clock.monotonicNanos();
        long dueNanos = now + pauseNanos;
        if (alarm == null || dueNanos - alarmDueNanos < -SLICE_NANOS / 4) {
            cancelAlarm();
            alarmDueNanos = dueNanos;
            boolean mayDelay = agent.mayBeLate() && pauseNanos < LATE_NANOS_MAX;
            long waitNanos =
                    mayDelay ? Math.max(pauseNanos, delayableAlarmBudget.reserve(now)) : pauseNanos;
            alarm = alarms.schedule(() -> onAlarm(dueNanos), waitNanos, TimeUnit.NANOSECONDS);
        }
    }

    private void onAlarm(long dueNanos) {
        synchronized (this) {
            if (alarmDueNanos == dueNanos) {
                alarm = null;
            }
        }
        wake();
    }

    private synchronized void cancelAlarm() {
        if (alarm != null) {
            alarm.cancel(false);
            alarm = null;
        }
    }

    @Override
    public void close() {
        isClosed = true;
        turnLock.lock();
        try {
            cancelAlarm();
        } finally {
            turnLock.unlock();
        }
    }
}
