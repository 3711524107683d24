package dev.plinth.server.state.snapshot;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.BackendSnapshot;
import dev.plinth.pagestore.TransferCopy;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.raft.Bytes;
import dev.plinth.raft.Message;
import dev.plinth.raft.Snapshot;
import dev.plinth.raft.SnapshotMetadata;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.cluster.V2Store;
import java.io.IOException;
import java.nio.channels.WritableByteChannel;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.LongFunction;
import java.util.function.Supplier;

/**
 * Provides the state of the database for a member that needs a snapshot. It pins the current state,
 * so that later writes do not change what is sent, and adds the index and the cluster's members of
 * that state to the raft message that announces the snapshot.
 */
public final class PinnedStates implements SnapshotSource {
    /**
     * Decides whether another member may get a snapshot of this member's keys. Any thread may call
     * it.
     */
    public interface Guard {
        /** Throws unless the receiver may get the snapshot. */
        void check(long receiverId) throws SuspectKeysException;
    }

    private final Supplier<Backend> backend;
    private final LongFunction<ClusterView> viewAt;
    private final Guard guard;
    private final AtomicBoolean hasMetDamage = new AtomicBoolean();

    /**
     * @param viewAt returns the cluster's state at an index
     */
    public PinnedStates(Supplier<Backend> backend, LongFunction<ClusterView> viewAt, Guard guard) {
        this.guard = guard;
        this.backend = backend;
        this.viewAt = viewAt;
    }

    /**
     * Whether a damaged page has aborted a transfer since the last call. Any thread may call this.
     */
    public boolean takeDamagedTransfer() {
        return hasMetDamage.getAndSet(false);
    }

    @Override
    public PinnedSnapshot pin(Message message) throws IOException {
        guard.check(message.to());
        TransferCopy pinned = backend.get().indexSupport().beginTransfer();
        try {
            BackendSnapshot content = new BackendSnapshot(pinned.transaction());
            long index = content.consistentIndex();
            ClusterView view = viewAt.apply(index);
            SnapshotMetadata metadata =
                    new SnapshotMetadata(view.confState(), index, content.consistentTerm());
            Snapshot snapshot = new Snapshot(Bytes.utf8(V2Store.write(view)), metadata);
            return new Pinned(pinned, message.toBuilder().snapshot(snapshot).build(), hasMetDamage);
        } catch (RuntimeException e) {
            if (e instanceof DatabaseException.Corrupted) {
                hasMetDamage.set(true);
            }
            pinned.close();
            throw e;
        }
    }

    private record Pinned(TransferCopy pinned, Message message, AtomicBoolean hasMetDamage)
            implements PinnedSnapshot {
        @Override
        public long databaseBytes() {
            return pinned.sizeBytes();
        }

        @Override
        public void writeTo(WritableByteChannel channel, long offset) throws IOException {
            try {
                pinned.writeTo(channel, offset);
            } catch (DatabaseException.Corrupted e) {
                hasMetDamage.set(true);
                throw e;
            }
        }

        @Override
        public void close() {
            pinned.close();
        }
    }
}
