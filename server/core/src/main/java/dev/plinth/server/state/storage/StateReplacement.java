package dev.plinth.server.state.storage;

import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.lease.Lessor;
import dev.plinth.raft.Snapshot;
import dev.plinth.server.observability.Log;
import dev.plinth.server.state.apply.AlarmStore;
import dev.plinth.server.state.auth.AuthStore;
import dev.plinth.server.state.cluster.Membership;
import dev.plinth.server.state.snapshot.ReceivedSnapshots;
import dev.plinth.server.state.snapshot.SnapshotInstaller;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.concurrent.Executor;

/**
 * Replaces the member's database with a received one, and makes everything that depends on it read
 * the new data. The order follows their dependencies: leases, keys, alarms, auth, members.
 */
public final class StateReplacement implements SnapshotInstaller {
    private static final int CLOSE_ATTEMPTS_MAX = 60;

    /** Everything that must read the new database. */
    public record Dependents(
            Lessor lessor,
            KeyValueStore store,
            AlarmStore alarms,
            AuthStore auth,
            Membership membership,
            StorageVersionMonitor storageVersion) {}

    private final BackendSlot slot;
    private final BackendOpener opener;
    private final ReceivedSnapshots receivedSnapshots;
    private final Path databasePath;
    private final Dependents dependents;
    private final Executor background;
    private final Log log;

    public StateReplacement(
            BackendSlot slot,
            BackendOpener opener,
            ReceivedSnapshots receivedSnapshots,
            Path databasePath,
            Dependents dependents,
            Executor background,
            Log log) {
        this.slot = slot;
        this.opener = opener;
        this.receivedSnapshots = receivedSnapshots;
        this.databasePath = databasePath;
        this.dependents = dependents;
        this.background = background;
        this.log = log;
    }

    @Override
    public Backend install(Snapshot snapshot) {
        Backend old = slot.get();
        log.info(
                "applying snapshot",
                "current-applied-index",
                old.consistentIndex(),
                "incoming-leader-snapshot-index",
                snapshot.index(),
                "incoming-leader-snapshot-term",
                snapshot.metadata().term());
        // Pending compactions refer to the old database.
        dependents.store().compactor().clear();
        // The old database's last checkpoints no longer say which log entries the member needs.
        old.onCheckpoint(_ -> {});
        try {
            receivedSnapshots.install(snapshot.index(), databasePath);
        } catch (IOException e) {
            throw new UncheckedIOException(
                    "cannot take over the database of the leader's snapshot: " + e.getMessage(), e);
        }
        Backend fresh = opener.open(databasePath);
        slot.replace(fresh);
        dependents.lessor().recover(fresh);
        dependents.store().restore(fresh);
        dependents.alarms().recover(fresh);
        boolean hasQuotas = !dependents.store().quotas().isEmpty();
        boolean _ = dependents.alarms().quotaSwitch().noteQuotas(hasQuotas, snapshot.index());
        dependents.auth().recover(fresh);
        dependents.membership().load(fresh, snapshot);
        dependents.storageVersion().reload();
        background.execute(() -> closeWhenUnused(old));
        log.info(
                "applied snapshot",
                "current-applied-index",
                snapshot.index(),
                "incoming-leader-snapshot-index",
                snapshot.index(),
                "incoming-leader-snapshot-term",
                snapshot.metadata().term(),
                "current-rev",
                dependents.store().currentRevision());
        return fresh;
    }

    /**
     * Closes the old file once no response reads from it. The new file has taken its name, but its
     * disk space is only freed when it is closed.
     */
    private void closeWhenUnused(Backend old) {
        for (int attempt = 0; attempt < CLOSE_ATTEMPTS_MAX; attempt++) {
            try {
                // Waits for the responses that still read the old state.
                dependents.store().awaitReplaced();
                slot.closeReplaced(old);
                // The second call frees the memory of the old key index, which other reads could
                // use until now.
                dependents.store().awaitReplaced();
                return;
            } catch (InterruptedException e) {
                // The store is stopping, and the slot closes the file.
                Thread.currentThread().interrupt();
                return;
            } catch (RuntimeException e) {
                // Each attempt waits several seconds for readers, such as a snapshot being sent.
                log.warn("cannot close the replaced database yet", "error", e.getMessage());
            }
        }
        log.warn("the replaced database stays open, and takes disk space until a restart");
    }
}
