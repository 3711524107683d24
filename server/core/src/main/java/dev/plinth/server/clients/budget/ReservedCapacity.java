package dev.plinth.server.clients.budget;

import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.SequencedSet;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * A little memory that is set aside for the health checks and compactions of a keyspace whose open
 * calls have reached their limit. Only a call's request shows whether it is one of these. Until
 * that request arrives, the call's slot is provisional, and a newer call may take it. So clients
 * that send no request cannot occupy the capacity. Any thread.
 */
public final class ReservedCapacity {
    /** The slot of one call. */
    public static final class Slot {
        private final long bytes;
        private final Runnable displaced;

        /**
         * Whether {@link ReservedCapacity#keep} has made the slot permanent. Guarded by the lock of
         * the capacity.
         */
        private boolean isKept;

        private Slot(long bytes, Runnable displaced) {
            this.bytes = bytes;
            this.displaced = displaced;
        }
    }

    private final LongSupplier limitBytes;

    // Guarded by this. The oldest slot comes first.
    private final SequencedSet<Slot> provisional = new LinkedHashSet<>();
    private long provisionalBytes;
    private long keptBytes;

    public ReservedCapacity(LongSupplier limitBytes) {
        this.limitBytes = limitBytes;
    }

    /**
     * Takes a provisional slot, and displaces the oldest provisional slots if that is needed to
     * make room.
     *
     * @param displaced runs on any thread if a newer call takes the slot; must not block
     * @return null if the permanent slots leave no room
     */
    public @Nullable Slot enter(long bytes, Runnable displaced) {
        long limit = limitBytes.getAsLong();
        Slot slot = new Slot(bytes, displaced);
        List<Slot> lost = new ArrayList<>();
        synchronized (this) {
            if (keptBytes + bytes > limit) {
                return null;
            }
            while (keptBytes + provisionalBytes + bytes > limit) {
                lost.add(provisional.getFirst());
                leave(lost.getLast());
            }
            provisional.add(slot);
            provisionalBytes += bytes;
        }
        lost.forEach(each -> each.displaced.run());
        return slot;
    }

    /**
     * Makes a provisional slot permanent, until {@link #leave}. Returns false if a newer call has
     * taken it already.
     */
    public synchronized boolean keep(Slot slot) {
        if (provisional.remove(slot)) {
            provisionalBytes -= slot.bytes;
            keptBytes += slot.bytes;
            slot.isKept = true;
        }
        return slot.isKept;
    }

    /** Frees a slot. Does nothing if a newer call has taken it, or it is free already. */
    public synchronized void leave(Slot slot) {
        if (provisional.remove(slot)) {
            provisionalBytes -= slot.bytes;
        } else if (slot.isKept) {
            slot.isKept = false;
            keptBytes -= slot.bytes;
        }
    }
}
