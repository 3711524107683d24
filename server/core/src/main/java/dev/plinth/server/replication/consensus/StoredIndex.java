package dev.plinth.server.replication.consensus;

import java.util.function.BooleanSupplier;

/**
 * The index of the last entry that this member's log has on stable storage, and the threads that
 * wait for a higher one. A member applies entries before it has stored them, but its database must
 * never get ahead of its log, or no program could start on these files. So each flush waits here.
 *
 * <p>Only the log writer sets the index. It can go back when a leader replaces entries, but never
 * below an applied entry that it has reached.
 */
public final class StoredIndex {
    /** How often a waiting thread checks whether the log writer still runs. */
    private static final long CHECK_MILLIS = 100;

    /** A thread needs an entry in the log, and cannot wait for the log writer to store it. */
    public static final class NotStoredException extends IllegalStateException {
        private static final long serialVersionUID = 1L;

        NotStoredException(long index, long storedIndex) {
            super("entry " + index + " is applied, but the log ends with entry " + storedIndex);
        }
    }

    private volatile long stored;

    /** A waiter sets this before it reads the index, and {@link #set} does the reverse. */
    private volatile boolean isAwaited;

    private volatile Runnable onProgress = () -> {};
    private volatile BooleanSupplier mayWait = () -> false;

    /** The database had the entries up to this index at the start, so no flush waits for them. */
    private volatile long initialIndex;

    StoredIndex(long lastIndex) {
        stored = lastIndex;
    }

    /**
     * Connects the apply loop, which never blocks here.
     *
     * @param appliedIndex the last entry in the database at the start
     * @param wake runs on the log writer's thread when it has stored more after {@link
     *     #reachedOrWake} returned false
     */
    void connect(long appliedIndex, Runnable wake) {
        initialIndex = appliedIndex;
        onProgress = wake;
    }

    /** Lets {@link #await} block while another thread is sure to run the log writer. */
    public void allowWaitingWhile(BooleanSupplier condition) {
        mayWait = condition;
    }

    public long get() {
        return Math.max(stored, initialIndex);
    }

    void set(long index) {
        stored = index;
        if (isAwaited) {
            isAwaited = false;
            synchronized (this) {
                notifyAll();
            }
            onProgress.run();
        }
    }

    /** Whether the entry is stored. If not, the next write wakes all who wait. */
    boolean reachedOrWake(long index) {
        if (get() >= index) {
            return true;
        }
        isAwaited = true;
        return get() >= index;
    }

    /**
     * Returns when an applied entry is stored. Like a write to the disk, it ignores interrupts.
     *
     * @throws NotStoredException if the thread may not wait, or no longer
     */
    synchronized void await(long index) {
        boolean isInterrupted = false;
        try {
            while (!reachedOrWake(index)) {
                if (!mayWait.getAsBoolean()) {
                    throw new NotStoredException(index, get());
                }
                try {
                    wait(CHECK_MILLIS);
                } catch (InterruptedException _) {
                    isInterrupted = true;
                }
            }
        } finally {
            if (isInterrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }
}
