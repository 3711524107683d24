package dev.plinth.server.state.snapshot;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.raft.Snapshot;

/**
 * Replaces this member's whole state with a leader's snapshot. The received database becomes the
 * member's database, and everything that was read from the old one is read again. This runs on the
 * apply loop, between two entries, after the log has recorded the snapshot. A failure stops the
 * member, and its next start finishes the installation.
 */
public interface SnapshotInstaller {
    /**
     * Installs the database that was received for the snapshot.
     *
     * @return the new backend, whose consistent index is the snapshot's
     */
    Backend install(Snapshot snapshot);
}
