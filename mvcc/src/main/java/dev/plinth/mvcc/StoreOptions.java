package dev.plinth.mvcc;

import java.util.Locale;

/**
 * Settings of a store.
 *
 * @param compactionBatchLimit number of entries that a compaction scans in a batch
 * @param compactionPauseNanos how long it pauses for each batch
 * @param restoreBytesMax how much native memory a start may use to sort keys. It also uses about
 *     half as much heap. A start is fastest if all revisions fit, with 33 bytes and the key for
 *     each
 */
public record StoreOptions(
        int compactionBatchLimit, long compactionPauseNanos, int restoreBytesMax) {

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
}
