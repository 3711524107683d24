package dev.plinth.server.backup;

import org.jspecify.annotations.Nullable;

/**
 * A member's response to {@code plinth ctl backup status} and {@code now}.
 *
 * @param status null if it runs without {@code --backup-url}
 * @param awaitedIndex after a request to back up now, the index that the status will reach
 */
public record BackupReport(@Nullable BackupStatus status, long awaitedIndex) {
    /**
     * A request to back up now.
     *
     * @param full whether to make a full copy too
     */
    public record Request(boolean full) {}
}
