package dev.plinth.server.backup;

/**
 * The time during which this member writes to one history. {@link Uploader} begins and ends it, and
 * {@link Copier} works for it on another thread.
 */
final class Shift {
    final String history;

    /** The target has all changes up to here. */
    volatile Journal.Place uploaded;

    /** Whether the history has a full copy, without which nothing can be restored. */
    volatile boolean hasCopy;

    /** Whether a copy waits for the next upload. */
    volatile boolean isAwaited;

    Shift(String history, Journal.Place uploaded, boolean hasCopy) {
        this.history = history;
        this.uploaded = uploaded;
        this.hasCopy = hasCopy;
    }
}
