package dev.plinth.server.peer;

import dev.plinth.server.member.SnapshotSource;
import java.util.concurrent.Executor;

/**
 * How a member sends and receives snapshots.
 *
 * @param source provides the state for members that are too far behind
 * @param bytesPerSecond rate limit for sending; 0 for none
 * @param threads run the transfers; each may block its thread for minutes
 */
public record SnapshotTransfers(SnapshotSource source, long bytesPerSecond, Executor threads) {}
