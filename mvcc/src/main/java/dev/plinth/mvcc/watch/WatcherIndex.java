package dev.plinth.mvcc.watch;

import dev.plinth.mvcc.codec.ByteKey;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Holds watchers in groups, one for each watched key or interval, and finds the groups that watch a
 * key. Guarded by the lock of {@link WatchHub}.
 */
final class WatcherIndex {
    private final Map<ByteKey, WatcherGroup> singleKeys = new HashMap<>();
    private final IntervalTree intervals = new IntervalTree();
    private int watcherCount;
    private boolean wantsPuts;
    private boolean wantsDeletes;

    void add(Watcher watcher) {
        findOrCreate(watcher.key, watcher.end).add(watcher);
        watcherCount++;
        wantsPuts |= !watcher.noPut;
        wantsDeletes |= !watcher.noDelete;
    }

    void remove(Watcher watcher) {
        WatcherGroup group = find(watcher.key, watcher.end);
        if (group == null) {
            return;
        }
        group.remove(watcher);
        watcherCount--;
        if (group.count() == 0) {
            if (watcher.end == null) {
                singleKeys.remove(new ByteKey(watcher.key));
            } else {
                intervals.remove(watcher.key, watcher.end);
            }
        }
    }

    boolean isEmpty() {
        return watcherCount == 0;
    }

    int watcherCount() {
        return watcherCount;
    }

    /** Calls the visitor with each group that watches the key. */
    void forEachGroupWatching(byte[] key, Consumer<WatcherGroup> visitor) {
        if (!singleKeys.isEmpty()) {
            WatcherGroup group = singleKeys.get(new ByteKey(key));
            if (group != null) {
                visitor.accept(group);
            }
        }
        intervals.forEachContaining(key, visitor);
    }

    boolean isWatched(byte[] key) {
        return (!singleKeys.isEmpty() && singleKeys.containsKey(new ByteKey(key)))
                || intervals.contains(key);
    }

    /**
     * Whether some watcher may want this change. The check of the key is exact. The check of the
     * kind (put or delete) is rough: it passes if any watcher that was ever added accepts that
     * kind, whatever key it watches.
     */
    boolean mayWant(byte[] key, boolean isDelete) {
        return (isDelete ? wantsDeletes : wantsPuts) && isWatched(key);
    }

    WatcherGroup groupOf(Watcher watcher) {
        return Objects.requireNonNull(find(watcher.key, watcher.end));
    }

    /** All watchers, in any order. */
    List<Watcher> all() {
        List<Watcher> all = new ArrayList<>(watcherCount);
        singleKeys.values().forEach(group -> group.addTo(all));
        intervals.forEach(group -> group.addTo(all));
        return all;
    }

    private WatcherGroup findOrCreate(byte[] key, byte @Nullable [] end) {
        WatcherGroup group = find(key, end);
        if (group == null) {
            group = new WatcherGroup(key);
            if (end == null) {
                singleKeys.put(new ByteKey(key), group);
            } else {
                intervals.add(group, end);
            }
        }
        return group;
    }

    private @Nullable WatcherGroup find(byte[] key, byte @Nullable [] end) {
        return end == null ? singleKeys.get(new ByteKey(key)) : intervals.find(key, end);
    }
}
