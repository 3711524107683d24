package dev.plinth.mvcc;

import java.util.Locale;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;

/**
 * Settings of a {@link KeyValueStore}.
 *
 * @param compactionBatchLimit number of entries that a compaction scans in a batch
 * @param compactionPauseNanos how long it pauses for each batch
 * @param restoreBytesMax how much native memory a start may use to sort keys. It also uses about
 *     half as much heap. A start is fastest if all revisions fit, with 33 bytes and the key for
 *     each
 * @param sharedRestoreBytes a permit for each byte that the stores of a process may use for that
 *     together, beyond 1 MiB each; null for no such limit
 */
public record StoreOptions(
        int compactionBatchLimit,
        long compactionPauseNanos,
        int restoreBytesMax,
        @Nullable Semaphore sharedRestoreBytes) {

    /** etcd's defaults, 1000 entries and 10 ms; and 16 MiB for a start. */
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

    /** For a store that shares no memory with others. */
    public StoreOptions(int compactionBatchLimit, long compactionPauseNanos, int restoreBytesMax) {
        this(compactionBatchLimit, compactionPauseNanos, restoreBytesMax, null);
    }
}
