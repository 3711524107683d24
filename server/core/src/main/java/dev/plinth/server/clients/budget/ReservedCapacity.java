package dev.plinth.server.clients.budget;

import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.SequencedSet;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * A little memory that lets health checks and compactions run even if a store's open calls have
 * reached their limit. Whether a call is of that kind shows only when its request arrives. Until
 * then, the call's slot is <em>provisional</em>, and a newer call may take it. So clients that send
 * no request cannot occupy the capacity. Any thread.
 */
public final class ReservedCapacity {
    /** The slot of one call. */
    public static final class Slot {
        private final long bytes;
        private final Runnable onDisplaced;

        /**
         * Whether {@link ReservedCapacity#makePermanent} has made the slot permanent. Guarded by
         * the lock of the capacity.
         */
        private boolean isPermanent;

        private Slot(long bytes, Runnable onDisplaced) {
            this.bytes = bytes;
            this.onDisplaced = onDisplaced;
        }
    }

    private final LongSupplier limitBytes;
    private final Runnable onChange;

    // Guarded by this. The oldest slot comes first.
    private final SequencedSet<Slot> provisional = new LinkedHashSet<>();
    private long provisionalBytes;
    private long permanentBytes;

    /** The bytes of all slots. Written with the lock held. */
    private volatile long usedBytes;

    public ReservedCapacity(LongSupplier limitBytes) {
        this(limitBytes, () -> {});
    }

    /**
     * @param onChange runs on any thread after {@link #usedBytes} has changed; must not block
     */
    public ReservedCapacity(LongSupplier limitBytes, Runnable onChange) {
        this.limitBytes = limitBytes;
        this.onChange = onChange;
    }

    public long usedBytes() {
        return usedBytes;
    }

    /**
     * Takes a provisional slot, and displaces the oldest provisional slots if that is needed to
     * make room.
     *
     * @param onDisplaced runs on any thread if a newer call takes the slot; must not block
     * @return null if the permanent slots leave no room
     */
    public @Nullable Slot tryTakeSlot(long bytes, Runnable onDisplaced) {
        long limit = limitBytes.getAsLong();
        Slot slot = new Slot(bytes, onDisplaced);
        List<Slot> lost = new ArrayList<>();
        synchronized (this) {
            if (permanentBytes + bytes > limit) {
                return null;
            }
            while (permanentBytes + provisionalBytes + bytes > limit) {
                lost.add(provisional.getFirst());
                free(lost.getLast());
            }
            provisional.add(slot);
            provisionalBytes += bytes;
            usedBytes = provisionalBytes + permanentBytes;
        }
        onChange.run();
        lost.forEach(each -> each.onDisplaced.run());
        return slot;
    }

    /**
     * Makes a provisional slot permanent, until {@link #release}. Returns false if a newer call has
     * taken it already.
     */
    public synchronized boolean makePermanent(Slot slot) {
        if (provisional.remove(slot)) {
            provisionalBytes -= slot.bytes;
            permanentBytes += slot.bytes;
            slot.isPermanent = true;
        }
        return slot.isPermanent;
    }

    /** Frees a slot. Does nothing if a newer call has taken it, or it is free already. */
    public void release(Slot slot) {
        free(slot);
        onChange.run();
    }

    private synchronized void free(Slot slot) {
        if (provisional.remove(slot)) {
            provisionalBytes -= slot.bytes;
        } else if (slot.isPermanent) {
            slot.isPermanent = false;
            permanentBytes -= slot.bytes;
        }
        usedBytes = provisionalBytes + permanentBytes;
    }
}
