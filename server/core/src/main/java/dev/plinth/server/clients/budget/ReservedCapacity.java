package dev.plinth.server.clients.budget;

import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.SequencedSet;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Memory for the health checks and compactions of a keyspace whose open calls have reached their
 * limit. Only its request shows that a call is one. Until then it gives way to newer calls, so
 * clients that send no request cannot occupy it. Any thread.
 */
public final class ReservedCapacity {
    /** The slot of one call. */
    public static final class Slot {
        private final long bytes;
        private final Runnable displaced;

        /** Guarded by the enclosing object. */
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
     * Takes a provisional slot.
     *
     * @param displaced runs on any thread if a newer call takes the slot; must not block
     * @return null if the slots that are kept leave no room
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

    /** Keeps a provisional slot until it is left. Returns false if it is lost already. */
    public synchronized boolean keep(Slot slot) {
        if (provisional.remove(slot)) {
            provisionalBytes -= slot.bytes;
            keptBytes += slot.bytes;
            slot.isKept = true;
        }
        return slot.isKept;
    }

    /** Does nothing if the slot is lost or left already. */
    public synchronized void leave(Slot slot) {
        if (provisional.remove(slot)) {
            provisionalBytes -= slot.bytes;
        } else if (slot.isKept) {
            slot.isKept = false;
            keptBytes -= slot.bytes;
        }
    }
}
