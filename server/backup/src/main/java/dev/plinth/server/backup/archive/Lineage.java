package dev.plinth.server.backup.archive;

import dev.plinth.server.state.snapshot.SavedSnapshot;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.random.RandomGenerator;

/**
 * Derives and compares cluster IDs, so that a keyspace can be recognized across restores. A restore
 * gives a keyspace a new cluster ID, but keeps the lower half of the old one. A new keyspace that
 * reuses the name of a deleted one gets an unrelated ID. So the cluster IDs that a backup records
 * show to which keyspace each history belongs, without the catalog.
 */
public final class Lineage {
    /** The bits of a cluster ID that a restore keeps. */
    private static final long KEPT_BITS = 0xffff_ffffL;

    private Lineage() {}

    /**
     * Returns the cluster ID for a keyspace's new raft group, which replaces the group with {@code
     * clusterId}. The upper half always changes, at random.
     */
    public static long next(long clusterId, RandomGenerator random) {
        return clusterId ^ (random.nextLong(1, KEPT_BITS + 1) << Integer.SIZE);
    }

    /**
     * Returns the cluster ID for a new group whose members cannot talk to each other yet, and so
     * cannot agree on a random one. They get the same ID if they start from the same content.
     *
     * @param content says what the new group begins with
     */
    public static long next(long clusterId, String content) {
        byte[] digest = SavedSnapshot.sha256().digest(content.getBytes(StandardCharsets.UTF_8));
        // Adding 1 rules out 0, which would leave the ID as it is.
        long change = Long.remainderUnsigned(ByteBuffer.wrap(digest).getLong(), KEPT_BITS) + 1;
        return clusterId ^ (change << Integer.SIZE);
    }

    /** Whether two cluster IDs belong to the same keyspace, before or after any restores. */
    public static boolean isSame(long clusterId, long otherId) {
        return ((clusterId ^ otherId) & KEPT_BITS) == 0;
    }

    /**
     * Whether two cluster IDs in hexadecimal belong to the same keyspace. An empty ID matches no
     * other.
     */
    public static boolean isSame(String cluster, String other) {
        return !cluster.isEmpty()
                && !other.isEmpty()
                && isSame(Long.parseUnsignedLong(cluster, 16), Long.parseUnsignedLong(other, 16));
    }
}
