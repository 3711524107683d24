package dev.plinth.walio.io;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * A file system for scratch data that no other process sees, and that is gone when it is closed or
 * the process ends. Its files are the kernel's anonymous ones ({@code memfd_create}), so they take
 * the same system calls as those of a {@link LinuxDisk}, and can be mapped. It starts with an empty
 * root directory, and ignores permissions. Paths must be absolute and normalized. Any thread may
 * use it.
 */
public final class MemoryDisk implements Disk, AutoCloseable {
    private static final CFunction MEMFD_CREATE = CFunction.named("memfd_create");
    private static final int MFD_CLOEXEC = 1;

    /**
     * The directory with a name for each open descriptor. Opening such a name gives a new
     * descriptor, with its own flags and locks.
     */
    private static final Path DESCRIPTORS = Path.of("/proc/self/fd");

    private static final FileStatus DIRECTORY_STATUS =
            new FileStatus(
                    FileStatus.Kind.DIRECTORY,
                    OWNER_DIRECTORY,
                    /* sizeBytes= */ 0,
                    /* allocatedBytes= */ 0,
                    /* inode= */ 0,
                    /* deviceMajor= */ 0,
                    /* deviceMinor= */ 0,
                    /* directMemoryAlignment= */ 0,
                    /* directOffsetAlignment= */ 0);

    private sealed interface Entry {}

    private record Directory() implements Entry {}

    /** A file. Its open descriptor keeps the content alive until the file is removed. */
    private record File(LinuxFile content) implements Entry {
        Path systemPath() throws IOException {
            return DESCRIPTORS.resolve(Integer.toString(content.fd()));
        }
    }

    private final LinuxDisk linuxDisk = new LinuxDisk();
    private final Map<Path, Entry> entries = new HashMap<>(Map.of(Path.of("/"), new Directory()));

    /** Creates an empty file system. */
    public MemoryDisk() {}

    @Override
    public synchronized DiskFile open(Path path, int mode, OpenFlag... flags) throws IOException {
        List<OpenFlag> remainingFlags = new ArrayList<>(List.of(flags));
        boolean isExclusive = remainingFlags.remove(OpenFlag.EXCLUSIVE);
        if (remainingFlags.remove(OpenFlag.CREATE) && (isExclusive || !exists(path))) {
            requireCreatable("open", path);
            entries.put(path, create(path));
        }
        return LinuxDisk.open(
                file("open", path).systemPath(),
                path,
                mode,
                remainingFlags.toArray(new OpenFlag[0]));
    }

    /**
     * A name under which this process can open a file without a {@link Disk}. Do not use it after
     * the file is removed or the disk is closed, because it may then mean any other file.
     */
    public synchronized Path systemPath(Path path) throws IOException {
        return file("open", path).systemPath();
    }

    private static File create(Path path) throws PosixException {
        // A seccomp filter might kill the process for this call.
        if (!OptionalCall.MEMFD_CREATE.isSurvivable()) {
            throw failure("memfd_create", path, Errno.EPERM);
        }
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment label = arena.allocateFrom("plinth-scratch");
            int fd = (int) MEMFD_CREATE.callWithMemory(label, label.address(), MFD_CLOEXEC, 0, 0);
            if (fd < 0) {
                throw new PosixException("memfd_create", path, CFunction.errno());
            }
            return new File(new LinuxFile(path, fd, /* direct= */ false));
        }
    }

    @Override
    public synchronized void createDirectory(Path path, int mode) throws IOException {
        requireCreatable("mkdir", path);
        entries.put(path, new Directory());
    }

    @Override
    public synchronized void syncDirectory(Path path) throws IOException {
        requireDirectory("open", path);
    }

    @Override
    public synchronized List<String> list(Path directory) throws IOException {
        requireDirectory("open", directory);
        List<String> names = new ArrayList<>();
        for (Path path : entries.keySet()) {
            if (directory.equals(path.getParent())) {
                names.add(path.getFileName().toString());
            }
        }
        names.sort(null);
        return names;
    }

    @Override
    public synchronized void rename(Path source, Path target) throws IOException {
        Entry moved = entry("rename", source);
        if (source.equals(target)) {
            return;
        }
        if (target.startsWith(source)) {
            throw failure("rename", source, Errno.EINVAL);
        }
        if (exists(target) && moved instanceof File) {
            unlink(target);
        } else if (exists(target)) {
            removeDirectory(target);
        }
        requireCreatable("rename", target);
        for (Path path : List.copyOf(entries.keySet())) {
            if (path.startsWith(source)) {
                entries.put(target.resolve(source.relativize(path)), entries.remove(path));
            }
        }
    }

    @Override
    public synchronized void unlink(Path path) throws IOException {
        File file = file("unlink", path);
        entries.remove(path);
        file.content().close();
    }

    @Override
    public synchronized void removeDirectory(Path path) throws IOException {
        if (!list(path).isEmpty()) {
            throw failure("rmdir", path, Errno.ENOTEMPTY);
        }
        entries.remove(path);
    }

    @Override
    public synchronized FileStatus status(Path path) throws IOException {
        return entry("statx", path) instanceof File file
                ? file.content().status()
                : DIRECTORY_STATUS;
    }

    @Override
    public FileSystemStatus fileSystem(Path path) throws IOException {
        // A temporary anonymous file shows the file system in which the kernel keeps all such
        // files.
        File sample = create(path);
        try (LinuxFile _ = sample.content()) {
            return linuxDisk.fileSystem(sample.systemPath());
        }
    }

    @Override
    public synchronized boolean exists(Path path) {
        return entries.containsKey(path);
    }

    /**
     * Removes all files. The memory of a file that is still open or mapped is freed when it is
     * closed and unmapped.
     */
    @Override
    public synchronized void close() throws IOException {
        for (Path path : List.copyOf(entries.keySet())) {
            if (entries.remove(path) instanceof File file) {
                file.content().close();
            }
        }
    }

    private Entry entry(String call, Path path) throws PosixException {
        Entry entry = entries.get(path);
        if (entry == null) {
            throw failure(call, path, Errno.ENOENT);
        }
        return entry;
    }

    private File file(String call, Path path) throws PosixException {
        if (entry(call, path) instanceof File file) {
            return file;
        }
        throw failure(call, path, Errno.EISDIR);
    }

    private void requireDirectory(String call, Path path) throws PosixException {
        if (entry(call, path) instanceof File) {
            throw failure(call, path, Errno.ENOTDIR);
        }
    }

    /** Checks that a new entry can have this path. */
    private void requireCreatable(String call, Path path) throws PosixException {
        Path parent = path.getParent();
        if (parent == null || exists(path)) {
            throw failure(call, path, Errno.EEXIST);
        }
        requireDirectory(call, parent);
    }

    private static PosixException failure(String call, Path path, Errno errno) {
        return new PosixException(call, path, errno.number());
    }
}
