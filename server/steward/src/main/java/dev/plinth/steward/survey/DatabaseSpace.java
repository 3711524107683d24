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
    public static final int ROOM_PERCENT = 95;

    /** Whether enough writes would be accepted to make it worth allowing them again. */
    public boolean hasRoom() {
        return percentOfQuota(fileBytes) < ROOM_PERCENT;
    }

    /** What a defragmentation gives back. It leaves a tenth of the used size free. */
    public long reclaimableBytes() {
        return Math.max(0, fileBytes - usedBytes - usedBytes / 10);
    }

    /** Returns 0 if there is no quota. */
    public double percentOfQuota(long bytes) {
        return quotaBytes <= 0 ? 0 : 100.0 * bytes / quotaBytes;
    }

    public static String mebibytes(long bytes) {
        return String.format(Locale.ROOT, "%.1f MiB", bytes / (double) (1 << 20));
    }
}
