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

/** Edits a database that was restored from a snapshot, so that it belongs to a new cluster. */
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
     * @param appliedIndex the last entry of the new log, which {@link InitialLogFiles} writes
     */
    public static void setMembersAndAppliedEntry(
            WriteTransaction txn, ClusterView initialMembers, long appliedIndex) {
        setMembersAndAppliedEntry(txn, initialMembers, appliedIndex, InitialLogFiles.TERM);
    }

    /**
     * Replaces the members and the last applied entry, for a log whose first term is not {@link
     * InitialLogFiles#TERM}.
     */
    public static void setMembersAndAppliedEntry(
            WriteTransaction txn, ClusterView initialMembers, long appliedIndex, long term) {
        recreateEmpty(txn, SchemaBucket.MEMBERS_REMOVED);
        Bucket members = recreateEmpty(txn, SchemaBucket.MEMBERS);
        for (ClusterMember member : initialMembers.list()) {
            members.put(
                    MemberIds.text(member.id()).getBytes(StandardCharsets.US_ASCII),
                    MemberJson.write(member).getBytes(StandardCharsets.UTF_8));
        }
        Bucket meta = txn.createBucketIfMissing(SchemaBucket.META.nameBytes());
        meta.put(MetaKeys.consistentIndex(), bigEndian(appliedIndex));
        meta.put(MetaKeys.term(), bigEndian(term));
        meta.put(
                MetaKeys.confState(),
                ConfStateJson.write(initialMembers.confState()).getBytes(StandardCharsets.UTF_8));
    }

    /**
     * Keeps only the keys, leases, users and roles, and sets the cluster version. The bytes of the
     * dropped data stay in the file's free pages.
     */
    public static void keepOnlyContent(WriteTransaction txn, String clusterVersion) {
        List<byte[]> names = new ArrayList<>();
        Cursor buckets = txn.root().cursor();
        for (boolean has = buckets.first(); has; has = buckets.next()) {
            names.add(buckets.keyBytes());
        }
        for (byte[] name : names) {
            if (CONTENT.stream().noneMatch(kept -> Arrays.equals(kept.nameBytes(), name))) {
                txn.deleteBucket(name);
            }
        }
        for (SchemaBucket bucket : SchemaBucket.values()) {
            txn.createBucketIfMissing(bucket.nameBytes());
        }
        txn.createBucketIfMissing(SchemaBucket.CLUSTER.nameBytes())
                .put(CLUSTER_VERSION, clusterVersion.getBytes(StandardCharsets.US_ASCII));
        // The member derives the storage version from the cluster version.
        txn.createBucketIfMissing(SchemaBucket.META.nameBytes()).delete(MetaKeys.storageVersion());
    }

    /** The version of the cluster that has written the database; null if it has none. */
    public static @Nullable String clusterVersion(WriteTransaction txn) {
        Bucket cluster = txn.root().bucket(SchemaBucket.CLUSTER.nameBytes());
        MemorySegment version = cluster == null ? null : cluster.get(CLUSTER_VERSION);
        return version == null
                ? null
                : new String(version.toArray(ValueLayout.JAVA_BYTE), StandardCharsets.US_ASCII);
    }

    /**
     * Deletes the stored cluster version if it is newer than {@code compat}, the etcd version that
     * the member emulates. The member would refuse to start with the newer version. If no version
     * is stored, the member determines it anew. The record of a downgrade and the storage version
     * are deleted with it. The remaining rows of the bucket {@code cluster} stay, because they
     * include the catalog of keyspaces, which decides who may access the store.
     */
    public static void clearVersionIfNewer(WriteTransaction txn, CompatVersion compat) {
        String version = clusterVersion(txn);
        if (version != null && Versions.compare(version, compat.clusterVersion()) > 0) {
            Bucket cluster = txn.createBucketIfMissing(SchemaBucket.CLUSTER.nameBytes());
            cluster.delete(CLUSTER_VERSION);
            cluster.delete(DOWNGRADE);
            txn.createBucketIfMissing(SchemaBucket.META.nameBytes())
                    .delete(MetaKeys.storageVersion());
        }
    }

    /**
     * Lets the autopilot (the automatic maintenance) run again. An operator's pause was meant only
     * for the old cluster.
     */
    public static void endAutopilotPause(WriteTransaction txn) {
        Bucket cluster = txn.root().bucket(SchemaBucket.CLUSTER.nameBytes());
        if (cluster != null) {
            cluster.delete(AlarmStore.pauseKey());
        }
    }

    private static Bucket recreateEmpty(WriteTransaction txn, SchemaBucket bucket) {
        if (txn.root().bucket(bucket.nameBytes()) != null) {
            txn.deleteBucket(bucket.nameBytes());
        }
        return txn.createBucket(bucket.nameBytes());
    }

    private static byte[] bigEndian(long value) {
        return ByteBuffer.allocate(Long.BYTES).putLong(value).array();
    }
}
