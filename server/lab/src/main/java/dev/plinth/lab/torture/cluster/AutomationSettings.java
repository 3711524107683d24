package dev.plinth.lab.torture.cluster;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What the members of a round do for themselves.
 *
 * @param backup where they back up to; null for no backup
 */
public record AutomationSettings(boolean hasAutopilot, @Nullable BackupFolder backup) {
    /** Small enough to be reached within seconds, and three times what any traffic keeps. */
    public static final int QUOTA_BYTES = 16 << 20;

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
