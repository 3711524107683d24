package dev.plinth.keyspaces.memory;

import java.util.LinkedHashSet;
import java.util.List;
import java.util.SequencedSet;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import org.jspecify.annotations.Nullable;

/**
 * Lends memory for watch messages that exceed their keyspace's budget. A message cannot be divided,
 * and the budget of one keyspace among many may never be large enough for it.
 *
 * <p>All loans of the process stay within a limit, but a loan that is the only one may have any
 * size. Keyspaces get loans in turn. While a keyspace waits, any keyspace that keeps a loan for
 * seconds has to give it back. So clients that never read delay the others, but cannot stop them.
 *
 * <p>Any thread. Nothing here blocks, and no callback runs with the lock held.
 */
public final class OvercommitPool {
    /** A loan is due when others have waited for it at so many reviews, one each second. */
    static final int DUE_REVIEWS = 3;

    /** A keyspace that does not come for its turn may no longer need it, so it loses its place. */
    static final int CLAIM_REVIEWS = 2;

    private final long limitBytes;
    private final Executor inASecond;

    // Guarded by this, like the fields of accounts and loans.
    private final SequencedSet<Account> queue = new LinkedHashSet<>();
    private final Set<Loan> loans = new LinkedHashSet<>();
    private long lentBytes;
    private boolean isReviewPlanned;

    public OvercommitPool(long limitBytes, Executor inASecond) {
        this.limitBytes = limitBytes;
        this.inASecond = inASecond;
    }

    /**
     * Adds a keyspace.
     *
     * @param takeBack makes it repay all of its loans, soon
     */
    public Account open(Runnable takeBack) {
        return new Account(takeBack);
    }

    /** The memory for one message. */
    public final class Loan {
        private final Account account;
        private final long bytes;
        private int reviews;

        private Loan(Account account, long bytes) {
            this.account = account;
            this.bytes = bytes;
        }

        /**
         * Gives the memory back. Further calls do nothing. May run the waiters of other keyspaces.
         */
        public void repay() {
            synchronized (OvercommitPool.this) {
                if (loans.remove(this)) {
                    lentBytes -= bytes;
                }
            }
            callNext();
        }
    }

    /** One keyspace's loans, and its place in the queue. */
    public final class Account {
        private final Runnable takeBack;
        private final Set<Runnable> waiters = new LinkedHashSet<>();
        private long wantedBytes;

        /** Whether its waiters were told that it has the turn, and none has asked since. */
        private boolean isCalled;

        private int reviewsSinceCall;
        private boolean isClosed;

        private Account(Runnable takeBack) {
            this.takeBack = takeBack;
        }

        /**
         * Returns a loan, or null if the caller has to wait.
         *
         * @param waiter stands for the caller, and runs when it should ask again; must not take
         *     long
         */
        public @Nullable Loan tryBorrow(long bytes, Runnable waiter) {
            Loan loan = null;
            synchronized (OvercommitPool.this) {
                if (isClosed) {
                    return null;
                }
                isCalled = false;
                if ((queue.isEmpty() || equals(queue.getFirst())) && fits(bytes)) {
                    loan = new Loan(this, bytes);
                    loans.add(loan);
                    lentBytes += bytes;
                    waiters.remove(waiter);
                    queue.remove(this);
                } else {
                    waiters.add(waiter);
                    wantedBytes = bytes;
                }
                if (!waiters.isEmpty()) {
                    queue.add(this);
                }
            }
            callNext();
            return loan;
        }

        /** Removes a waiter that will not ask again. */
        public void forget(Runnable waiter) {
            synchronized (OvercommitPool.this) {
                if (!waiters.remove(waiter) || !waiters.isEmpty()) {
                    return;
                }
                leaveQueue();
            }
            callNext();
        }

        private void leaveQueue() {
            queue.remove(this);
            waiters.clear();
            isCalled = false;
        }

        /** What the keyspace still holds no longer counts, and it gets nothing more. */
        public void close() {
            List<Loan> own;
            synchronized (OvercommitPool.this) {
                isClosed = true;
                leaveQueue();
                own = loans.stream().filter(loan -> equals(loan.account)).toList();
            }
            own.forEach(Loan::repay);
            callNext();
        }
    }

    private boolean fits(long bytes) {
        return loans.isEmpty() || lentBytes + bytes <= limitBytes;
    }

    /**
     * Tells the first keyspace in the queue if there is room for its loan. Call this after each
     * change.
     */
    private void callNext() {
        List<Runnable> told = List.of();
        boolean needsReview;
        synchronized (this) {
            if (queue.isEmpty()) {
                return;
            }
            Account first = queue.getFirst();
            if (!first.isCalled && fits(first.wantedBytes)) {
                first.isCalled = true;
                first.reviewsSinceCall = 0;
                told = List.copyOf(first.waiters);
            }
            needsReview = !isReviewPlanned;
            isReviewPlanned = true;
        }
        if (needsReview) {
            inASecond.execute(this::review);
        }
        for (Runnable waiter : told) {
            try {
                waiter.run();
            } catch (RejectedExecutionException _) {
                // Its keyspace is stopping, and this thread may belong to another one.
            }
        }
    }

    /**
     * Runs each second while keyspaces wait. It takes overdue loans back, or drops a keyspace that
     * has not used its turn.
     */
    private void review() {
        Set<Account> overdue = new LinkedHashSet<>();
        synchronized (this) {
            isReviewPlanned = false;
            if (queue.isEmpty()) {
                return;
            }
            Account first = queue.getFirst();
            if (!first.isCalled) {
                for (Loan loan : loans) {
                    if (++loan.reviews % DUE_REVIEWS == 0) {
                        overdue.add(loan.account);
                    }
                }
            } else if (++first.reviewsSinceCall >= CLAIM_REVIEWS) {
                first.leaveQueue();
            }
        }
        callNext();
        overdue.forEach(account -> account.takeBack.run());
    }
}
