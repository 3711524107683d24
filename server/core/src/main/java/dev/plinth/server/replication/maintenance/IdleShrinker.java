package dev.plinth.server.replication.maintenance;

import dev.plinth.server.replication.consensus.Consensus;
import dev.plinth.server.state.storage.BackendSlot;
import dev.plinth.walio.WriteAheadLog;
import dev.plinth.walio.WriteAheadLog.Load;
import java.io.IOException;

/**
 * Shrinks a store after a burst of writes, if its log is elastic, which means that its files grow
 * and shrink with the load. This frees its buffers, its entries in memory, and the files of its
 * log. It sends nothing to other members. One thread.
 */
public final class IdleShrinker {
    private final WriteAheadLog wal;
    private final Consensus consensus;
    private final BackendSlot backend;
    private long shrunkIndex;

    public IdleShrinker(WriteAheadLog wal, Consensus consensus, BackendSlot backend) {
        this.wal = wal;
        this.consensus = consensus;
        this.backend = backend;
    }

    /** Call this about twice a minute. A later purge deletes the files that it has released. */
    public void turn() throws IOException {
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
