package dev.plinth.server.replication.maintenance;

import dev.plinth.server.replication.consensus.Consensus;
import dev.plinth.server.state.storage.BackendSlot;
import dev.plinth.walio.WriteAheadLog;
import dev.plinth.walio.WriteAheadLog.Load;
import java.io.IOException;

/**
 * Shrinks a store after a burst of writes: frees its buffers, the log entries in memory, and the
 * log's files. It is for stores with an <em>elastic</em> log, whose files grow and shrink with the
 * load. It sends nothing to other members. Not thread-safe.
 */
public final class IdleShrinker {
    private final WriteAheadLog wal;
    private final Consensus consensus;
    private final BackendSlot backend;

    /** The applied index when the log was last shrunk. */
    private long shrunkIndex;

    public IdleShrinker(WriteAheadLog wal, Consensus consensus, BackendSlot backend) {
        this.wal = wal;
        this.consensus = consensus;
        this.backend = backend;
    }

    /**
     * Shrinks the store unless its log is busy. Call this about twice a minute. The log's files are
     * only released here; a later purge deletes them.
     */
    public void shrinkUnlessBusy() throws IOException {
        // review() compares the log's size with what was written since the last call.
        Load load = wal.review();
        if (load == Load.BUSY) {
            return;
        }
        // The buffers shrink even if no entry was applied, because a compaction or a
        // defragmentation fills them too.
        backend.get().shrinkBuffers();
        long applied = consensus.member().appliedIndex();
        if (load == Load.OVERSIZED || applied != shrunkIndex) {
            shrunkIndex = applied;
            consensus.shrink(/* freesFiles= */ load == Load.OVERSIZED);
        }
    }
}
