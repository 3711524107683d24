package dev.plinth.mvcc.watch;

import java.util.List;

/** Makes events for the server's tests. Only this package can. */
public final class SomeEvents {
    private SomeEvents() {}

    /** The deletion of a key of this length. */
    public static WatchEvents deletion(int keyBytes) {
        return new WatchEvents(List.of(WatchEvent.delete(new byte[keyBytes], 1)), false);
    }
}
