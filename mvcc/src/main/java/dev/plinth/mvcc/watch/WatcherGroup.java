package dev.plinth.mvcc.watch;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Holds the watchers of one key or interval, so that their events are collected only once. In a
 * <em>delivery</em>, the {@link WatchHub} calls {@link #collect} for each event, and then {@link
 * #eventsFor} for each watcher. Guarded by the hub's lock.
 */
final class WatcherGroup {
    private static final @Nullable Watcher[] NONE = {};

    /** The watched key, or the first key of the interval. */
    final byte[] key;

    private @Nullable Watcher[] watchers = NONE;
    private int count;

    /** The events of the current delivery. */
    private final List<WatchEvent> events = new ArrayList<>(1);

    /**
     * All of {@link #events} as one batch, which the watchers that want every event share. Created
     * on first use.
     */
    private @Nullable WatchEvents sharedBatch;

    WatcherGroup(byte[] key) {
        this.key = key;
    }

    void add(Watcher watcher) {
        if (count == watchers.length) {
            watchers = Arrays.copyOf(watchers, Math.max(2, count * 2));
        }
        watcher.indexInGroup = count;
        watchers[count++] = watcher;
    }

    /**
     * Removes a watcher. The watcher must not have been added to another group since, because it
     * remembers only one {@code indexInGroup}.
     */
    void remove(Watcher watcher) {
        Watcher last = get(--count);
        watchers[watcher.indexInGroup] = last;
        last.indexInGroup = watcher.indexInGroup;
        // A watcher that stayed here would keep its stream and that stream's buffers in memory.
        watchers[count] = null;
    }

    int count() {
        return count;
    }

    Watcher get(int i) {
        return Objects.requireNonNull(watchers[i]);
    }

    void addTo(List<Watcher> all) {
        for (int i = 0; i < count; i++) {
            all.add(get(i));
        }
    }

    /** Adds an event to the delivery. Returns whether it is the first one. */
    boolean collect(WatchEvent event) {
        events.add(event);
        return events.size() == 1;
    }

    /** Forgets the collected events, so that the next delivery can begin. */
    void endDelivery() {
        events.clear();
        sharedBatch = null;
    }

    /**
     * The part of the collected events that a watcher wants; null if there are none.
     *
     * @param isBulk whether the delivery is large; see {@link WatchEvents#isBulk}
     */
    @Nullable WatchEvents eventsFor(Watcher watcher, boolean isBulk) {
        int wanted = countWanted(watcher);
        if (wanted == 0) {
            return null;
        }
        if (wanted == events.size()) {
            WatchEvents all = sharedBatch;
            if (all == null) {
                all = new WatchEvents(events, isBulk);
                sharedBatch = all;
            }
            return all;
        }
        return new WatchEvents(events.stream().filter(watcher::wants).toList(), isBulk);
    }

    private int countWanted(Watcher watcher) {
        if (events.isEmpty() || watcher.wantsAllFrom(events.getFirst())) {
            return events.size();
        }
        int wanted = 0;
        for (WatchEvent event : events) {
            wanted += watcher.wants(event) ? 1 : 0;
        }
        return wanted;
    }
}
