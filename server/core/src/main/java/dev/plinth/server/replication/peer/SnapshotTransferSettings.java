package dev.plinth.server.replication.peer;

import dev.plinth.server.replication.consensus.CommitTimes;
import dev.plinth.server.state.snapshot.SnapshotSource;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * The settings and threads with which a member transfers snapshots.
 *
 * @param source provides the state for members that are too far behind
 * @param bytesPerSecond rate limit for sending; 0 for none
 * @param commits the measured latencies of commits. A transfer may exceed the rate limit as long as
 *     it does not slow commits down. Null for a fixed limit
 * @param threads run the transfers; each may block its thread for minutes
 */
public record SnapshotTransferSettings(
        SnapshotSource source,
        long bytesPerSecond,
        @Nullable CommitTimes commits,
        Executor threads) {
    /** Creates the settings for a fixed rate limit. */
    public SnapshotTransferSettings(SnapshotSource source, long bytesPerSecond, Executor threads) {
        this(source, bytesPerSecond, /* commits= */ null, threads);
    }
}
