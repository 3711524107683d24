package dev.plinth.client;

/** Lets you end a watch that {@link Watches#listen} has opened. Any thread may use it. */
public final class WatchHandle implements AutoCloseable {
    private final WatchCursor cursor;

    WatchHandle(WatchCursor cursor) {
        this.cursor = cursor;
    }

    /**
     * Ends the watch. The listener still gets the events and other notifications that are already
     * buffered, and then {@code onEnd} is called.
     */
    @Override
    public void close() {
        cursor.close();
    }
}
