package dev.plinth.lab.torture.cluster;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Whether the members of a torture round run the autopilot and the backup, and the flags that turn
 * these on.
 *
 * @param backup the folder to which the members back up; null for no backup
 */
public record AutomationSettings(boolean hasAutopilot, @Nullable BackupFolder backup) {
    /**
     * The database's quota when the autopilot is on. It is small enough to be reached within
     * seconds, but still three times the live data of any workload.
     */
    public static final int QUOTA_BYTES = 16 << 20;

    /**
     * Returns the flags for the member with this index. The members get two different leader
     * priorities, so that the autopilot has a reason to move the leader.
     */
    List<String> flags(int index) {
        List<String> flags = new ArrayList<>();
        if (hasAutopilot) {
            flags.add("--autopilot=true");
            flags.add("--autopilot-interval=100ms");
            flags.add("--leader-priority=" + index % 2);
            flags.add("--quota-backend-bytes=" + QUOTA_BYTES);
        }
        if (backup != null) {
            flags.add("--backup-url=" + backup.url());
            flags.add("--backup-copy-interval=15s");
        }
        return flags;
    }
}
