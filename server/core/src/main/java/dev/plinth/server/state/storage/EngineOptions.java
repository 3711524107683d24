package dev.plinth.server.state.storage;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.BackendOptions;
import dev.plinth.mvcc.watch.BuildTurn;
import dev.plinth.pagestore.options.Options;
import dev.plinth.server.memory.MemoryPlan;
import dev.plinth.walio.WalOptions;
import java.util.concurrent.Semaphore;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Settings of the log and the database that have no flag.
 *
 * @param wal sizes of the log's files, and whether a thread prepares them in advance
 * @param database how to open the page file
 * @param backend when buffered changes become durable; flags for the batch size take precedence
 * @param memoryBytes the memory of the machine or the container
 * @param forceCheckpointSnapshotCountMax if {@code --snapshot-count} is at most this, a raft
 *     snapshot forces a checkpoint of the database instead of waiting for the next one
 * @param spillBytes the size at which the changes of one entry move to a temporary file (see {@link
 *     Backend#spillTo}); 0 keeps all changes and their events on the heap
 * @param buildTurn limits the heap for building watch events from history. If {@code spillBytes} is
 *     above 0, all stores with these options share this limit
 * @param sortBytes has one permit for each byte of heap that those stores may use for sorting while
 *     they rebuild their key indexes; null for no limit
 */
public record EngineOptions(
        WalOptions wal,
        Options database,
        BackendOptions backend,
        LongSupplier memoryBytes,
        long forceCheckpointSnapshotCountMax,
        int spillBytes,
        BuildTurn buildTurn,
        @Nullable Semaphore sortBytes) {
    /**
     * Whoever sets {@code --snapshot-count} this low wants each snapshot on time, even if writes
     * have to wait for its checkpoint. With a higher count, a snapshot waits for the next regular
     * checkpoint.
     */
    private static final long FORCE_CHECKPOINT_SNAPSHOT_COUNT_MAX = 20;

    /** The settings of a server. */
    public static final EngineOptions SERVER =
            new EngineOptions(
                    WalOptions.defaults(),
                    Backend.databaseOptions(),
                    BackendOptions.DEFAULT,
                    () -> Long.MAX_VALUE,
                    FORCE_CHECKPOINT_SNAPSHOT_COUNT_MAX);

    /** Settings for a store that has the heap to itself. */
    public EngineOptions(
            WalOptions wal,
            Options database,
            BackendOptions backend,
            LongSupplier memoryBytes,
            long forceCheckpointSnapshotCountMax) {
        this(
                wal,
                database,
                backend,
                memoryBytes,
                forceCheckpointSnapshotCountMax,
                /* spillBytes= */ 0,
                new BuildTurn(),
                /* sortBytes= */ null);
    }

    /**
     * Settings for a database that fits into the memory, and whose raft snapshots never force a
     * checkpoint.
     */
    public EngineOptions(WalOptions wal, Options database, BackendOptions backend) {
        this(
                wal,
                database,
                backend,
                () -> Long.MAX_VALUE,
                /* forceCheckpointSnapshotCountMax= */ 0);
    }

    /**
     * Returns a copy for the given memory. On a small heap, it scales down two limits: the size of
     * the write buffer, and the dirty pages between checkpoints. Otherwise, under large writes, the
     * buffer and its copies would take 100 MiB, and the pages 64 MiB more.
     */
    public EngineOptions forMemory(MemoryPlan plan, LongSupplier totalBytes) {
        return new EngineOptions(
                wal,
                database,
                new BackendOptions(
                        backend.flushIntervalNanos(),
                        backend.flushOperations(),
                        plan.bufferBytes(backend.flushBytes()),
                        backend.checkpointIntervalNanos(),
                        plan.bufferBytes(backend.checkpointBytes())),
                totalBytes,
                forceCheckpointSnapshotCountMax,
                spillBytes,
                buildTurn,
                sortBytes);
    }

    /**
     * Returns a copy for stores that share the heap, with other values for {@link #spillBytes},
     * {@link #buildTurn} and {@link #sortBytes}.
     */
    public EngineOptions forSharedHeap(
            int newSpillBytes, BuildTurn newBuildTurn, Semaphore newSortBytes) {
        return new EngineOptions(
                wal,
                database,
                backend,
                memoryBytes,
                forceCheckpointSnapshotCountMax,
                newSpillBytes,
                newBuildTurn,
                newSortBytes);
    }
}
