package dev.plinth.server.boot;

import dev.plinth.server.agent.Agent;
import io.netty.util.concurrent.AbstractEventExecutor;
import io.netty.util.concurrent.Future;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;

/** The event loop of a {@link WholeMember}: its tasks wait until the caller runs a turn. */
final class SocketTasks extends AbstractEventExecutor implements Agent {
    private final Queue<Runnable> tasks = new ConcurrentLinkedQueue<>();
    private final ThreadRules rules;
    private final Runnable waker;

    SocketTasks(ThreadRules rules, Runnable waker) {
        this.rules = rules;
        this.waker = waker;
    }

    @Override
    public void execute(Runnable task) {
        tasks.add(task);
        waker.run();
    }

    @Override
    public boolean inEventLoop(Thread thread) {
        return rules.isOn(WholeMember.Loop.SOCKET);
    }

    @Override
    public String name() {
        return "socket";
    }

    @Override
    public int doWork() {
        Runnable task = tasks.poll();
        if (task == null) {
            return 0;
        }
        task.run();
        return 1;
    }

    @Override
    public long idleNanosMax() {
        return Long.MAX_VALUE;
    }

    @Override
    public boolean isShuttingDown() {
        return false;
    }

    @Override
    public boolean isShutdown() {
        return false;
    }

    @Override
    public boolean isTerminated() {
        return false;
    }

    @Override
    public boolean awaitTermination(long timeout, TimeUnit unit) {
        throw endsWithItsMember();
    }

    @Override
    public Future<?> shutdownGracefully(long quietPeriod, long timeout, TimeUnit unit) {
        throw endsWithItsMember();
    }

    @Override
    public Future<?> terminationFuture() {
        throw endsWithItsMember();
    }

    @Override
    @Deprecated
    public void shutdown() {
        throw endsWithItsMember();
    }

    private static UnsupportedOperationException endsWithItsMember() {
        return new UnsupportedOperationException("this loop ends with its member");
    }
}
