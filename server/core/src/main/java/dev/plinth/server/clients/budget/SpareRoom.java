package dev.plinth.server.clients.budget;

import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.SequencedSet;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Room for the health checks and compactions of a keyspace whose open calls have reached their
 * limit. Only its request shows that a call is one. Until then it gives way to newer calls, so
 * clients that send no request cannot occupy the room. Any thread.
 */
public final class SpareRoom {
    /** The place of one call. */
    public static final class Place {
        private final long bytes;
        private final Runnable displaced;

        /** Guarded by the room. */
        private boolean isKept;

        private Place(long bytes, Runnable displaced) {
            this.bytes = bytes;
            this.displaced = displaced;
        }
    }

    private final LongSupplier limitBytes;

    // Guarded by this. The oldest place comes first.
    private final SequencedSet<Place> provisional = new LinkedHashSet<>();
    private long provisionalBytes;
    private long keptBytes;

    public SpareRoom(LongSupplier limitBytes) {
        this.limitBytes = limitBytes;
    }

    /**
     * Takes a provisional place.
     *
     * @param displaced runs on any thread if a newer call takes the place; must not block
     * @return null if the places that are kept leave no room
     */
    public @Nullable Place enter(long bytes, Runnable displaced) {
        long limit = limitBytes.getAsLong();
        Place place = new Place(bytes, displaced);
        List<Place> lost = new ArrayList<>();
        synchronized (this) {
            if (keptBytes + bytes > limit) {
                return null;
            }
            while (keptBytes + provisionalBytes + bytes > limit) {
                lost.add(provisional.getFirst());
                leave(lost.getLast());
            }
            provisional.add(place);
            provisionalBytes += bytes;
        }
        lost.forEach(each -> each.displaced.run());
        return place;
    }

    /** Keeps a provisional place until it is left. Returns false if it is lost already. */
    public synchronized boolean keep(Place place) {
        if (provisional.remove(place)) {
            provisionalBytes -= place.bytes;
            keptBytes += place.bytes;
            place.isKept = true;
        }
        return place.isKept;
    }

    /** Does nothing if the place is lost or left already. */
    public synchronized void leave(Place place) {
        if (provisional.remove(place)) {
            provisionalBytes -= place.bytes;
        } else if (place.isKept) {
            place.isKept = false;
            keptBytes -= place.bytes;
        }
    }
}
