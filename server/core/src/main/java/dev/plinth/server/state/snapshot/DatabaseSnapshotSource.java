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
 * so that later writes do not change what is sent. It also adds that state's index and member list
 * to the raft message that announces the snapshot.
 */
public final class DatabaseSnapshotSource implements SnapshotSource {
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
    private final AtomicBoolean hasFoundDamage = new AtomicBoolean();

    /**
     * @param viewAt returns the cluster's state at an index
     */
    public DatabaseSnapshotSource(
            Supplier<Backend> backend, LongFunction<ClusterView> viewAt, Guard guard) {
        this.guard = guard;
        this.backend = backend;
        this.viewAt = viewAt;
    }

    /**
     * Whether a damaged page has aborted a transfer since the last call. Any thread may call this.
     */
    public boolean getAndClearDamageFlag() {
        return hasFoundDamage.getAndSet(false);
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
            return new PinnedCopy(
                    pinned, message.toBuilder().snapshot(snapshot).build(), hasFoundDamage);
        } catch (RuntimeException e) {
            if (e instanceof DatabaseException.Corrupted) {
                hasFoundDamage.set(true);
            }
            pinned.close();
            throw e;
        }
    }

    private record PinnedCopy(TransferCopy copy, Message message, AtomicBoolean hasFoundDamage)
            implements PinnedSnapshot {
        @Override
        public long databaseBytes() {
            return copy.sizeBytes();
        }

        @Override
        public void writeTo(WritableByteChannel channel, long offset) throws IOException {
            try {
                copy.writeTo(channel, offset);
            } catch (DatabaseException.Corrupted e) {
                hasFoundDamage.set(true);
                throw e;
            }
        }

        @Override
        public void close() {
            copy.close();
        }
    }
}
