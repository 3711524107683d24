package dev.plinth.server.memory;

import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * How much of one kind of memory a store may use, where a store is the main store or a keyspace. A
 * store that is alone may use all that the process has of this kind. While there are keyspaces, an
 * {@link Allocation} sets its limit. Any thread.
 */
public final class MemoryQuota {
    /** The store's part of the memory, while others share it. Its methods must not block. */
    public interface Allocation {
        /** What the store may use now, including what it has. */
        long limitBytes();

        /** What it may use if the others use nothing. */
        long maxBytes();

        /**
         * Reads {@link MemoryQuota#usedBytes} again, so that the limits of all stores can follow.
         */
        void refresh();

        /** Reports that the store needs more than its limit. */
        void reportShortage();
    }

    private volatile LongSupplier total = () -> 0;
    private volatile LongSupplier used = () -> 0;
    private volatile @Nullable Allocation allocation;

    /** A quota for a process that has this much. */
    public static MemoryQuota of(long totalBytes) {
        return new MemoryQuota().withTotal(() -> totalBytes);
    }

    /**
     * Sets the function that returns how much of this memory the whole process has. Returns this
     * quota.
     */
    public MemoryQuota withTotal(LongSupplier totalBytes) {
        total = totalBytes;
        return this;
    }

    /**
     * Sets the function that returns how much the store uses. Any thread may call that function.
     * Returns this quota.
     */
    public MemoryQuota withUsage(LongSupplier usedBytes) {
        used = usedBytes;
        return this;
    }

    /** Lets an allocation set the limit; null gives the store everything again. */
    public void shareThrough(@Nullable Allocation newAllocation) {
        allocation = newAllocation;
    }

    public boolean isShared() {
        return allocation != null;
    }

    public long totalBytes() {
        return total.getAsLong();
    }

    public long usedBytes() {
        return used.getAsLong();
    }

    /** See {@link Allocation#limitBytes}. */
    public long limitBytes() {
        Allocation present = allocation;
        return present == null ? totalBytes() : present.limitBytes();
    }

    /** See {@link Allocation#maxBytes}. */
    public long maxBytes() {
        Allocation present = allocation;
        return present == null ? totalBytes() : present.maxBytes();
    }

    /** See {@link Allocation#reportShortage}. */
    public void reportShortage() {
        Allocation present = allocation;
        if (present != null) {
            present.reportShortage();
        }
    }

    /** Call this when the store's use has changed. It costs one read while nobody shares. */
    public void refresh() {
        Allocation present = allocation;
        if (present != null) {
            present.refresh();
        }
    }
}
