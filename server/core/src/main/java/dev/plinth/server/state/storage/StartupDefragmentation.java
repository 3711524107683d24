package dev.plinth.server.state.storage;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.server.observability.Log;
import dev.plinth.walio.io.Clock;

/** Defragments the database at start if that frees enough space. */
public final class StartupDefragmentation {
    private static final long MEBIBYTE = 1L << 20;

    private final long thresholdMebibytes;
    private final Log log;

    /**
     * @param thresholdMebibytes minimum free space in the file; 0 to never defragment
     */
    public StartupDefragmentation(long thresholdMebibytes, Log log) {
        this.thresholdMebibytes = thresholdMebibytes;
        this.log = log;
    }

    public void run(Backend backend, Clock clock) {
        if (thresholdMebibytes == 0) {
            return;
        }
        long size = backend.sizeBytes();
        long inUse = backend.sizeInUseBytes();
        if ((size - inUse) / MEBIBYTE < thresholdMebibytes) {
            log.info(
                    "Skipping defragmentation",
                    "current-db-size-bytes",
                    size,
                    "current-db-size-in-use-bytes",
                    inUse,
                    "bootstrap-defrag-threshold-megabytes",
                    thresholdMebibytes);
            return;
        }
        long startNanos = clock.monotonicNanos();
        SpaceLog.Sizes before = SpaceLog.logDefragmentationStart(backend, log);
        try {
            if (!backend.defragment()) {
                throw new IllegalStateException(
                        "the database was closed while it was defragmented");
            }
        } catch (DatabaseException.Corrupted e) {
            log.warn("failed to defragment", "error", e.getMessage());
            return;
        }
        SpaceLog.logDefragmentationEnd(backend, before, clock.monotonicNanos() - startNanos, log);
    }
}
