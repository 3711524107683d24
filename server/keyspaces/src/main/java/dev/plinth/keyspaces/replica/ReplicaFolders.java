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
 * Creates, finds, sets aside and deletes the folders of a member's replicas. IDs are hexadecimal.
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
 * <p>One rename of the data directory decides whether a replica exists. Its log may be on another
 * disk, so that never moves: it is made before the rename, and deleted after it.
 */
final class ReplicaFolders {
    private static final String FOLDER = "keyspaces";
    private static final String ASIDE = ".aside";
    private static final String TEMPORARY = ".tmp";
    private static final String ID_PREFIX = "replica-";
    private static final String FORCE_MARK = "force-new-cluster";
    private static final Pattern ID_FILE = Pattern.compile(ID_PREFIX + "[0-9a-f]{1,16}");
    private static final Pattern NAME =
            Pattern.compile("([-a-z0-9]+\\.([0-9a-f]{1,16}))(|\\.aside|\\.tmp|\\.[0-9a-f]{1,16})");

    /** Writes a new replica's durable files into directories that exist. */
    interface Content {
        void writeTo(DataDir dir) throws IOException, StartException;
    }

    /**
     * @param base the name without its suffix
     */
    private record Folder(Path path, String base, long clusterId, String suffix) {}

    private final Disk disk;
    private final Path root;
    private final Path logs;
    private final boolean hasSeparateLogs;
    private final Log log;
    private boolean isSwept;
    private boolean isDurable;

    ReplicaFolders(MemberContext main) {
        this(main.disk(), main.dir(), main.config().identity().walDir() != null, main.log());
    }

    ReplicaFolders(Disk disk, DataDir main, boolean hasSeparateLogs, Log log) {
        this.disk = disk;
        this.root = main.root().resolve(FOLDER);
        this.logs = main.wal().resolve(FOLDER);
        this.hasSeparateLogs = hasSeparateLogs;
        this.log = log;
    }

    /** The folders below which all files of replicas are. */
    static List<Path> parents(DataDir main) {
        return List.of(main.root().resolve(FOLDER), main.wal().resolve(FOLDER));
    }

    Path directory(Keyspace keyspace) {
        String name = keyspace.name() + "." + MemberIds.text(keyspace.clusterId());
        if (!NAME.matcher(name).matches()) {
            throw new IllegalArgumentException("no name for a keyspace: " + keyspace.name());
        }
        return root.resolve(name);
    }

    /** Where the log is; null if it is in the data directory. */
    @Nullable Path separateLog(Keyspace keyspace, long replicaId) throws IOException {
        Path data = directory(keyspace);
        // The files decide and not --wal-dir, because an operator may have moved the member's log
        // since this one was made.
        return disk.exists(member(data).resolve("wal")) ? null : logOf(name(data), replicaId);
    }

    private Path logOf(String base, long replicaId) {
        return logs.resolve(base + "." + MemberIds.text(replicaId));
    }

    private static Path member(Path data) {
        return data.resolve("member");
    }

    private static String name(Path path) {
        return String.valueOf(path.getFileName());
    }

    OptionalLong storedId(Keyspace keyspace) throws IOException, DamageException {
        settle();
        Path data = directory(keyspace);
        if (!disk.exists(data)) {
            return OptionalLong.empty();
        }
        OptionalLong id = idIn(data);
        if (id.isEmpty()) {
            throw new DamageException(
                    member(data)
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

    /** Where {@code --wal-dir} has the log of a data directory, which may have been set aside. */
    Path separateLog(Path data, long replicaId) {
        Matcher parts = NAME.matcher(name(data));
        return logOf(parts.matches() ? parts.group(1) : name(data), replicaId);
    }

    OptionalLong idIn(Path data) throws IOException {
        List<String> names =
                namesIn(member(data)).stream().filter(ID_FILE.asMatchPredicate()).toList();
        return names.size() == 1
                ? OptionalLong.of(MemberIds.parse(names.getFirst().substring(ID_PREFIX.length())))
                : OptionalLong.empty();
    }

    /**
     * Returns the cluster IDs of the keyspaces with files, including those that only have files
     * which were set aside.
     */
    Set<Long> stored() throws IOException {
        settle();
        return folders(root).stream()
                .filter(folder -> folder.suffix().isEmpty() || folder.suffix().equals(ASIDE))
                .map(Folder::clusterId)
                .collect(Collectors.toUnmodifiableSet());
    }

    void create(Keyspace keyspace, long replicaId, Content content)
            throws IOException, StartException {
        settle();
        Path data = directory(keyspace);
        if (disk.exists(data)) {
            throw new StartException(data + " already exists");
        }
        String base = name(data);
        Path making = root.resolve(base + TEMPORARY);
        discard(making, base);
        try {
            createFolder(root);
            createFolder(making);
            createFolder(member(making));
            // The ID file comes first, because the cleanup after a crash needs it to find a
            // separate log.
            createFile(member(making).resolve(ID_PREFIX + MemberIds.text(replicaId)));
            Path separate = hasSeparateLogs ? logOf(base, replicaId) : null;
            if (separate != null) {
                createFolder(logs);
                deleteTree(separate);
            }
            DataDir dir = new DataDir(disk, making, separate, log);
            createFolder(dir.snap());
            createFolder(dir.wal());
            content.writeTo(dir);
            disk.syncDirectory(dir.snap());
        } catch (IOException | StartException | RuntimeException e) {
            try {
                discard(making, base);
            } catch (IOException second) {
                e.addSuppressed(second);
            }
            throw e;
        }
        rename(making, data);
    }

    void setAside(long clusterId) throws IOException {
        settle();
        for (Folder folder : folders(root)) {
            if (folder.clusterId() == clusterId && folder.suffix().isEmpty()) {
                Path aside = root.resolve(folder.base() + ASIDE);
                remove(aside, folder.base());
                rename(folder.path(), aside);
            }
        }
    }

    void delete(long clusterId) throws IOException {
        settle();
        for (Folder folder : folders(root)) {
            if (folder.clusterId() == clusterId) {
                remove(folder.path(), folder.base());
            }
        }
        // These have lost their data directories, or the files that named them.
        for (Folder folder : folders(logs)) {
            if (folder.clusterId() == clusterId) {
                deleteTree(folder.path());
                disk.syncDirectory(logs);
            }
        }
    }

    /** Deletes one of the {@link #directories} and its log. */
    void delete(Path data) throws IOException {
        settle();
        remove(data, name(data));
    }

    /** Marks every replica, so that even one which starts much later is forced, and only once. */
    void markAllForced() throws IOException {
        settle();
        for (Folder folder : folders(root)) {
            if (folder.suffix().isEmpty() && disk.exists(member(folder.path()))) {
                createFile(member(folder.path()).resolve(FORCE_MARK));
            }
        }
    }

    boolean isMarkedForced(Keyspace keyspace) throws IOException {
        return disk.exists(member(directory(keyspace)).resolve(FORCE_MARK));
    }

    void unmarkForced(Keyspace keyspace) throws IOException {
        Path member = member(directory(keyspace));
        disk.unlink(member.resolve(FORCE_MARK));
        disk.syncDirectory(member);
    }

    /**
     * Makes sure that nobody relies on a rename that a loss of power could still undo. The first
     * call also deletes the temporary folders of an earlier run.
     */
    private synchronized void settle() throws IOException {
        if (!isDurable && disk.exists(root)) {
            disk.syncDirectory(root);
        }
        isDurable = true;
        if (!isSwept) {
            for (Folder folder : folders(root)) {
                if (folder.suffix().equals(TEMPORARY)) {
                    discard(folder.path(), folder.base());
                }
            }
            isSwept = true;
        }
    }

    private void rename(Path source, Path target) throws IOException {
        try {
            disk.rename(source, target);
            disk.syncDirectory(root);
        } catch (IOException e) {
            synchronized (this) {
                isDurable = false;
            }
            throw e;
        }
    }

    private void remove(Path data, String base) throws IOException {
        Path temporary = root.resolve(base + TEMPORARY);
        discard(temporary, base);
        if (disk.exists(data)) {
            rename(data, temporary);
            discard(temporary, base);
        }
    }

    private void discard(Path temporary, String base) throws IOException {
        if (!disk.exists(temporary)) {
            return;
        }
        OptionalLong id = idIn(temporary);
        if (id.isPresent() && disk.exists(logs)) {
            deleteTree(logOf(base, id.getAsLong()));
            disk.syncDirectory(logs);
        }
        deleteTree(temporary);
        disk.syncDirectory(root);
    }

    private List<Folder> folders(Path parent) throws IOException {
        List<Folder> found = new ArrayList<>();
        for (String name : namesIn(parent)) {
            Matcher parts = NAME.matcher(name);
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
