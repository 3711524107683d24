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
 * killed, and killed again at each start. So it refuses the writes of its own clients that would
 * add to a part that is full. Entries of the log are always applied. This class also refuses puts
 * while other stores need the rest of the disk.
 *
 * <p>Any thread. While there is room, a check reads two counters.
 */
public final class StoreMemory {
    /** One limited kind of memory, the key index or the leases, with its use and its limit. */
    public static final class Part {
        private final String label;
        private final String complaint;
        private final LongSupplier usedBytes;
        private final long limitBytesMin;
        private final LongSupplier findLimit;
        private final MemoryQuota quota;
        private final AtomicLong refusals = new AtomicLong();
        private volatile long totalBytes = -1;

        private Part(
                String label,
                String complaint,
                LongSupplier usedBytes,
                long limitBytesMin,
                LongSupplier findLimit,
                MemoryQuota quota) {
            this.label = label;
            this.complaint = complaint;
            this.usedBytes = usedBytes;
            this.limitBytesMin = limitBytesMin;
            this.findLimit = findLimit;
            this.quota = quota.withTotal(this::totalBytes);
        }

        public String label() {
            return label;
        }

        public long usedBytes() {
            return usedBytes.getAsLong();
        }

        /** The limit; 0 if there is none. */
        public long limitBytes() {
            return quota.limitBytes();
        }

        private long totalBytes() {
            if (totalBytes < 0) {
                totalBytes = findLimit.getAsLong();
            }
            return totalBytes;
        }

        /** How many writes were refused because this part was full. */
        public long refusals() {
            return refusals.get();
        }

        private boolean isFull() {
            long used = usedBytes();
            if (used < limitBytesMin && !quota.isShared()) {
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
                    String.format(Locale.ROOT, complaint, usedBytes(), limitBytes()));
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
                        // The plan leaves as much again for free blocks, which only this store can
                        // reuse.
                        quotas.of(Kind.INDEX)
                                .withUsage(() ->
                                        Math.max(
                                                store.indexUsedBytes(),
                                                store.indexMemoryBytes() / 2)));
        leases =
                new Part(
                        "leases",
                        "memory budget exceeded: leases and their keys take %d of %d bytes; revoke"
                                + " leases, or give the member a larger heap",
                        store.lessor()::heapBytes,
                        0,
                        () -> leaseBytes,
                        quotas.of(Kind.LEASES).withUsage(store.lessor()::heapBytes));
    }

    /**
     * Creates the limits of a member.
     *
     * @param memoryBytes returns the memory of the machine or container; may be slow
     */
    public static StoreMemory of(
            KeyValueStore store, MemoryPlan plan, LongSupplier memoryBytes, StoreQuotas quotas) {
        return new StoreMemory(
                store,
                MemoryPlan.INDEX_BYTES_MIN,
                () -> plan.indexBytes(memoryBytes.getAsLong()),
                plan.leaseBytes(),
                quotas);
    }

    public static StoreMemory unbounded(KeyValueStore store) {
        return unbounded(store, new StoreQuotas());
    }

    /** Limits only the use of the disk. */
    public static StoreMemory unbounded(KeyValueStore store, StoreQuotas quotas) {
        return new StoreMemory(store, 0, () -> 0, 0, quotas);
    }

    public List<Part> parts() {
        return List.of(index, leases);
    }

    /** Refuses a put if the index is full, or if it names a lease and the leases are. */
    public void check(PutRequest put) throws RefusedException {
        checkPut(put.getLease() != 0);
    }

    /** Checks the store's memory for a put that is not decoded. It does not look at the key. */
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

    /** Whether the store is behind a leader's snapshot for which the disk has no room. */
    public boolean lacksSnapshot(long appliedIndex) {
        return quotas.disk().lacksSnapshot(appliedIndex);
    }

    /** Whether new leases, and puts with a lease, are refused. */
    public boolean areLeasesFull() {
        return leases.isFull();
    }

    /**
     * Whether puts are refused because the index is full.
     *
     * <p>A compaction keeps the keys that were deleted in its own revision. If that is the current
     * one, only a further write lets the next compaction remove them. So that write is allowed.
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
