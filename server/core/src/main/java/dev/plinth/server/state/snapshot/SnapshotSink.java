package dev.plinth.server.state.snapshot;

import dev.plinth.raft.Snapshot;
import dev.plinth.raft.SnapshotMetadata;
import java.io.IOException;
import java.nio.ByteBuffer;

/** Stores the databases of received snapshots until raft decides whether to use them. */
public interface SnapshotSink {
    /** A database that is being received. Only one thread at a time may use it. */
    interface IncomingDatabase {
        void write(ByteBuffer bytes) throws IOException;

        /**
         * Makes the file durable under a name that contains the snapshot's raft index.
         *
         * @param announced what the sender's message says about the database
         * @return the snapshot that the database really holds. This is newer than announced if the
         *     sender is an etcd that restarted and does not know yet that its last entries are
         *     committed.
         * @throws IOException if it cannot be stored, or is older than announced. The caller must
         *     then {@link #discard} it.
         */
        Snapshot persist(Snapshot announced) throws IOException;

        void discard();
    }

    IncomingDatabase begin(SnapshotMetadata snapshot) throws IOException;
}
