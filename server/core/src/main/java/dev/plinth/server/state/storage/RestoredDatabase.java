package dev.plinth.server.state.storage;

import dev.plinth.mvcc.backend.MetaKeys;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.Cursor;
import dev.plinth.pagestore.WriteTransaction;
import dev.plinth.server.config.CompatVersion;
import dev.plinth.server.state.apply.AlarmStore;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.cluster.ConfStateJson;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.cluster.MemberJson;
import dev.plinth.server.state.cluster.Versions;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Changes the database from a saved snapshot, so that it belongs to a new cluster. */
public final class RestoredDatabase {
    private static final byte[] CLUSTER_VERSION =
            "clusterVersion".getBytes(StandardCharsets.US_ASCII);
    private static final byte[] DOWNGRADE = "downgrade".getBytes(StandardCharsets.US_ASCII);

    /**
     * The buckets with the data that clients have stored, and the metadata that is needed to read
     * it.
     */
    private static final List<SchemaBucket> CONTENT =
            List.of(
                    SchemaBucket.AUTH,
                    SchemaBucket.AUTH_ROLES,
                    SchemaBucket.AUTH_USERS,
                    SchemaBucket.KEY,
                    SchemaBucket.LEASE,
                    SchemaBucket.META);

    private RestoredDatabase() {}

    /**
     * Replaces the members, and the index and term of the last applied entry.
     *
     * @param appliedIndex the last entry of the new log, which {@link RestoredMember} writes
     */
    public static void setMembers(
            WriteTransaction change, ClusterView founders, long appliedIndex) {
        setMembers(change, founders, appliedIndex, RestoredMember.TERM);
    }

    /**
     * Replaces the members and the last applied entry, for a log whose first term is not {@link
     * RestoredMember#TERM}.
     */
    public static void setMembers(
            WriteTransaction change, ClusterView founders, long appliedIndex, long term) {
        recreateEmpty(change, SchemaBucket.MEMBERS_REMOVED);
        Bucket members = recreateEmpty(change, SchemaBucket.MEMBERS);
        for (ClusterMember member : founders.list()) {
            members.put(
                    MemberIds.text(member.id()).getBytes(StandardCharsets.US_ASCII),
                    MemberJson.write(member).getBytes(StandardCharsets.UTF_8));
        }
        Bucket meta = change.createBucketIfMissing(SchemaBucket.META.nameBytes());
        meta.put(MetaKeys.consistentIndex(), bigEndian(appliedIndex));
        meta.put(MetaKeys.term(), bigEndian(term));
        meta.put(
                MetaKeys.confState(),
                ConfStateJson.write(founders.confState()).getBytes(StandardCharsets.UTF_8));
    }

    /**
     * Keeps only the keys, leases, users and roles, and sets the cluster version. The bytes of the
     * dropped data stay in the file's free pages.
     */
    public static void keepOnlyContent(WriteTransaction change, String clusterVersion) {
        List<byte[]> names = new ArrayList<>();
        Cursor buckets = change.root().cursor();
        for (boolean has = buckets.first(); has; has = buckets.next()) {
            names.add(buckets.keyBytes());
        }
        for (byte[] name : names) {
            if (CONTENT.stream().noneMatch(kept -> Arrays.equals(kept.nameBytes(), name))) {
                change.deleteBucket(name);
            }
        }
        for (SchemaBucket bucket : SchemaBucket.values()) {
            change.createBucketIfMissing(bucket.nameBytes());
        }
        change.createBucketIfMissing(SchemaBucket.CLUSTER.nameBytes())
                .put(CLUSTER_VERSION, clusterVersion.getBytes(StandardCharsets.US_ASCII));
        // The member derives the storage version from the cluster version.
        change.createBucketIfMissing(SchemaBucket.META.nameBytes())
                .delete(MetaKeys.storageVersion());
    }

    /** The version of the cluster that has written the database; null if it has none. */
    public static @Nullable String clusterVersion(WriteTransaction change) {
        Bucket cluster = change.root().bucket(SchemaBucket.CLUSTER.nameBytes());
        MemorySegment version = cluster == null ? null : cluster.get(CLUSTER_VERSION);
        return version == null
                ? null
                : new String(version.toArray(ValueLayout.JAVA_BYTE), StandardCharsets.US_ASCII);
    }

    /**
     * Forgets the cluster's version if the member is to run as an older release. With the higher
     * version, the member would refuse to start. Without one, it determines the version anew. The
     * other rows of the bucket {@code cluster} stay, because the list of keyspaces among them
     * decides who may access the store.
     */
    public static void lowerVersion(WriteTransaction change, CompatVersion compat) {
        String version = clusterVersion(change);
        if (version != null && Versions.compare(version, compat.clusterVersion()) > 0) {
            Bucket cluster = change.createBucketIfMissing(SchemaBucket.CLUSTER.nameBytes());
            cluster.delete(CLUSTER_VERSION);
            cluster.delete(DOWNGRADE);
            change.createBucketIfMissing(SchemaBucket.META.nameBytes())
                    .delete(MetaKeys.storageVersion());
        }
    }

    /** Removes a pause of the autopilot, which was meant for work on the old cluster. */
    public static void endPause(WriteTransaction change) {
        Bucket cluster = change.root().bucket(SchemaBucket.CLUSTER.nameBytes());
        if (cluster != null) {
            cluster.delete(AlarmStore.pauseKey());
        }
    }

    private static Bucket recreateEmpty(WriteTransaction change, SchemaBucket bucket) {
        if (change.root().bucket(bucket.nameBytes()) != null) {
            change.deleteBucket(bucket.nameBytes());
        }
        return change.createBucket(bucket.nameBytes());
    }

    private static byte[] bigEndian(long value) {
        return ByteBuffer.allocate(Long.BYTES).putLong(value).array();
    }
}
