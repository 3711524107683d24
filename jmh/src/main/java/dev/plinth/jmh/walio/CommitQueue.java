package dev.plinth.jmh.walio;

import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;

/**
 * Lets the appender threads of {@link AppendComparison} wait for the log's next commit. Each
 * waiting thread gets a sequence number (ticket), and the log writer takes all of them as one
 * batch.
 */
final class CommitQueue {
    private final ReentrantLock lock = new ReentrantLock();
    private final Condition submitted = lock.newCondition();
    private final Condition completed = lock.newCondition();
    private long issuedTickets;
    private long takenTickets;
    private long doneTickets;
    private boolean isClosed;

    /** Waits until the writer has committed an entry for this thread. */
    void appendAndWait() {
        lock.lock();
        try {
            long ticket = ++issuedTickets;
            submitted.signal();
            while (doneTickets < ticket && !isClosed) {
                completed.awaitUninterruptibly();
            }
        } finally {
            lock.unlock();
        }
    }

    /** Waits for at least one thread. Returns how many threads need an entry in the next commit. */
    int takeBatch() {
        lock.lock();
        try {
            while (issuedTickets == takenTickets) {
                submitted.awaitUninterruptibly();
            }
            int batchSize = (int) (issuedTickets - takenTickets);
            takenTickets = issuedTickets;
            return batchSize;
        } finally {
            lock.unlock();
        }
    }

    /** Wakes the threads of a batch after its commit. */
    void complete(int batchSize) {
        lock.lock();
        try {
            doneTickets += batchSize;
            completed.signalAll();
        } finally {
            lock.unlock();
        }
    }

    void close() {
        lock.lock();
        try {
            isClosed = true;
            completed.signalAll();
        } finally {
            lock.unlock();
        }
    }
}
