package dev.plinth.mvcc;

import java.util.Locale;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;

/**
 * Settings of a {@link KeyValueStore}.
 *
 * @param compactionBatchLimit how many stored revisions a compaction scans in a batch
 * @param compactionPauseNanos how long it pauses for each batch
 * @param restoreBytesMax how much native memory the store may use to sort keys when it builds its
 *     index at a start. Sorting also uses about half as much heap. A start is fastest if all
 *     revisions fit; each takes 33 bytes plus its key
 * @param sharedRestoreBytes a common limit on the sorting memory of all stores in the process. A
 *     store acquires one unit of this semaphore for each byte beyond its first 1 MiB. Null for no
 *     such limit
 */
public record StoreOptions(
        int compactionBatchLimit,
        long compactionPauseNanos,
        int restoreBytesMax,
        @Nullable Semaphore sharedRestoreBytes) {

    /** Compacts with etcd's defaults, 1000 entries and 10 ms, and sorts keys in up to 16 MiB. */
    public static final StoreOptions DEFAULT = new StoreOptions(1000, 10_000_000L, 16 << 20);

    public StoreOptions {
        if (compactionBatchLimit <= 0 || compactionPauseNanos < 0 || restoreBytesMax < 4096) {
            throw new IllegalArgumentException(
                    String.format(
                            Locale.ROOT,
                            "compaction batch %d, pause %d, restore bytes %d",
                            compactionBatchLimit,
                            compactionPauseNanos,
                            restoreBytesMax));
        }
    }

    /** Creates the options for a store that shares no memory limit with others. */
    public StoreOptions(int compactionBatchLimit, long compactionPauseNanos, int restoreBytesMax) {
        this(
                compactionBatchLimit,
                compactionPauseNanos,
                restoreBytesMax,
                /* sharedRestoreBytes= */ null);
    }
}
