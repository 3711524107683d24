package dev.plinth.server.backup;

import dev.plinth.server.backup.restore.OtherHistory;
import java.util.List;
import java.util.Objects;

/**
 * The state of a member's backup, as {@code plinth ctl backup status} shows it.
 *
 * @param isInCharge whether the member leads, and so makes the backup. If not, it knows nothing
 *     about the content of the backup's directory or bucket (the <em>target</em>)
 * @param history the name of the history that the member writes; empty if there is none yet. A
 *     history is a series of full copies and changes without a gap
 * @param key the ID of the member's encryption key; empty if it has none
 * @param revision the newest revision that can be restored with that key; 0 if there is none
 * @param time when the cluster had that state; empty if there is none
 * @param lagSeconds the age of the oldest change that cannot be restored
 * @param checkedSeconds how long ago the member checked the target; -1 if it has not yet
 * @param checkedIndex the log index up to which that check found all changes
 * @param copyTime when the newest usable full copy was finished; empty if there is none
 * @param copyIndex the log index at which that copy began
 * @param copiedParts how many parts the copy in progress has stored; -1 if there is none
 * @param problems what keeps failing
 * @param others the histories that other clusters have written to the target, oldest first
 */
public record BackupStatus(
        boolean isInCharge,
        String history,
        String key,
        long revision,
        String time,
        double lagSeconds,
        double checkedSeconds,
        long checkedIndex,
        String copyTime,
        long copyIndex,
        int copiedParts,
        List<String> problems,
        List<OtherHistory> others) {
    /** Accepts the status of a release up to 0.5.0, which has no {@code others}. */
    public BackupStatus {
        others = Objects.requireNonNullElse(others, List.of());
    }
}
