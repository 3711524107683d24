package dev.plinth.server.clients.budget;

import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.memory.MemoryPlan;
import dev.plinth.server.memory.MemoryQuota;
import dev.plinth.server.memory.StoreQuotas;
import dev.plinth.server.memory.StoreQuotas.Kind;
import dev.plinth.server.state.result.RefusedException;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import java.util.function.Predicate;

/**
 * Limits what a member keeps in memory for its data: the key index, and the leases with their keys.
 * Both can outgrow a small member long before the database reaches its quota. The member would be
 * killed for lack of memory, and killed again at each start. So while the index or the leases are
 * full, the member refuses its own clients' writes if they would add to them. Entries of the log
 * are always applied.
 *
 * <p>This class also refuses puts while the member's other stores (the main store and the
 * keyspaces) need the rest of the disk.
 *
 * <p>Any thread. While there is room, a check reads two counters.
 */
public final class StoreMemory {
    /** One limited kind of memory, the key index or the leases, with its use and its limit. */
    public static final class Part {
        private final String label;
        private final String errorFormat;
        private final LongSupplier usedBytes;

        /**
         * A lower bound for the limit of the process. Below it, the slow {@link
         * #computeProcessLimit} is not needed.
         */
        private final long processLimitBytesMin;

        /** Returns the limit for all stores of the process together. May be slow. */
        private final LongSupplier computeProcessLimit;

        /** By how much this part may grow before the memory that it shares with others is full. */
        private final LongSupplier roomBytes;

        private final MemoryQuota quota;
        private final AtomicLong refusals = new AtomicLong();

        /** The result of {@link #computeProcessLimit}; -1 until it is first needed. */
        private volatile long processLimitBytes = -1;

        private Part(
                String label,
                String errorFormat,
                LongSupplier usedBytes,
                long processLimitBytesMin,
                LongSupplier computeProcessLimit,
                LongSupplier roomBytes,
                MemoryQuota quota) {
            this.label = label;
            this.errorFormat = errorFormat;
            this.usedBytes = usedBytes;
            this.processLimitBytesMin = processLimitBytesMin;
            this.computeProcessLimit = computeProcessLimit;
            this.roomBytes = roomBytes;
            this.quota = quota.setTotalSource(this::processLimitBytes);
        }

        public String label() {
            return label;
        }

        public long usedBytes() {
            return usedBytes.getAsLong();
        }

        /** This store's limit; 0 if there is none. */
        public long limitBytes() {
            long limit = quota.limitBytes();
            long used = usedBytes();
            long room = roomBytes.getAsLong();
            return limit > 0 && room < limit - used ? Math.max(1, used + room) : limit;
        }

        private long processLimitBytes() {
            if (processLimitBytes < 0) {
                processLimitBytes = computeProcessLimit.getAsLong();
            }
            return processLimitBytes;
        }

        /** How many writes were refused because this part was full. */
        public long refusals() {
            return refusals.get();
        }

        private boolean isFull() {
            long used = usedBytes();
            if (used < processLimitBytesMin && !quota.isShared()) {
                return false;
            }
            quota.refresh();
            long limit = limitBytes();
            return limit > 0 && used >= limit;
        }

        private RefusedException refusal() {
            refusals.incrementAndGet();
            return RefusedException.of(
                    EtcdError.MEMORY_BUDGET_EXCEEDED,
                    String.format(Locale.ROOT, errorFormat, usedBytes(), limitBytes()));
        }
    }

    private final KeyValueStore store;
    private final StoreQuotas quotas;
    private final Part index;
    private final Part leases;

    private StoreMemory(
            KeyValueStore store,
            long indexBytesMin,
            LongSupplier indexBytes,
            long leaseBytes,
            LongSupplier leaseRoomBytes,
            StoreQuotas quotas) {
        this.store = store;
        this.quotas = quotas;
        index =
                new Part(
                        "index",
                        "memory budget exceeded: the key index takes %d of %d bytes; compact the"
                                + " history, or give the member more memory",
                        store::indexUsedBytes,
                        indexBytesMin,
                        indexBytes,
                        /* roomBytes= */ () -> Long.MAX_VALUE,
                        // Other stores cannot reuse this index's free blocks, and the memory plan
                        // allows for only as many free bytes as used ones. So if more than half of
                        // the index's memory is free, report half of it as used.
                        quotas.of(Kind.INDEX)
                                .setUsageSource(() ->
                                        Math.max(
                                                store.indexUsedBytes(),
                                                store.indexMemoryBytes() / 2)));
        leases =
                new Part(
                        "leases",
                        "memory budget exceeded: leases and their keys take %d of %d bytes; revoke"
                                + " leases, or give the member a larger heap",
                        store.lessor()::heapBytes,
                        /* processLimitBytesMin= */ 0,
                        () -> leaseBytes,
                        leaseRoomBytes,
                        quotas.of(Kind.LEASES).setUsageSource(store.lessor()::heapBytes));
    }

    /**
     * Creates the limits of a member.
     *
     * @param memoryBytes returns the memory of the machine or container; may be slow
     * @param backupBufferBytes 0 without a backup
     */
    public static StoreMemory of(
            KeyValueStore store,
            MemoryPlan plan,
            LongSupplier memoryBytes,
            long backupBufferBytes,
            MemoryBudget budget) {
        StoreQuotas quotas = budget.quotas();
        MemoryPlan shared = plan.withKeyspaces();
        quotas.of(Kind.INDEX)
                .setSharedTotalSource(
                        () -> shared.indexBytes(memoryBytes.getAsLong(), backupBufferBytes));
        quotas.of(Kind.LEASES).setSharedTotalSource(() -> Math.max(1, shared.leaseBytes()));
        return new StoreMemory(
                store,
                MemoryPlan.INDEX_BYTES_MIN,
                () -> plan.indexBytes(memoryBytes.getAsLong(), backupBufferBytes),
                plan.leaseBytes(),
                budget.lasting()::roomForLeasesAndSettings,
                quotas);
    }

    public static StoreMemory unbounded(KeyValueStore store) {
        return unbounded(store, new StoreQuotas());
    }

    /**
     * Creates an instance without limits on memory, which refuses puts only when the disk is short.
     */
    public static StoreMemory unbounded(KeyValueStore store, StoreQuotas quotas) {
        return new StoreMemory(
                store,
                /* indexBytesMin= */ 0,
                /* indexBytes= */ () -> 0,
                /* leaseBytes= */ 0,
                /* leaseRoomBytes= */ () -> Long.MAX_VALUE,
                quotas);
    }

    public List<Part> parts() {
        return List.of(index, leases);
    }

    /**
     * Refuses a put if the disk is short, if the index is full, or if the put names a lease and the
     * leases are full.
     */
    public void check(PutRequest put) throws RefusedException {
        checkPut(put.getLease() != 0);
    }

    /**
     * Makes the checks of {@link #check(PutRequest)} for a put that need not be decoded. They do
     * not depend on the key.
     */
    public void checkPut(boolean hasLease) throws RefusedException {
        if (isDiskShort()) {
            throw RefusedException.of(EtcdError.NO_SPACE);
        }
        if (mustCompact()) {
            throw index.refusal();
        }
        if (hasLease) {
            checkGrant();
        }
    }

    /** Refuses a transaction if one of its puts would be refused, in whichever branch. */
    public void check(TxnRequest txn) throws RefusedException {
        if (isDiskShort() && hasPut(txn)) {
            throw RefusedException.of(EtcdError.NO_SPACE);
        }
        if (mustCompact() && hasPut(txn)) {
            throw index.refusal();
        }
        if (areLeasesFull() && hasPut(txn, put -> put.getLease() != 0)) {
            throw leases.refusal();
        }
    }

    /** Refuses a new lease if the leases are full. */
    public void checkGrant() throws RefusedException {
        if (areLeasesFull()) {
            throw leases.refusal();
        }
    }

    /** Whether puts are refused because other stores need the rest of the disk. */
    public boolean isDiskShort() {
        return !quotas.disk().mayGrow();
    }

    /**
     * Whether this member has refused a leader's snapshot for lack of disk space, and the store has
     * not reached that snapshot's index since.
     */
    public boolean isBehindRefusedSnapshot(long appliedIndex) {
        return quotas.disk().isBehindRefusedSnapshot(appliedIndex);
    }

    /** Whether new leases, and puts with a lease, are refused. */
    public boolean areLeasesFull() {
        return leases.isFull();
    }

    /**
     * Whether puts are refused because the index is full.
     *
     * <p>If the store is compacted at its current revision, this returns false although the index
     * is full, because only a further write makes another compaction possible. One is needed if a
     * release up to 0.5.0 has saved the index with the keys that were deleted in that revision.
     */
    public boolean mustCompact() {
        return index.isFull() && store.compactRevision() < store.currentRevision();
    }

    /** Whether any branch of a transaction has a put. */
    public static boolean hasPut(TxnRequest txn) {
        return hasPut(txn, _ -> true);
    }

    private static boolean hasPut(TxnRequest txn, Predicate<PutRequest> wanted) {
        return hasPut(txn.getSuccessList(), wanted) || hasPut(txn.getFailureList(), wanted);
    }

    private static boolean hasPut(List<RequestOp> branch, Predicate<PutRequest> wanted) {
        for (RequestOp op : branch) {
            if ((op.hasRequestPut() && wanted.test(op.getRequestPut()))
                    || (op.hasRequestTxn() && hasPut(op.getRequestTxn(), wanted))) {
                return true;
            }
        }
        return false;
    }
}
