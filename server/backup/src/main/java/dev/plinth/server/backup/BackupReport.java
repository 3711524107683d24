package dev.plinth.server.backup;

import org.jspecify.annotations.Nullable;

/**
 * A member's response to {@code plinth ctl backup status} and {@code plinth ctl backup now}.
 *
 * @param status null if the member runs without {@code --backup-url}
 * @param awaitedIndex for a request to back up now: the request is fulfilled once the status
 *     reaches this log index. Otherwise 0
 */
public record BackupReport(@Nullable BackupStatus status, long awaitedIndex) {
    /**
     * A request to back up now.
     *
     * @param full whether to make a full copy too
     */
    public record Request(boolean full) {}
}
