package dev.plinth.server.state.storage;

import dev.plinth.mvcc.Compactor;
import dev.plinth.mvcc.HashResult;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.server.observability.ByteSizes;
import dev.plinth.server.observability.Log;
import dev.plinth.text.GoDuration;
import dev.plinth.walio.io.Clock;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Logs compactions and defragmentations, together with the sizes of the database. The messages are
 * the same as etcd's, because operators read the durations and the freed space from these lines.
 */
public final class SpaceLog implements Compactor.Observer {
    private final Supplier<Backend> backend;
    private final LongSupplier deletedEntries;
    private final Clock clock;
    private final Log log;
    private long compactionStartNanos;
    private long deletedBefore;

    public SpaceLog(Supplier<Backend> backend, LongSupplier deletedEntries, Clock clock, Log log) {
        this.backend = backend;
        this.deletedEntries = deletedEntries;
        this.clock = clock;
        this.log = log;
    }

    @Override
    public void begun(long revision) {
        compactionStartNanos = clock.monotonicNanos();
        deletedBefore = deletedEntries.getAsLong();
        log.info("compact tree index", "revision", revision);
    }

    @Override
    public void finished(HashResult hash, boolean isHashKept) {
        log.info(
                "finished scheduled compaction",
                Sizes.of(backend.get())
                        .logFields(
                                "compact-revision", hash.revision(),
                                "took",
                                        GoDuration.format(
                                                clock.monotonicNanos() - compactionStartNanos),
                                "number-of-keys-compacted",
                                        deletedEntries.getAsLong() - deletedBefore,
                                "hash", hash.hash()));
        if (isHashKept) {
            log.info(
                    "storing new hash",
                    "hash",
                    hash.hash(),
                    "revision",
                    hash.revision(),
                    "compact-revision",
                    hash.compactRevision());
        }
    }

    /** The size of the database file, and of its part that is in use. */
    public record Sizes(long bytes, long inUseBytes) {
        public static Sizes of(Backend backend) {
            return new Sizes(backend.sizeBytes(), backend.sizeInUseBytes());
        }

        /** Returns the names and values for a log line: the given ones, followed by these sizes. */
        Object[] logFields(Object... fields) {
            Object[] own = {
                "current-db-size-bytes",
                bytes,
                "current-db-size",
                ByteSizes.text(bytes),
                "current-db-size-in-use-bytes",
                inUseBytes,
                "current-db-size-in-use",
                ByteSizes.text(inUseBytes)
            };
            return Stream.concat(Stream.of(fields), Stream.of(own)).toArray();
        }
    }

    /**
     * Logs the start of a defragmentation. Returns the sizes to pass to {@link
     * #logDefragmentationEnd}.
     */
    public static Sizes logDefragmentationStart(Backend backend, Log log) {
        Sizes before = Sizes.of(backend);
        log.info("defragmenting", before.logFields());
        return before;
    }

    /** Logs the end of a defragmentation that has taken {@code nanos}. */
    public static void logDefragmentationEnd(Backend backend, Sizes before, long nanos, Log log) {
        Sizes now = Sizes.of(backend);
        log.info(
                "finished defragmenting directory",
                now.logFields(
                        "took",
                        GoDuration.format(nanos),
                        "current-db-size-bytes-diff",
                        now.bytes() - before.bytes(),
                        "current-db-size-in-use-bytes-diff",
                        now.inUseBytes() - before.inUseBytes()));
    }
}
