package dev.plinth.server.memory;

import java.util.Objects;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Says how much of one kind of memory a store may use, where a store is the main store or a
 * keyspace. A store that is alone may use all that the process has of this kind. While there are
 * keyspaces, an {@link Allocation} sets its limit. Thread-safe.
 */
public final class MemoryQuota {
    /** The store's part of the memory, while others share it. Its methods must not block. */
    public interface Allocation {
        /** What the store may use now, including what it has. */
        long limitBytes();

        /** What it may use if the others use nothing. */
        long limitBytesIfAlone();

        /**
         * Reads {@link MemoryQuota#usedBytes} again, so that the limits of all stores can follow.
         */
        void refresh();

        /** Reports that the store needs more than its limit. */
        void reportShortage();
    }

    private volatile LongSupplier total = () -> 0;
    private volatile @Nullable LongSupplier sharedTotal;
    private volatile LongSupplier used = () -> 0;
    private volatile @Nullable Allocation allocation;

    /** Creates a quota for a process that has {@code totalBytes} of this kind of memory. */
    public static MemoryQuota of(long totalBytes) {
        return new MemoryQuota().setTotalSource(() -> totalBytes);
    }

    /**
     * Sets the function that returns how much of this memory the whole process has. Returns this
     * quota.
     */
    public MemoryQuota setTotalSource(LongSupplier totalBytes) {
        total = totalBytes;
        return this;
    }

    /**
     * Sets the function that returns how much all stores have together while there are keyspaces,
     * if that differs from the total. Returns this quota.
     */
    public MemoryQuota setSharedTotalSource(LongSupplier totalBytes) {
        sharedTotal = totalBytes;
        return this;
    }

    /**
     * Sets the function that returns how much the store uses. Any thread may call that function.
     * Returns this quota.
     */
    public MemoryQuota setUsageSource(LongSupplier usedBytes) {
        used = usedBytes;
        return this;
    }

    /** Lets an allocation set the limit; null gives the store everything again. */
    public void setAllocation(@Nullable Allocation newAllocation) {
        allocation = newAllocation;
    }

    public boolean isShared() {
        return allocation != null;
    }

    public long totalBytes() {
        return total.getAsLong();
    }

    /** How much all stores have together while there are keyspaces. */
    public long sharedTotalBytes() {
        return Objects.requireNonNullElse(sharedTotal, total).getAsLong();
    }

    public long usedBytes() {
        return used.getAsLong();
    }

    /** How much the store may use now, including what it uses already. */
    public long limitBytes() {
        Allocation present = allocation;
        return present == null ? totalBytes() : present.limitBytes();
    }

    /** How much the store may use if the other stores use nothing. */
    public long limitBytesIfAlone() {
        Allocation present = allocation;
        return present == null ? totalBytes() : present.limitBytesIfAlone();
    }

    /** Tells the allocation, if there is one, that the store needs more than its limit. */
    public void reportShortage() {
        Allocation present = allocation;
        if (present != null) {
            present.reportShortage();
        }
    }

    /** Call this when the store's use has changed. Without an allocation, it does nothing. */
    public void refresh() {
        Allocation present = allocation;
        if (present != null) {
            present.refresh();
        }
    }
}
