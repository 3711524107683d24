package dev.plinth.keyspaces.replica;

import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.server.boot.engine.MemberContext;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.storage.DamageException;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.Errno;
import dev.plinth.walio.io.OpenFlag;
import dev.plinth.walio.io.PosixException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Creates, finds, sets aside and deletes the folders of a member's replicas. In the names below,
 * NAME is the keyspace's name, CLUSTER its cluster ID, and ID the replica's ID. Both IDs are
 * hexadecimal.
 *
 * <pre>
 *  DATA-DIR/keyspaces/
 *    NAME.CLUSTER/                an etcd data directory
 *      member/replica-ID          empty; says whose files these are, even if the log is damaged
 *      member/force-new-cluster   empty; the next start makes the replica its group's only member
 *    NAME.CLUSTER.aside/          the files of an earlier replica
 *    NAME.CLUSTER.tmp/            half made or half deleted
 *  WAL-DIR/keyspaces/
 *    NAME.CLUSTER.ID/             with --wal-dir, in place of member/wal
 * </pre>
 *
 * <p>A replica appears or disappears atomically, by one rename of its data directory. A
 * <em>separate log</em> is a write-ahead log below {@code --wal-dir}. It may be on another disk, so
 * it is never renamed: it is made before the replica appears, and deleted after the replica has
 * disappeared.
 */
final class ReplicaFolders {
    private static final String ROOT_NAME = "keyspaces";
    private static final String ASIDE = ".aside";
    private static final String TEMPORARY = ".tmp";
    private static final String ID_PREFIX = "replica-";
    private static final String FORCE_MARK = "force-new-cluster";
    private static final Pattern ID_FILE = Pattern.compile(ID_PREFIX + "[0-9a-f]{1,16}");

    /**
     * Matches a folder's name. The groups are NAME.CLUSTER, CLUSTER, and the suffix, which may be
     * empty.
     */
    private static final Pattern FOLDER_NAME =
            Pattern.compile("([-a-z0-9]+\\.([0-9a-f]{1,16}))(|\\.aside|\\.tmp|\\.[0-9a-f]{1,16})");

    /** Writes a new replica's durable files into directories that exist. */
    interface ContentWriter {
        void writeTo(DataDir dir) throws IOException, StartException;
    }

    /**
     * A folder with the parts of its name.
     *
     * @param base the name without its suffix: NAME.CLUSTER
     */
    private record Folder(Path path, String base, long clusterId, String suffix) {}

    private final Disk disk;
    private final Path root;
    private final Path logsRoot;
    private final boolean hasSeparateLogs;
    private final Log log;
    private boolean areLeftoversDeleted;
    private boolean areRenamesDurable;

    ReplicaFolders(MemberContext main) {
        this(main.disk(), main.dir(), main.config().identity().walDir() != null, main.log());
    }

    ReplicaFolders(Disk disk, DataDir main, boolean hasSeparateLogs, Log log) {
        this.disk = disk;
        this.root = main.root().resolve(ROOT_NAME);
        this.logsRoot = main.wal().resolve(ROOT_NAME);
        this.hasSeparateLogs = hasSeparateLogs;
        this.log = log;
    }

    /** Returns the two folders that contain all files of replicas. */
    static List<Path> rootFolders(DataDir main) {
        return List.of(main.root().resolve(ROOT_NAME), main.wal().resolve(ROOT_NAME));
    }

    Path directory(Keyspace keyspace) {
        String name = keyspace.name() + "." + MemberIds.text(keyspace.clusterId());
        if (!FOLDER_NAME.matcher(name).matches()) {
            throw new IllegalArgumentException("no name for a keyspace: " + keyspace.name());
        }
        return root.resolve(name);
    }

    /** Returns the folder of a replica's log; null if the log is in its data directory. */
    @Nullable Path separateLog(Keyspace keyspace, long replicaId) throws IOException {
        Path data = directory(keyspace);
        // Look at the files and not at --wal-dir, because an operator may have changed that flag
        // since the replica was made.
        return disk.exists(memberDir(data).resolve("wal"))
                ? null
                : separateLogPath(name(data), replicaId);
    }

    private Path separateLogPath(String base, long replicaId) {
        return logsRoot.resolve(base + "." + MemberIds.text(replicaId));
    }

    private static Path memberDir(Path data) {
        return data.resolve("member");
    }

    private static String name(Path path) {
        return String.valueOf(path.getFileName());
    }

    /** Returns the ID of the keyspace's replica; empty if it has no data directory. */
    OptionalLong storedReplicaId(Keyspace keyspace) throws IOException, DamageException {
        syncAndDeleteLeftovers();
        Path data = directory(keyspace);
        if (!disk.exists(data)) {
            return OptionalLong.empty();
        }
        OptionalLong id = replicaIdIn(data);
        if (id.isEmpty()) {
            throw new DamageException(
                    memberDir(data)
                            + " must contain one file "
                            + ID_PREFIX
                            + "ID, which names its replica");
        }
        return id;
    }

    /** The data directories of the replicas, without those that were set aside. Changes nothing. */
    List<Path> directories() throws IOException {
        return folders(root).stream()
                .filter(folder -> folder.suffix().isEmpty())
                .map(Folder::path)
                .sorted()
                .toList();
    }

    /**
     * Returns the folder below {@code --wal-dir} for the log of a data directory. That directory
     * may have been set aside.
     */
    Path separateLog(Path data, long replicaId) {
        Matcher parts = FOLDER_NAME.matcher(name(data));
        return separateLogPath(parts.matches() ? parts.group(1) : name(data), replicaId);
    }

    /** Returns the replica ID in a data directory; empty unless it has exactly one ID file. */
    OptionalLong replicaIdIn(Path data) throws IOException {
        List<String> names =
                namesIn(memberDir(data)).stream().filter(ID_FILE.asMatchPredicate()).toList();
        return names.size() == 1
                ? OptionalLong.of(MemberIds.parse(names.getFirst().substring(ID_PREFIX.length())))
                : OptionalLong.empty();
    }

    /**
     * Returns the cluster IDs of the keyspaces with files, including those that only have files
     * which were set aside.
     */
    Set<Long> storedClusterIds() throws IOException {
        syncAndDeleteLeftovers();
        return folders(root).stream()
                .filter(folder -> folder.suffix().isEmpty() || folder.suffix().equals(ASIDE))
                .map(Folder::clusterId)
                .collect(Collectors.toUnmodifiableSet());
    }

    /**
     * Makes a replica's files in a temporary folder, and then renames that to its data directory.
     */
    void create(Keyspace keyspace, long replicaId, ContentWriter content)
            throws IOException, StartException {
        create(keyspace, replicaId, /* replaces= */ false, content);
    }

    /**
     * Works like the method above.
     *
     * @param replaces whether to set an existing replica aside, once the new files are complete
     */
    void create(Keyspace keyspace, long replicaId, boolean replaces, ContentWriter content)
            throws IOException, StartException {
        syncAndDeleteLeftovers();
        Path data = directory(keyspace);
        if (disk.exists(data) && !replaces) {
            throw new StartException(data + " already exists");
        }
        String base = name(data);
        Path temporary = root.resolve(base + TEMPORARY);
        Path aside = root.resolve(base + ASIDE);
        boolean setsAside = replaces && disk.exists(data);
        if (setsAside) {
            // This comes first, because it needs the temporary folder's name.
            renameAndDelete(aside, base);
        }
        deleteTemporary(temporary, base);
        try {
            createFolder(root);
            createFolder(temporary);
            createFolder(memberDir(temporary));
            // The ID file comes first, because the cleanup after a crash needs it to find a
            // separate log.
            createFile(memberDir(temporary).resolve(ID_PREFIX + MemberIds.text(replicaId)));
            Path separate = hasSeparateLogs ? separateLogPath(base, replicaId) : null;
            if (separate != null) {
                createFolder(logsRoot);
                deleteTree(separate);
            }
            DataDir dir = new DataDir(disk, temporary, separate, log);
            createFolder(dir.snap());
            createFolder(dir.wal());
            content.writeTo(dir);
            disk.syncDirectory(dir.snap());
        } catch (IOException | StartException | RuntimeException e) {
            try {
                deleteTemporary(temporary, base);
            } catch (IOException second) {
                e.addSuppressed(second);
            }
            throw e;
        }
        if (setsAside) {
            rename(data, aside);
        }
        rename(temporary, data);
    }

    /**
     * Renames a keyspace's data directory to NAME.CLUSTER.aside, in place of any earlier such
     * folder.
     */
    void setAside(long clusterId) throws IOException {
        syncAndDeleteLeftovers();
        for (Folder folder : folders(root)) {
            if (folder.clusterId() == clusterId && folder.suffix().isEmpty()) {
                Path aside = root.resolve(folder.base() + ASIDE);
                renameAndDelete(aside, folder.base());
                rename(folder.path(), aside);
            }
        }
    }

    void delete(long clusterId) throws IOException {
        syncAndDeleteLeftovers();
        for (Folder folder : folders(root)) {
            if (folder.clusterId() == clusterId) {
                renameAndDelete(folder.path(), folder.base());
            }
        }
        // Any separate logs that remain have lost their data directory, or the ID file that named
        // them.
        for (Folder folder : folders(logsRoot)) {
            if (folder.clusterId() == clusterId) {
                deleteTree(folder.path());
                disk.syncDirectory(logsRoot);
            }
        }
    }

    /** Deletes one of the {@link #directories} and its log. */
    void delete(Path data) throws IOException {
        syncAndDeleteLeftovers();
        renameAndDelete(data, name(data));
    }

    /**
     * Gives every replica the file {@code force-new-cluster}. So {@code --force-new-cluster}
     * applies to each replica exactly once, even if it starts much later.
     */
    void markAllForced() throws IOException {
        syncAndDeleteLeftovers();
        for (Folder folder : folders(root)) {
            if (folder.suffix().isEmpty() && disk.exists(memberDir(folder.path()))) {
                createFile(memberDir(folder.path()).resolve(FORCE_MARK));
            }
        }
    }

    boolean isMarkedForced(Keyspace keyspace) throws IOException {
        return disk.exists(memberDir(directory(keyspace)).resolve(FORCE_MARK));
    }

    void unmarkForced(Keyspace keyspace) throws IOException {
        Path member = memberDir(directory(keyspace));
        disk.unlink(member.resolve(FORCE_MARK));
        disk.syncDirectory(member);
    }

    /**
     * Syncs the root folder if its last rename may not be durable, so that nobody relies on a
     * rename that a power loss could undo. The first call also deletes the temporary folders of an
     * earlier run.
     */
    private synchronized void syncAndDeleteLeftovers() throws IOException {
        if (!areRenamesDurable && disk.exists(root)) {
            disk.syncDirectory(root);
        }
        areRenamesDurable = true;
        if (!areLeftoversDeleted) {
            for (Folder folder : folders(root)) {
                if (folder.suffix().equals(TEMPORARY)) {
                    deleteTemporary(folder.path(), folder.base());
                }
            }
            areLeftoversDeleted = true;
        }
    }

    private void rename(Path source, Path target) throws IOException {
        try {
            disk.rename(source, target);
            disk.syncDirectory(root);
        } catch (IOException e) {
            synchronized (this) {
                areRenamesDurable = false;
            }
            throw e;
        }
    }

    /**
     * Deletes a data directory and its log. It renames the directory first, so that a crash leaves
     * no partial replica.
     */
    private void renameAndDelete(Path data, String base) throws IOException {
        Path temporary = root.resolve(base + TEMPORARY);
        deleteTemporary(temporary, base);
        if (disk.exists(data)) {
            rename(data, temporary);
            deleteTemporary(temporary, base);
        }
    }

    private void deleteTemporary(Path temporary, String base) throws IOException {
        if (!disk.exists(temporary)) {
            return;
        }
        OptionalLong id = replicaIdIn(temporary);
        if (id.isPresent() && disk.exists(logsRoot)) {
            deleteTree(separateLogPath(base, id.getAsLong()));
            disk.syncDirectory(logsRoot);
        }
        deleteTree(temporary);
        disk.syncDirectory(root);
    }

    private List<Folder> folders(Path parent) throws IOException {
        List<Folder> found = new ArrayList<>();
        for (String name : namesIn(parent)) {
            Matcher parts = FOLDER_NAME.matcher(name);
            if (parts.matches()) {
                found.add(
                        new Folder(
                                parent.resolve(name),
                                parts.group(1),
                                MemberIds.parse(parts.group(2)),
                                parts.group(3)));
            }
        }
        return found;
    }

    private List<String> namesIn(Path folder) throws IOException {
        return disk.exists(folder) ? disk.list(folder) : List.of();
    }

    private void createFolder(Path folder) throws IOException {
        try {
            disk.createDirectory(folder, Disk.OWNER_DIRECTORY);
        } catch (PosixException e) {
            if (e.errno() != Errno.EEXIST) {
                throw e;
            }
        }
        // Sync even if the folder existed, because its creator may not have synced it.
        syncParent(folder);
    }

    private void createFile(Path path) throws IOException {
        try (DiskFile file = disk.open(path, Disk.OWNER_FILE, OpenFlag.WRITE, OpenFlag.CREATE)) {
            file.fsync();
        }
        syncParent(path);
    }

    private void syncParent(Path path) throws IOException {
        disk.syncDirectory(Objects.requireNonNull(path.toAbsolutePath().getParent()));
    }

    private void deleteTree(Path path) throws IOException {
        if (!disk.exists(path)) {
            return;
        }
        if (!disk.status(path).isDirectory()) {
            disk.unlink(path);
            return;
        }
        for (String name : disk.list(path)) {
            deleteTree(path.resolve(name));
        }
        disk.removeDirectory(path);
    }
}
