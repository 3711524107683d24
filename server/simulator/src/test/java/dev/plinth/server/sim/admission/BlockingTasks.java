package dev.plinth.server.sim.admission;

import dev.plinth.server.sim.Violation;
import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.MethodType;
import java.lang.reflect.Field;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * Runs tasks that block, such as streams that wait for their clients, on the simulation's only
 * thread. Each task is a virtual thread that this thread carries. It runs within {@link #runAll}
 * until it blocks, so the order depends on nothing but the seed.
 */
final class BlockingTasks {
    private static final MethodHandle NEW_BUILDER = builderWithScheduler();

    private final Thread carrier = Thread.currentThread();
    private final List<Task> tasks = new ArrayList<>();
    private final Runnable woken;

    /**
     * @param woken called when the simulation has let a task go on; must lead to {@link #runAll}
     */
    BlockingTasks(Runnable woken) {
        this.woken = woken;
    }

    /**
     * The JDK has a constructor that takes a scheduler, but does not export it. This way needs no
     * flag, so the simulation runs in any JVM that has its classes.
     */
    private static MethodHandle builderWithScheduler() {
        try {
            Class<?> type = Class.forName("sun.misc.Unsafe");
            Field instance = type.getDeclaredField("theUnsafe");
            instance.setAccessible(true);
            Object unsafe = instance.get(null);
            Field trusted = MethodHandles.Lookup.class.getDeclaredField("IMPL_LOOKUP");
            Object base = type.getMethod("staticFieldBase", Field.class).invoke(unsafe, trusted);
            Object at = type.getMethod("staticFieldOffset", Field.class).invoke(unsafe, trusted);
            Object lookup =
                    type.getMethod("getObject", Object.class, long.class).invoke(unsafe, base, at);
            return ((MethodHandles.Lookup) lookup)
                    .findConstructor(
                            Class.forName("java.lang.ThreadBuilders$VirtualThreadBuilder"),
                            MethodType.methodType(void.class, Executor.class));
        } catch (ReflectiveOperationException e) {
            throw new LinkageError("this JDK's virtual threads take no scheduler", e);
        }
    }

    private final class Task implements Executor {
        final Thread thread;
        volatile @Nullable Runnable next;
        @Nullable Throwable failure;

        Task(Runnable work) {
            try {
                thread =
                        ((Thread.Builder) NEW_BUILDER.invoke(this))
                                .uncaughtExceptionHandler((_, thrown) -> failure = thrown)
                                .unstarted(work);
            } catch (Throwable e) {
                throw new Violation("simulator", e);
            }
        }

        /**
         * A wait for a client also looks at its condition after a second of real time. The JDK's
         * timer then calls this, which must not cause an event. The task finds nothing new.
         */
        @Override
        public void execute(Runnable continuation) {
            next = continuation;
            Thread caller = Thread.currentThread();
            if (caller.equals(carrier) || caller.isVirtual()) {
                woken.run();
            }
        }

        /** Returns whether it has run. */
        boolean runIfAwake() {
            if (thread.getState() != Thread.State.RUNNABLE) {
                return false;
            }
            Runnable continuation;
            while ((continuation = next) == null) {
                // The JDK's timer is handing it over just now.
                Thread.onSpinWait();
            }
            next = null;
            continuation.run();
            return true;
        }
    }

    void start(Runnable work) {
        Task task = new Task(work);
        tasks.add(task);
        task.thread.start();
    }

    /** Runs the tasks until all of them are blocked or done. Throws what one of them has thrown. */
    void runAll() {
        for (int i = 0; i < tasks.size(); i++) {
            Task task = tasks.get(i);
            if (task.runIfAwake()) {
                if (!task.thread.isAlive()) {
                    tasks.remove(i);
                }
                if (task.failure != null) {
                    throw new IllegalStateException("a task has failed", task.failure);
                }
                // It may have woken an earlier one.
                i = -1;
            }
        }
    }

    int count() {
        return tasks.size();
    }

    /** Ends the tasks of a process that has ended, because the JDK would keep them for ever. */
    void interruptAll() {
        for (Task task : tasks) {
            task.thread.interrupt();
        }
        while (!tasks.isEmpty()) {
            var _ = tasks.removeLast().runIfAwake();
        }
    }
}
