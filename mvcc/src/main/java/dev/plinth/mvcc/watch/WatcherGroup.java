package dev.plinth.mvcc.watch;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Watchers of the same interval. Grouping them means that their events are collected only once.
 * Guarded by the hub's lock.
 */
final class WatcherGroup {
    private static final Watcher[] NONE = {};

    final byte[] key;
    private Watcher[] watchers = NONE;
    private int count;

    private final List<WatchEvent> events = new ArrayList<>(1);

    /** All of {@link #events}, for the watchers that want all; created for the first of them. */
    private @Nullable WatchEvents shared;

    WatcherGroup(byte[] key) {
        this.key = key;
    }

    void add(Watcher watcher) {
        if (count == watchers.length) {
            watchers = Arrays.copyOf(watchers, Math.max(2, count * 2));
        }
        watcher.position = count;
        watchers[count++] = watcher;
    }

    /** Removes a watcher that was not added to another group since. */
    void remove(Watcher watcher) {
        Watcher last = watchers[--count];
        watchers[watcher.position] = last;
        last.position = watcher.position;
    }

    int count() {
        return count;
    }

    Watcher get(int i) {
        return watchers[i];
    }

    void addTo(List<Watcher> all) {
        all.addAll(Arrays.asList(watchers).subList(0, count));
    }

    /** Adds an event to the delivery. Returns whether it is the first one. */
    boolean collect(WatchEvent event) {
        events.add(event);
        return events.size() == 1;
    }

    void endDelivery() {
        events.clear();
        shared = null;
    }

    /** The part of the collected events that a watcher wants; null if there are none. */
    @Nullable WatchEvents eventsFor(Watcher watcher, boolean isBulk) {
        int wanted = countWanted(watcher);
        if (wanted == 0) {
            return null;
        }
        if (wanted == events.size()) {
            WatchEvents all = shared;
            if (all == null) {
                all = new WatchEvents(events, isBulk);
                shared = all;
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
