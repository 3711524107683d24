package dev.plinth.mvcc.watch;

import java.util.List;
import java.util.stream.Stream;

/** Makes events for the server's tests. Only this package can. */
public final class SomeEvents {
    private SomeEvents() {}

    /** The deletion of a key of this length. */
    public static WatchEvents deletion(int keyBytes) {
        return new WatchEvents(List.of(WatchEvent.delete(new byte[keyBytes], 1)), false);
    }

    /** A deletion that many watchers get. */
    public static WatchEvents inBulk() {
        return new WatchEvents(List.of(WatchEvent.delete(new byte[8], 1)), true);
    }

    /** So many deletions of short keys. */
    public static WatchEvents deletions(int count) {
        return new WatchEvents(
                Stream.generate(() -> WatchEvent.delete(new byte[8], 1)).limit(count).toList(),
                false);
    }
}
