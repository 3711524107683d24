package dev.plinth.server.clients.activity;

/**
 * Describes an open watcher to the {@link CallObserver}s: where its client is, who the user is, and
 * which key it watches.
 *
 * @param user empty without authentication
 * @param key the watched key, or the start of its range; do not change it
 */
@SuppressWarnings(
        "ArrayRecordComponent") // the array is shared with the watch hub, and never compared
public record ActiveWatcher(Origin origin, String user, byte[] key) {}
