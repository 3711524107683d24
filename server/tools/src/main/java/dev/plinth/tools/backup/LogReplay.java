package dev.plinth.tools.backup;

import dev.plinth.keyspaces.replica.StoppedReplicas;
import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.StoreOptions;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.BackendOptions;
import dev.plinth.mvcc.error.StoreCorruptedException;
import dev.plinth.mvcc.lease.Lessor;
import dev.plinth.mvcc.lease.LessorOptions;
import dev.plinth.pagestore.Database;
import dev.plinth.raft.Entry;
import dev.plinth.raft.EntryType;
import dev.plinth.raft.RaftDecodeException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.state.apply.AlarmStore;
import dev.plinth.server.state.apply.Applier;
import dev.plinth.server.state.apply.ApplyRecorder;
import dev.plinth.server.state.apply.BackendQuota;
import dev.plinth.server.state.apply.ClusterRow;
import dev.plinth.server.state.apply.ClusterState;
import dev.plinth.server.state.apply.V2DataGuard;
import dev.plinth.server.state.apply.Waiters;
import dev.plinth.server.state.auth.AuthApplier;
import dev.plinth.server.state.auth.AuthStore;
import dev.plinth.server.state.auth.NoTokens;
import dev.plinth.server.state.auth.Passwords;
import dev.plinth.server.state.result.ApplyResult;
import dev.plinth.walio.LogEntry;
import dev.plinth.walio.Replay;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import java.io.IOException;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.List;

/**
 * Brings a copy of a stopped member's database up to date by applying the member's write-ahead log.
 * The database alone may be several seconds behind the log.
 *
 * <p>Like {@code --force-new-cluster}, this also applies the entries that are not known to be
 * committed, because they may have been acknowledged. It skips changes of the membership.
 */
public final class LogReplay {
    /**
     * The replay commits after this many bytes of entries. No background thread does that here, so
     * the changes would otherwise pile up in memory.
     */
    private static final long COMMIT_BYTES = 4 << 20;

    private static final StoreOptions AT_FULL_SPEED =
            new StoreOptions(
                    /* compactionBatchLimit= */ 1000,
                    /* compactionPauseNanos= */ 0,
                    /* restoreBytesMax= */ 64 << 20);

    /** Keeps the remaining lifetimes of leases, if the log has any. */
    private static final LessorOptions LESSOR_OPTIONS =
            new LessorOptions(
                    LessorOptions.DEFAULT.minTtlSeconds(),
                    /* expiredRetryNanos= */ 0,
                    /* revokesPerRound= */ 1,
                    /* checkpointIntervalNanos= */ 0,
                    /* persistsCheckpoints= */ () -> true);

    /** How many entries the database lacked, and its revision after they were applied. */
    public record Result(long entries, long revision) {}

    private LogReplay() {}

    /**
     * Applies the entries that the database lacks, and makes the result durable.
     *
     * @throws IOException if the log does not continue the database, or has an unusable entry
     */
    public static Result apply(Disk disk, Clock clock, Log log, Path database, Replay walContent)
            throws IOException {
        try (Backend backend =
                        Backend.open(
                                Database.open(disk, database, StoppedReplicas.DATABASE_OPTIONS),
                                BackendOptions.DEFAULT);
                KeyValueStore store =
                        KeyValueStore.open(
                                backend, Lessor.recover(backend, LESSOR_OPTIONS), AT_FULL_SPEED)) {
            long appliedIndex = backend.consistentIndex();
            if (appliedIndex < walContent.snapshot().index()) {
                throw new IOException(
                        "the database ends at index "
                                + appliedIndex
                                + ", and the log begins at index "
                                + walContent.snapshot().index());
            }
            Applier applier = applier(backend, store, clock, log);
            long uncommittedBytes = 0;
            for (LogEntry each : walContent.entries()) {
                if (each.index() > appliedIndex) {
                    apply(Entry.decode(each.bytes(), 0, each.bytes().length), backend, applier);
                    uncommittedBytes += each.bytes().length;
                }
                if (uncommittedBytes >= COMMIT_BYTES) {
                    backend.forceCommit();
                    uncommittedBytes = 0;
                }
            }
            backend.forceCommit();
            return new Result(backend.consistentIndex() - appliedIndex, store.currentRevision());
        } catch (RaftDecodeException | IllegalStateException | StoreCorruptedException e) {
            throw new IOException("cannot apply the log: " + e.getMessage(), e);
        }
    }

    private static void apply(Entry entry, Backend backend, Applier applier) {
        backend.beginEntry(entry.index(), entry.term());
        try {
            if (entry.type() == EntryType.NORMAL && entry.dataLength() > 0) {
                applier.apply(
                        entry.dataArray(),
                        entry.dataOffset(),
                        entry.dataLength(),
                        /* isNew= */ true);
            }
        } catch (RuntimeException e) {
            backend.abandonEntry();
            throw e;
        }
        backend.endEntry();
    }

    private static Applier applier(Backend backend, KeyValueStore store, Clock clock, Log log) {
        // Only very old members logged a password instead of its hash. Such a password is hashed
        // here, with etcd's bcrypt cost.
        Passwords passwords = new Passwords(/* cost= */ 10, new SecureRandom(), Runnable::run);
        NoListeners noListeners = new NoListeners(backend);
        Log quiet = log.scoped("step", "apply the log", /* demotesLevel= */ _ -> true);
        return new Applier(
                new Applier.State(
                        store,
                        new AlarmStore(backend),
                        new AuthApplier(
                                new AuthStore(backend, new NoTokens(), passwords),
                                /* showsFullAccessForRoot= */ () -> true),
                        noListeners,
                        new V2DataGuard(/* deprecation= */ "write-only-drop-data", quiet),
                        backend::consistentIndex),
                new BackendQuota(/* configuredBytes= */ -1, backend::sizeBytes), // no limit
                noListeners,
                /* raiseNoSpace= */ () -> {},
                clock,
                new ApplyRecorder(new Metrics(), clock, /* slowNanos= */ Long.MAX_VALUE, quiet));
    }

    /**
     * Ignores results, and changes of the cluster's members and version. No client waits for these
     * entries, and the copy will belong to another cluster. Rows can affect later entries.
     */
    private record NoListeners(Backend backend) implements Waiters, ClusterState {
        @Override
        public void setRow(ClusterRow row) {
            row.writeTo(backend);
        }

        @Override
        public boolean isWaiting(long requestId) {
            return false;
        }

        @Override
        public void complete(long requestId, ApplyResult result) {}

        @Override
        public void setClusterVersion(String version, boolean persist) {}

        @Override
        public void setMemberAttributes(
                long memberId, String name, List<String> clientUrls, boolean persist) {}

        @Override
        public void setDowngrade(boolean enabled, String targetVersion, boolean persist) {}
    }
}
