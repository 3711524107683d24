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
 * <p>The memory for one such message is a <em>loan</em>. All loans of the process together stay
 * within a limit, but a single loan may exceed it if there is no other. Keyspaces get loans in
 * turn. While a keyspace waits, any keyspace that keeps a loan for seconds has to give it back. So
 * clients that never read delay the others, but cannot stop them.
 *
 * <p>Any thread may use it. Nothing here blocks, and no callback runs with the lock held.
 */
public final class OvercommitPool {
    /**
     * While keyspaces wait, a review runs each second. A loan is taken back after it has kept them
     * waiting for this many reviews.
     */
    static final int REVIEWS_UNTIL_OVERDUE = 3;

    /**
     * A keyspace loses its place in the queue if it has not used its turn after this many reviews,
     * because it may no longer need a loan.
     */
    static final int REVIEWS_UNTIL_TURN_EXPIRES = 2;

    private final long limitBytes;
    private final Executor afterOneSecond;

    // Guarded by this, like the fields of accounts and loans.
    private final SequencedSet<Account> queue = new LinkedHashSet<>();
    private final Set<Loan> loans = new LinkedHashSet<>();
    private long lentBytes;
    private boolean isReviewPlanned;

    public OvercommitPool(long limitBytes, Executor afterOneSecond) {
        this.limitBytes = limitBytes;
        this.afterOneSecond = afterOneSecond;
    }

    /**
     * Adds a keyspace.
     *
     * @param requestRepayment asks the keyspace to repay all of its loans soon
     */
    public Account open(Runnable requestRepayment) {
        return new Account(requestRepayment);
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
            notifyFirstInQueue();
        }
    }

    /** One keyspace's loans, and its place in the queue. */
    public final class Account {
        private final Runnable requestRepayment;
        private final Set<Runnable> waiters = new LinkedHashSet<>();
        private long wantedBytes;

        /** Whether its waiters were told that it has the turn, and none has asked since. */
        private boolean isNotified;

        private int reviewsSinceNotice;
        private boolean isClosed;

        private Account(Runnable requestRepayment) {
            this.requestRepayment = requestRepayment;
        }

        /**
         * Returns a loan, or null if the caller has to wait.
         *
         * @param waiter identifies the caller, and runs when the caller should ask again; must not
         *     take long
         */
        public @Nullable Loan tryBorrow(long bytes, Runnable waiter) {
            Loan loan = null;
            synchronized (OvercommitPool.this) {
                if (isClosed) {
                    return null;
                }
                isNotified = false;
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
            notifyFirstInQueue();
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
            notifyFirstInQueue();
        }

        private void leaveQueue() {
            queue.remove(this);
            waiters.clear();
            isNotified = false;
        }

        /** Closes the account. Its loans count as repaid, and it gets no further ones. */
        public void close() {
            List<Loan> own;
            synchronized (OvercommitPool.this) {
                isClosed = true;
                leaveQueue();
                own = loans.stream().filter(loan -> equals(loan.account)).toList();
            }
            own.forEach(Loan::repay);
            notifyFirstInQueue();
        }
    }

    private boolean fits(long bytes) {
        return loans.isEmpty() || lentBytes + bytes <= limitBytes;
    }

    /**
     * Runs the waiters of the first keyspace in the queue if there is room for its loan, and
     * schedules a review. Call this after each change.
     */
    private void notifyFirstInQueue() {
        List<Runnable> waitersToRun = List.of();
        boolean needsReview;
        synchronized (this) {
            if (queue.isEmpty()) {
                return;
            }
            Account first = queue.getFirst();
            if (!first.isNotified && fits(first.wantedBytes)) {
                first.isNotified = true;
                first.reviewsSinceNotice = 0;
                waitersToRun = List.copyOf(first.waiters);
            }
            needsReview = !isReviewPlanned;
            isReviewPlanned = true;
        }
        if (needsReview) {
            afterOneSecond.execute(this::review);
        }
        for (Runnable waiter : waitersToRun) {
            try {
                waiter.run();
            } catch (RejectedExecutionException _) {
                // The waiter's keyspace is stopping. That must not fail this thread, which may work
                // for another keyspace.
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
            // The first keyspace is notified once its loan fits. Until then, the existing loans
            // keep it waiting.
            if (!first.isNotified) {
                for (Loan loan : loans) {
                    if (++loan.reviews % REVIEWS_UNTIL_OVERDUE == 0) {
                        overdue.add(loan.account);
                    }
                }
            } else if (++first.reviewsSinceNotice >= REVIEWS_UNTIL_TURN_EXPIRES) {
                first.leaveQueue();
            }
        }
        notifyFirstInQueue();
        overdue.forEach(account -> account.requestRepayment.run());
    }
}
