package dev.plinth.keyspaces.memory;

import dev.plinth.server.shared.memory.Allowance;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Divides one kind of memory between the main store and the keyspaces, by need.
 *
 * <p>Each store has a guaranteed part: the main store a sixteenth, and the keyspaces an eighth
 * together. Beyond that, a store may take seven eighths of what the others leave. So a store that
 * floods is stopped while there is still much left for the next one. Several that flood get equal
 * parts as their memory turns over.
 *
 * <p>Any thread. A store within its guarantee writes nothing that others read. Stores that grow at
 * the same moment may exceed the total, by one operation each.
 */
final class MemoryDivision {
    private static final int MAIN_PARTS = 16;
    private static final int KEYSPACES_PARTS = 8;

    /** A few keyspaces have the guarantee of this many, which leaves more to a busy store. */
    private static final int PLACES_MIN = 8;

    private static final int LEFT_PARTS = 8;

    /** Use counts in steps of this size, so that few operations change the sum. */
    private static final long STEP_BYTES = 16 << 10;

    /** The guarantees, and the rest. They change only with the number of keyspaces. */
    private record Parts(long main, long keyspace, long common) {}

    private final Allowance main;
    private final long totalBytes;
    private final Account mainAccount;
    private final Map<Allowance, Account> keyspaces = new HashMap<>();

    /** What all stores use beyond their guarantees. */
    private final AtomicLong taken = new AtomicLong();

    private volatile Parts parts = new Parts(0, 0, 0);

    /**
     * @param totalBytes what all stores have while there are keyspaces; 0 for no limit
     */
    MemoryDivision(Allowance main, long totalBytes) {
        this.main = main;
        this.totalBytes = totalBytes;
        this.mainAccount = new Account(main, true);
    }

    synchronized void add(Allowance keyspace) {
        if (totalBytes == 0) {
            return;
        }
        Account account = new Account(keyspace, false);
        keyspaces.put(keyspace, account);
        divide();
        main.divideBy(mainAccount);
        keyspace.divideBy(account);
        mainAccount.refresh();
        account.refresh();
    }

    /** What the keyspace still holds no longer counts. */
    synchronized void remove(Allowance keyspace) {
        Account account = keyspaces.remove(keyspace);
        if (account == null) {
            return;
        }
        account.close();
        divide();
        if (keyspaces.isEmpty()) {
            main.divideBy(null);
        }
    }

    private void divide() {
        // A power of two, so that the guarantees seldom change.
        int places = Math.max(PLACES_MIN, Integer.highestOneBit(2 * keyspaces.size() - 1));
        long forMain = totalBytes / MAIN_PARTS;
        long forEach = totalBytes / KEYSPACES_PARTS / places;
        Parts before = parts;
        parts = new Parts(forMain, forEach, totalBytes - forMain - keyspaces.size() * forEach);
        if (before.keyspace() != forEach) {
            keyspaces.values().forEach(Account::refresh);
        }
    }

    private final class Account implements Allowance.Account {
        private final Allowance allowance;
        private final boolean isMain;

        /** This store's part of {@link #taken}. */
        private final AtomicLong own = new AtomicLong();

        private volatile boolean isClosed;

        Account(Allowance allowance, boolean isMain) {
            this.allowance = allowance;
            this.isMain = isMain;
        }

        private long guarantee(Parts now) {
            return isMain ? now.main() : now.keyspace();
        }

        @Override
        public long limitBytes() {
            return limitBeside(Math.max(0, taken.get() - own.get()));
        }

        @Override
        public long mostBytes() {
            return limitBeside(0);
        }

        private long limitBeside(long othersBytes) {
            Parts now = parts;
            long left = Math.max(0, now.common() - othersBytes);
            return guarantee(now) + left - left / LEFT_PARTS;
        }

        /** Looks again after each change, because another thread may just have seen a later use. */
        @Override
        public void refresh() {
            for (long excess = excess(); excess != own.get(); excess = excess()) {
                taken.addAndGet(excess - own.getAndSet(excess));
            }
        }

        private long excess() {
            long bytes = isClosed ? 0 : allowance.usedBytes() - guarantee(parts);
            return bytes <= 0 ? 0 : Math.ceilDiv(bytes, STEP_BYTES) * STEP_BYTES;
        }

        void close() {
            isClosed = true;
            refresh();
        }
    }
}
