package dev.plinth.mvcc.watch;

import dev.plinth.mvcc.codec.ByteKey;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Finds the groups of watchers that watch a key. Guarded by the hub's lock. */
final class WatcherIndex {
    private final Map<ByteKey, WatcherGroup> points = new HashMap<>();
    private final IntervalTree intervals = new IntervalTree();
    private int watchers;
    private boolean wantsPuts;
    private boolean wantsDeletes;

    void add(Watcher watcher) {
        group(watcher.key, watcher.end).add(watcher);
        watchers++;
        wantsPuts |= !watcher.noPut;
        wantsDeletes |= !watcher.noDelete;
    }

    void remove(Watcher watcher) {
        WatcherGroup group = find(watcher.key, watcher.end);
        if (group == null) {
            return;
        }
        group.remove(watcher);
        watchers--;
        if (group.count() == 0) {
            if (watcher.end == null) {
                points.remove(new ByteKey(watcher.key));
            } else {
                intervals.remove(watcher.key, watcher.end);
            }
        }
    }

    boolean isEmpty() {
        return watchers == 0;
    }

    int watchers() {
        return watchers;
    }

    void visit(byte[] key, Consumer<WatcherGroup> visitor) {
        if (!points.isEmpty()) {
            WatcherGroup group = points.get(new ByteKey(key));
            if (group != null) {
                visitor.accept(group);
            }
        }
        intervals.visit(key, visitor);
    }

    boolean concerns(byte[] key) {
        return (!points.isEmpty() && points.containsKey(new ByteKey(key)))
                || intervals.contains(key);
    }

    /** Like {@link #concerns}, unless every watcher that was added filters such changes out. */
    boolean wants(byte[] key, boolean isDelete) {
        return (isDelete ? wantsDeletes : wantsPuts) && concerns(key);
    }

    WatcherGroup groupOf(Watcher watcher) {
        return Objects.requireNonNull(find(watcher.key, watcher.end));
    }

    /** All watchers, in any order. */
    List<Watcher> all() {
        List<Watcher> all = new ArrayList<>(watchers);
        points.values().forEach(group -> group.addTo(all));
        intervals.forEach(group -> group.addTo(all));
        return all;
    }

    private WatcherGroup group(byte[] key, byte @Nullable [] end) {
        WatcherGroup group = find(key, end);
        if (group == null) {
            group = new WatcherGroup(key);
            if (end == null) {
                points.put(new ByteKey(key), group);
            } else {
                intervals.add(group, end);
            }
        }
        return group;
    }

    private @Nullable WatcherGroup find(byte[] key, byte @Nullable [] end) {
        return end == null ? points.get(new ByteKey(key)) : intervals.find(key, end);
    }
}
