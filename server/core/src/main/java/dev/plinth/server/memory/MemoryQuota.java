package dev.plinth.server.memory;

import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * How much of one kind of memory a store may use. That is all that the process has, until other
 * stores share it. Any thread.
 */
public final class MemoryQuota {
    /** The store's part of the memory, while others share it. Its methods must not block. */
    public interface Allocation {
        /** What the store may use now, including what it has. */
        long limitBytes();

        /** What it may use if the others use nothing. */
        long maxBytes();

        /** Takes note of {@link MemoryQuota#usedBytes}. */
        void refresh();

        /** The store needs more than its limit. */
        void reportShortage();
    }

    private volatile LongSupplier total = () -> 0;
    private volatile LongSupplier used = () -> 0;
    private volatile @Nullable Allocation allocation;

    /** A quota for a process that has this much. */
    public static MemoryQuota of(long totalBytes) {
        return new MemoryQuota().withTotal(() -> totalBytes);
    }

    /** Sets what the process has. */
    public MemoryQuota withTotal(LongSupplier totalBytes) {
        total = totalBytes;
        return this;
    }

    /** Sets what tells the store's use, on any thread. */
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
