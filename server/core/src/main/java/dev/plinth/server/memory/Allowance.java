package dev.plinth.server.memory;

import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * How much of one kind of memory a store may use. That is all that the process has, until other
 * stores share it. Any thread.
 */
public final class Allowance {
    /** The store's place in a division of the memory. Its methods must not block. */
    public interface Account {
        /** What the store may use now, including what it has. */
        long limitBytes();

        /** What it may use if the others use nothing. */
        long mostBytes();

        /** Takes note of {@link Allowance#usedBytes}. */
        void refresh();

        /** The store needs more than its limit. */
        void fellShort();
    }

    private volatile LongSupplier total = () -> 0;
    private volatile LongSupplier used = () -> 0;
    private volatile @Nullable Account account;

    /** An allowance for a process that has this much. */
    public static Allowance of(long totalBytes) {
        return new Allowance().outOf(() -> totalBytes);
    }

    /** Sets what the process has. */
    public Allowance outOf(LongSupplier totalBytes) {
        total = totalBytes;
        return this;
    }

    /** Sets what tells the store's use, on any thread. */
    public Allowance watch(LongSupplier usedBytes) {
        used = usedBytes;
        return this;
    }

    /** Lets an account set the limit; null gives the store everything again. */
    public void divideBy(@Nullable Account newAccount) {
        account = newAccount;
    }

    public boolean isDivided() {
        return account != null;
    }

    public long totalBytes() {
        return total.getAsLong();
    }

    public long usedBytes() {
        return used.getAsLong();
    }

    /** See {@link Account#limitBytes}. */
    public long limitBytes() {
        Account present = account;
        return present == null ? totalBytes() : present.limitBytes();
    }

    /** See {@link Account#mostBytes}. */
    public long mostBytes() {
        Account present = account;
        return present == null ? totalBytes() : present.mostBytes();
    }

    /** See {@link Account#fellShort}. */
    public void fellShort() {
        Account present = account;
        if (present != null) {
            present.fellShort();
        }
    }

    /** Call this when the store's use has changed. It costs one read while nobody shares. */
    public void refresh() {
        Account present = account;
        if (present != null) {
            present.refresh();
        }
    }
}
