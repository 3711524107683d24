package dev.plinth.server.state.storage;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.MetaKeys;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.server.config.CompatVersion;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.cluster.RaftMembers;
import dev.plinth.server.state.cluster.Versions;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Collections;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * Checks at a start that the write-ahead log and the database belong together, and that there is no
 * gap between them. etcd starts in some of the cases that fail here, and then loses writes or never
 * becomes ready. Each error message contains the indexes involved.
 *
 * <p>It also refuses a data directory that a newer release has used.
 */
public final class LogChecks {
    private final Backend backend;
    private final Path database;
    private final Log log;

    public LogChecks(Backend backend, Path database, Log log) {
        this.backend = backend;
        this.database = database;
        this.log = log;
    }

    /**
     * Throws if the database has applied any log entries. Call this if {@code walDir} has no log.
     */
    public void requireNoAppliedEntries(Path walDir) throws StartException {
        long databaseIndex = backend.consistentIndex();
        if (databaseIndex != 0) {
            throw new StartException(
                    String.format(
                            Locale.ROOT,
                            "database file (%s) holds the log's entries up to index %d, but there is no"
                                    + " log in %s",
                            database,
                            databaseIndex,
                            walDir));
        }
    }

    /**
     * Throws unless the log starts at or before the database's consistent index, and ends at or
     * after it.
     *
     * @param hadDatabase whether the database existed before this start
     * @param allowsLostLog whether to accept a log that ends too early
     */
    public void requireLogCoversDatabase(
            OpenedLog opened, boolean hadDatabase, boolean allowsLostLog) throws StartException {
        long databaseIndex = backend.consistentIndex();
        if (!hadDatabase && opened.snapshotIndex() > 0) {
            throw new DamageException(
                    "database file (%s) of the backend is missing".formatted(database));
        }
        if (databaseIndex < opened.snapshotIndex()) {
            throw DamageException.ofOutdatedDatabase(
                    String.format(
                            Locale.ROOT,
                            "database file (%s index %d) does not match with snapshot (index %d):"
                                    + " failed to find database snapshot file (snap: snapshot file"
                                    + " doesn't exist)",
                            database,
                            databaseIndex,
                            opened.snapshotIndex()));
        }
        if (databaseIndex > opened.lastIndex()) {
            String text =
                    String.format(
                            Locale.ROOT,
                            "the log ends at index %d, in file %s at offset %d, but the database file (%s)"
                                    + " holds entries up to index %d: acknowledged writes are missing from"
                                    + " the log",
                            opened.lastIndex(),
                            opened.endFile(),
                            opened.endOffset(),
                            database,
                            databaseIndex);
            if (!allowsLostLog) {
                throw new DamageException(text);
            }
            log.warn(text);
        }
        if (opened.snapshotTerm() > opened.state().term()) {
            throw new DamageException(
                    String.format(
                            Locale.ROOT,
                            "the log's snapshot record at index %d is of term %d, above the last state's"
                                    + " term %d",
                            opened.snapshotIndex(),
                            opened.snapshotTerm(),
                            opened.state().term()));
        }
    }

    /**
     * Throws unless the database knows the member that owns the log, as a current or a removed one.
     * There are three exceptions: a new database knows no members yet, a new member may not yet
     * have applied the entry that adds it, and etcdctl 3.4 restores a database without its members.
     *
     * @param members the members in the database
     * @param raftMembers those of the snapshot and the log; null if they are unknown
     */
    public void requireKnownLogOwner(
            WalFiles files,
            OpenedLog opened,
            ClusterView members,
            @Nullable RaftMembers raftMembers)
            throws StartException {
        WalMetadata metadata = opened.metadata();
        long id = metadata.memberId();
        if (!members.members().isEmpty()
                && !members.members().containsKey(id)
                && !members.removedIds().contains(id)
                && !(raftMembers != null && isOldRestore(opened, members, raftMembers.view()))
                && !files.membersUpTo(backend.consistentIndex(), opened)
                        .isDatabaseFromBeforeJoin(id, members.members().keySet())) {
            throw new StartException(
                    ("the log belongs to member %s of cluster %s, whom the database file (%s) does"
                                    + " not know")
                            .formatted(
                                    MemberIds.text(id),
                                    MemberIds.text(metadata.clusterId()),
                                    database));
        }
    }

    /**
     * Whether a restore by etcdctl 3.4 explains why the database lacks the log's owner. etcd writes
     * the row of such a member when that member first publishes its attributes.
     */
    private boolean isOldRestore(OpenedLog opened, ClusterView stored, ClusterView raft) {
        ClusterMember owner = raft.members().get(opened.metadata().memberId());
        // Later restores also set the database's term.
        boolean isJustRestored =
                opened.snapshotTerm() == InitialLogFiles.TERM
                        && backend.consistentIndex() == opened.snapshotIndex()
                        && backend.consistentTerm() != InitialLogFiles.TERM;
        return owner != null
                && !owner.hasPublished()
                && (isJustRestored
                        || !Collections.disjoint(
                                stored.members().keySet(), raft.members().keySet()));
    }

    /** If a newer release has used the directory, this one must not start. */
    public void requireSupportedVersion(ClusterView members, CompatVersion compat)
            throws StartException {
        requireSupportedVersion(members.version(), storageVersion(), database, compat);
    }

    static void requireSupportedVersion(
            @Nullable String cluster, @Nullable String storage, Path database, CompatVersion compat)
            throws StartException {
        if (cluster != null
                && Versions.compare(withZeroPatch(cluster), compat.clusterVersion()) > 0) {
            throw new StartException(
                    ("invalid downgrade; server version is lower than determined cluster version"
                                    + " (server %s by --compat-version, cluster %s)")
                            .formatted(compat.majorMinor(), cluster));
        }
        if (storage != null
                && Versions.compare(withZeroPatch(storage), compat.clusterVersion()) > 0) {
            throw new StartException(
                    ("version \"%s\" is not supported: the database file (%s) is of storage version"
                                    + " %s, --compat-version is %s")
                            .formatted(storage, database, storage, compat.majorMinor()));
        }
    }

    private @Nullable String storageVersion() {
        byte[] value = backend.get(SchemaBucket.META, MetaKeys.storageVersion());
        return value == null || value.length == 0
                ? null
                : new String(value, StandardCharsets.US_ASCII);
    }

    private static String withZeroPatch(String version) throws StartException {
        String[] parts = version.split("\\.", -1);
        if (parts.length != 3) {
            throw new StartException("database: malformed version \"" + version + "\"");
        }
        return parts[0] + "." + parts[1] + ".0";
    }
}
