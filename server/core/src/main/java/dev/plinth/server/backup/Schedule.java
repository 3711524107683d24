package dev.plinth.server.backup;

/**
 * The settings of a backup.
 *
 * @param intervalNanos how long a change waits for others before it is uploaded
 * @param copyIntervalMillis time between two full copies
 * @param retentionMillis how far back a restore must be able to go
 * @param retainedCopies how many full copies stay, however old they are
 * @param objectBytes the size of a piece or a part, before its compression
 */
public record Schedule(
        long intervalNanos,
        long copyIntervalMillis,
        long retentionMillis,
        long retainedCopies,
        int objectBytes) {
    /** Large enough that the delay of a request hardly counts, and small enough for the heap. */
    public static final int OBJECT_BYTES = 4 << 20;
}
