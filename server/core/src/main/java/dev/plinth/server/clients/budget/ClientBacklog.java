package dev.plinth.server.clients.budget;

import dev.plinth.server.clients.budget.MemoryBudget.Use;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Counts the <i>backlog</i> of a {@link MemoryBudget}: data that waits for slow clients, mostly
 * watch events. It is outside the pools, but makes the pool for responses smaller, by at most a
 * quarter of the budget. Long watch messages may use a second quarter, the <i>reserve</i>.
 *
 * <p>Any thread. A charge and a release cost one atomic addition each, and allocate nothing while
 * no stream waits. The use of a charge is {@link Use#WATCHES} or {@link Use#READS}.
 */
public final class ClientBacklog {
    /** The backlog takes at most a quarter of the budget from responses. */
    private static final int BUDGET_DIVISOR = 4;

    /**
     * If streams wait this long for {@link #hasReserve}, the clients that hold the backlog are
     * assumed to have stopped reading.
     */
    private static final int STUCK_SECONDS = 5;

    private final MemoryBudget memory;
    private final AtomicLong watchBytes = new AtomicLong();
    private final AtomicLong readBytes = new AtomicLong();

    private final ReserveQueue waiters = new ReserveQueue();

    /** Each task has the number of its arrival, so that they run in that order. */
    private final Map<Runnable, Long> checkTasks = new ConcurrentHashMap<>();

    private final AtomicLong arrivals = new AtomicLong();

    private final AtomicInteger secondsWithoutReserve = new AtomicInteger();
    private volatile boolean countsWhole;

    ClientBacklog(MemoryBudget memory) {
        this.memory = memory;
    }

    private long usedBytes() {
        return watchBytes.get() + readBytes.get();
    }

    long chargedBytes(Use use) {
        return switch (use) {
            case WATCHES -> watchBytes.get();
            case READS -> readBytes.get();
            case REQUESTS, WRITES, CALLS -> 0;
        };
    }

    /** How much the pool for responses loses, if both pools have {@code poolsBytes} together. */
    long bytesTakenFromResponses(long poolsBytes) {
        return Math.min(usedBytes(), poolsBytes / BUDGET_DIVISOR);
    }

    /** The part that counts as this store's use when memory is divided between stores. */
    long countedBytes() {
        return countsWhole ? usedBytes() : bytesTakenFromResponses(memory.limitBytes());
    }

    /**
     * Counts the whole backlog as this store's use, so that other stores leave room for it, and can
     * reclaim it when they lack memory. The store's own calls still lose only a quarter of the
     * budget to it.
     *
     * <p>Call this only for a keyspace, whose streams and long messages are limited. The main store
     * allows any number of streams, and charges an event once for each stream that shares it. Its
     * whole backlog could therefore leave no memory to the keyspaces.
     */
    public void countWhole() {
        countsWhole = true;
        memory.refreshQuotas();
    }

    /**
     * Adds to the backlog, if that then stays within a quarter of the budget, and within what
     * responses leave free. Returns whether the bytes were charged. Concurrent calls may exceed the
     * quarter.
     */
    public boolean tryCharge(Use use, long bytes) {
        if (!fitsQuarter(bytes)) {
            memory.countRefusal(use);
            return false;
        }
        charge(use, bytes);
        return true;
    }

    /** Whether {@link #tryCharge} would succeed. */
    public boolean fitsQuarter(long bytes) {
        long all = memory.callBytesMax();
        return !memory.isBounded()
                || usedBytes() + bytes <= Math.min(all / BUDGET_DIVISOR, all - responseBytes());
    }

    /**
     * Whether the backlog, after adding {@code bytes}, would stay within what responses leave free
     * of the whole budget.
     */
    public boolean fits(long bytes) {
        return !memory.isBounded()
                || usedBytes() + bytes <= memory.callBytesMax() - responseBytes();
    }

    private long responseBytes() {
        return memory.poolOf(Use.READS).takenBytes();
    }

    /**
     * Adds to the backlog without checking a limit, for data that a client needs to make progress.
     * However large the backlog gets, responses lose only a quarter of the budget to it. The count
     * can be far above the real memory: an event that a thousand streams share is charged a
     * thousand times.
     */
    public void charge(Use use, long bytes) {
        if (memory.isBounded()) {
            (use == Use.READS ? readBytes : watchBytes).addAndGet(bytes);
            memory.refreshQuotas();
        }
    }

    public void release(Use use, long bytes) {
        charge(use, -bytes);
        wakeWaitersIfRoom();
    }

    /**
     * Whether the reserve has room, which means that the backlog is within half of the budget, and
     * that no other stream has waited for that room. A client may then get a long watch message
     * although the backlog exceeds its usual quarter. The queues of slow clients cannot fill the
     * reserve, because they stop at that quarter.
     *
     * @param waiter after a result of false, runs once when the reserve has room again or {@link
     *     #isReserveStuck} is true; must not take long
     */
    public boolean hasReserve(Runnable waiter) {
        if (!memory.isBounded()) {
            return true;
        }
        boolean hasRoom = isBelowHalf();
        if ((hasRoom && waiters.isEmpty()) || waiters.tryTake(waiter, hasRoom)) {
            return true;
        }
        memory.scheduleCheck();
        if (!hasRoom) {
            memory.reportShortage();
        }
        // Another thread may have released backlog before the waiter was added.
        wakeWaitersIfRoom();
        return false;
    }

    /** Whether streams have waited for the reserve so long that it may never have room again. */
    public boolean isReserveStuck() {
        return secondsWithoutReserve.get() >= STUCK_SECONDS;
    }

    public void forgetWaiter(Runnable waiter) {
        if (!waiters.isEmpty()) {
            waiters.remove(waiter);
        }
    }

    /** Runs a task once, with the budget's next check. That comes within a second. */
    public void runAtNextCheck(Runnable task) {
        checkTasks.putIfAbsent(task, arrivals.incrementAndGet());
        memory.scheduleCheck();
    }

    boolean needsCheck() {
        return !waiters.isEmpty() || !checkTasks.isEmpty();
    }

    void secondPassed() {
        waiters.dropWoken();
        runCheckTasks();
        // The limit may have grown without any release.
        wakeWaitersIfRoom();
        if (waiters.hasWaiting() && secondsWithoutReserve.incrementAndGet() >= STUCK_SECONDS) {
            waiters.wake();
        }
    }

    private void wakeWaitersIfRoom() {
        if ((waiters.hasWaiting() || secondsWithoutReserve.get() > 0) && isBelowHalf()) {
            secondsWithoutReserve.set(0);
            waiters.wake();
        }
    }

    private void runCheckTasks() {
        for (Runnable task : ReserveQueue.inOrder(checkTasks)) {
            if (checkTasks.remove(task) != null) {
                task.run();
            }
        }
    }

    public boolean isBelowHalf() {
        return usedBytes() <= memory.callBytesMax() / 2;
    }
}
