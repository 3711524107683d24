package dev.plinth.server.state.storage;

import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.OpenFlag;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;

/**
 * A file that marks a condition by its existence and contains the reason as text. Not thread-safe.
 */
public final class MarkFile {
    private static final int TEXT_BYTES_MAX = 64 << 10;

    private final Disk disk;
    private final Path folder;
    private final Path path;

    MarkFile(Disk disk, Path folder, String name) {
        this.disk = disk;
        this.folder = folder;
        this.path = folder.resolve(name);
    }

    /** The mark for damage found at runtime, which the next start should repair. */
    public static MarkFile ofDamage(Disk disk, DataDir dir) {
        return new MarkFile(disk, dir.member(), "damaged");
    }

    /** The mark of a start that has failed because of a damaged database. */
    public static MarkFile ofFailedStart(Disk disk, DataDir dir) {
        return new MarkFile(disk, dir.member(), "failed-start");
    }

    /** The mark of a cluster's only member that has stalled. It contains the last applied index. */
    public static MarkFile ofStall(Disk disk, DataDir dir) {
        return new MarkFile(disk, dir.member(), "stalled");
    }

    /** The file with the origin of the member's log. */
    public static MarkFile ofOrigin(Disk disk, DataDir dir) {
        return new MarkFile(disk, dir.member(), "origin");
    }

    /** The mark of a pod that has begun to found the cluster of its StatefulSet. */
    public static MarkFile ofFounding(Disk disk, DataDir dir) {
        return new MarkFile(disk, dir.member(), "founding");
    }

    /**
     * The mark of a member that has removed other members for their repair, and must add them
     * again. It contains their peer URLs.
     */
    public static MarkFile ofOwedRepairs(Disk disk, DataDir dir) {
        return new MarkFile(disk, dir.member(), "owed-repairs");
    }

    /** The mark of a damaged member that the cluster has listed as a learner. */
    public static MarkFile ofDamagedLearner(Disk disk, DataDir dir) {
        return new MarkFile(disk, dir.member(), "damaged-learner");
    }

    /** The mark of a member that is creating keyspaces. It contains their cluster IDs. */
    public static MarkFile ofNewKeyspaces(Disk disk, DataDir dir) {
        return new MarkFile(disk, dir.member(), "new-keyspaces");
    }

    /** The mark of a forced start that has begun, and that the keyspaces have yet to follow. */
    public static MarkFile ofForcedStart(Disk disk, DataDir dir) {
        return new MarkFile(disk, dir.member(), "forcing");
    }

    /** The mark of a member whose last start had {@code --force-new-cluster}. */
    public static MarkFile ofForceFlag(Disk disk, DataDir dir) {
        return new MarkFile(disk, dir.member(), "force-flag");
    }

    /**
     * The mark that keeps etcd and Plinth up to 0.4.0 from starting on the directory. These
     * programs refuse to start if a v2 proxy's directory exists beside {@code member}, so the mark
     * has that directory's name, {@code proxy}.
     */
    public static MarkFile blockingOlderPrograms(Disk disk, DataDir dir) {
        return new MarkFile(disk, dir.root(), DataDir.PROXY);
    }

    public Path path() {
        return path;
    }

    public boolean isSet() throws IOException {
        return disk.exists(path);
    }

    /** The reason in the file: at most its first 64 KiB, without surrounding white space. */
    public String text() throws IOException {
        try (Arena arena = Arena.ofConfined();
                DiskFile file = disk.open(path, /* mode= */ 0, OpenFlag.READ)) {
            MemorySegment text = arena.allocate(Math.clamp(file.size(), 1, TEXT_BYTES_MAX));
            byte[] bytes = new byte[(int) file.pread(text, 0)];
            MemorySegment.copy(text, ValueLayout.JAVA_BYTE, 0, bytes, 0, bytes.length);
            return new String(bytes, StandardCharsets.UTF_8).strip();
        }
    }

    /**
     * Creates the file. Durable on return. An existing file is written again, because an earlier
     * sync may have failed and left it only in the page cache.
     */
    public void set(String reason) throws IOException {
        Path temporary = path.resolveSibling(path.getFileName() + ".tmp");
        try (Arena arena = Arena.ofConfined();
                DiskFile file =
                        disk.open(
                                temporary,
                                Disk.OWNER_FILE,
                                OpenFlag.WRITE,
                                OpenFlag.CREATE,
                                OpenFlag.TRUNCATE)) {
            byte[] text = (reason + "\n").getBytes(StandardCharsets.UTF_8);
            file.pwrite(arena.allocateFrom(ValueLayout.JAVA_BYTE, text), 0);
            file.fsync();
        }
        disk.rename(temporary, path);
        disk.syncDirectory(folder);
    }

    /** Deletes the file. Durable on return. */
    public void clear() throws IOException {
        if (isSet()) {
            disk.unlink(path);
            disk.syncDirectory(folder);
        }
    }
}
