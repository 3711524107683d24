package dev.plinth.server.threads;

import dev.plinth.server.lifecycle.RunningParts;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;

/**
 * Creates the pools of threads for work that may block. They are shut down together with the
 * member's other parts.
 */
public final class ThreadPools {
    /** How many tasks may wait for a password thread. Further ones are rejected. */
    public static final int PASSWORDS_WAITING_MAX = 1024;

    private final RunningParts parts;
    private final int cores;
    private final String namePrefix;

    public ThreadPools(RunningParts parts, int cores) {
        this(parts, cores, "");
    }

    /**
     * @param namePrefix begins the name of each platform thread
     */
    public ThreadPools(RunningParts parts, int cores, String namePrefix) {
        this.namePrefix = namePrefix;
        this.parts = parts;
        this.cores = cores;
    }

    /** Threads for sending and receiving snapshots, which block on the disk and on the peer. */
    public ExecutorService newTransferPool() {
        return shutDownOnClose(
                "transfers", Executors.newCachedThreadPool(longSliceThreads("transfer-")));
    }

    /**
     * Threads for the snapshots of keyspaces. They have a lower priority, so that they give way to
     * the calls of other keyspaces.
     */
    public ExecutorService newBackgroundTransferPool() {
        ThreadFactory threads = namedThreads("transfer-");
        return shutDownOnClose(
                "transfers",
                Executors.newCachedThreadPool(
                        work -> threads.newThread(ThreadScheduling.inBackground(work))));
    }

    /**
     * Threads for bcrypt and signatures. Limited to half of the cores, to leave room for other work
     * during logins.
     */
    public ExecutorService newPasswordPool() {
        int threads = Math.max(1, cores / 2);
        return shutDownOnClose(
                "password threads",
                new ThreadPoolExecutor(
                        threads,
                        threads,
                        /* keepAliveTime= */ 0,
                        TimeUnit.SECONDS,
                        new ArrayBlockingQueue<>(PASSWORDS_WAITING_MAX),
                        longSliceThreads("password-")));
    }

    /**
     * One thread for building pages. It ends after a second without work, so it needs no shutdown.
     */
    public static Executor newPageThread() {
        ThreadFactory threads = Thread.ofPlatform().daemon().name("pages").factory();
        return new ThreadPoolExecutor(
                /* corePoolSize= */ 0,
                /* maximumPoolSize= */ 1,
                /* keepAliveTime= */ 1,
                TimeUnit.SECONDS,
                new LinkedBlockingQueue<>(),
                work -> threads.newThread(ThreadScheduling.withLongSlice(work)));
    }

    /** Threads for the clients' calls. */
    public CallThreads newCallThreads() {
        // At least two, so that a single long call does not hold up all others.
        int threads = Math.max(2, cores);
        ExecutorService reads =
                shutDownOnClose(
                        "readers", Executors.newFixedThreadPool(threads, namedThreads("read-")));
        ExecutorService deliveries =
                shutDownOnClose(
                        "watch delivery",
                        Executors.newFixedThreadPool(threads, namedThreads("watch-delivery-")));
        ExecutorService background =
                shutDownOnClose("background calls", Executors.newVirtualThreadPerTaskExecutor());
        ExecutorService computations =
                shutDownOnClose(
                        "computations",
                        Executors.newFixedThreadPool(
                                Math.max(2, cores / 2), longSliceThreads("computation-")));
        ScheduledThreadPoolExecutor timer =
                shutDownOnClose(
                        "timer",
                        new ScheduledThreadPoolExecutor(
                                1,
                                Thread.ofPlatform()
                                        .daemon()
                                        .name(namePrefix.concat("timer"))
                                        .factory()));
        // Most of its tasks are cancelled long before they are due.
        timer.setRemoveOnCancelPolicy(true);
        Semaphore longListsAtOnce = new Semaphore(Math.max(1, cores / 2), /* fair= */ true);
        return new CallThreads(reads, deliveries, longListsAtOnce, background, computations, timer);
    }

    private <E extends ExecutorService> E shutDownOnClose(String name, E pool) {
        parts.onClose(name, pool::shutdownNow);
        return pool;
    }

    /**
     * Creates threads for long work. They ask Linux for a long time slice. Its scheduler favours
     * threads with shorter slices, so the threads that serve requests can preempt them.
     */
    private ThreadFactory longSliceThreads(String prefix) {
        ThreadFactory threads = namedThreads(prefix);
        return work -> threads.newThread(ThreadScheduling.withLongSlice(work));
    }

    private ThreadFactory namedThreads(String prefix) {
        return Thread.ofPlatform().daemon().name(namePrefix.concat(prefix), 0).factory();
    }
}
