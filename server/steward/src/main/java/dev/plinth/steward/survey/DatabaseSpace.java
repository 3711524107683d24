package dev.plinth.steward.survey;

import java.util.Locale;

/**
 * How full a member's database is.
 *
 * @param fileBytes the size of the file, which is what the quota limits
 * @param usedBytes the file without the pages that are free or soon will be
 * @param quotaBytes negative if there is no limit
 */
public record DatabaseSpace(long fileBytes, long usedBytes, long quotaBytes) {
    /** A database has room while its file takes less than this share of the quota. */
    public static final int ROOM_PERCENT = 95;

    /** Whether the file is so far below the quota that it is worth lifting a NOSPACE alarm. */
    public boolean hasRoom() {
        return percentOfQuota(fileBytes) < ROOM_PERCENT;
    }

    /**
     * Estimates by how much a defragmentation would shrink the file. A defragmented file still has
     * free pages, about a tenth of its used size.
     */
    public long reclaimableBytes() {
        return Math.max(0, fileBytes - usedBytes - usedBytes / 10);
    }

    /** Returns {@code bytes} as a percentage of the quota; 0 if there is no quota. */
    public double percentOfQuota(long bytes) {
        return quotaBytes <= 0 ? 0 : 100.0 * bytes / quotaBytes;
    }

    public static String mebibytes(long bytes) {
        return String.format(Locale.ROOT, "%.1f MiB", bytes / (double) (1 << 20));
    }
}
