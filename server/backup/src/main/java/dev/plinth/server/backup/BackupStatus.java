package dev.plinth.server.backup;

import java.util.List;

/**
 * The state of a member's backup, as {@code plinth ctl backup status} shows it.
 *
 * @param isInCharge whether it leads. Otherwise it knows nothing about the rest
 * @param history the name of the history that it writes; empty if there is none yet
 * @param key the ID of the key that it encrypts with; empty if it has none
 * @param revision the newest revision that can be restored with that key; 0 if there is none
 * @param time when the cluster had that state; empty if there is none
 * @param lagSeconds the age of the oldest change that cannot be restored
 * @param checkedSeconds how long ago it checked the target; -1 if it has not yet
 * @param checkedIndex that check found all changes up to this entry of the log
 * @param copyTime when the newest usable full copy was finished; empty if there is none
 * @param copyIndex the entry at which that copy began
 * @param copiedParts the parts of the copy in progress; -1 if there is none
 * @param problems what keeps failing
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
        List<String> problems) {}
