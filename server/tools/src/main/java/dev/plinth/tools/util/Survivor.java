package dev.plinth.tools.util;

import dev.plinth.server.state.cluster.ClusterMember;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What {@code plinth util recover} has found in the data directory of a stopped member or replica:
 * whose it is, and where its log ends.
 *
 * @param dataDir the data directory, as the user gave it
 * @param walDir the folder of the log, as the user gave it; null if the log is in the data
 *     directory
 * @param lastTerm the term of the entry at {@code lastIndex}
 * @param lastIndex the index of the last entry in the log, or in the database if that is further
 * @param commitIndex the index of the last entry that the member knew to be committed
 * @param hasIncompleteLog whether the log ends before the database's last entry, so that it may
 *     lack entries that the member had acknowledged
 * @param logModifiedTime when the log was last changed
 * @param members the cluster as of {@code commitIndex}
 */
record Survivor(
        String dataDir,
        @Nullable String walDir,
        long clusterId,
        long memberId,
        long lastTerm,
        long lastIndex,
        long commitIndex,
        boolean hasIncompleteLog,
        Instant logModifiedTime,
        List<ClusterMember> members) {}
