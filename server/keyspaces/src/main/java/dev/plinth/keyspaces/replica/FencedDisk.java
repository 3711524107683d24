package dev.plinth.keyspaces.replica;

import dev.plinth.walio.io.AllocateMode;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.Errno;
import dev.plinth.walio.io.FileStatus;
import dev.plinth.walio.io.FileSystemStatus;
import dev.plinth.walio.io.LockKind;
import dev.plinth.walio.io.Mapping;
import dev.plinth.walio.io.OpenFlag;
import dev.plinth.walio.io.PosixException;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * One replica's access to the disk. A member whose agent fails halts its process, so that nothing
 * more is written. A replica cannot, so it fences this instead, and its files stay as after a kill.
 */
final class FencedDisk implements Disk, AutoCloseable {
    private final Disk disk;
    private final Set<DiskFile> files = ConcurrentHashMap.newKeySet();
    private volatile boolean isFenced;

    FencedDisk(Disk disk) {
        this.disk = disk;
    }

    /** Makes all further changes fail. Reading and closing still work. */
    void fence() {
        isFenced = true;
    }

    boolean isFenced() {
        return isFenced;
    }

    /** Also closes what a failed part has left open, since its locks would stop the next start. */
    @Override
    public void close() throws IOException {
        fence();
        IOException failure = null;
        for (DiskFile file : files) {
            try {
                file.close();
            } catch (IOException e) {
                failure = e;
            }
        }
        if (failure != null) {
            throw failure;
        }
    }

    private void requireUnfenced(Path path) throws PosixException {
        if (isFenced) {
            throw new PosixException(
                    "write", path, Errno.EROFS.number(), "the replica has stopped");
        }
    }

    private Disk changing(Path path) throws PosixException {
        requireUnfenced(path);
        return disk;
    }

    @Override
    public DiskFile open(Path path, int mode, OpenFlag... flags) throws IOException {
        if (Arrays.stream(flags)
                .anyMatch(flag -> flag != OpenFlag.READ && flag != OpenFlag.DIRECT)) {
            requireUnfenced(path);
        }
        DiskFile file = new FencedFile(disk.open(path, mode, flags));
        files.add(file);
        return file;
    }

    @Override
    public void createDirectory(Path path, int mode) throws IOException {
        changing(path).createDirectory(path, mode);
    }

    @Override
    public void syncDirectory(Path path) throws IOException {
        changing(path).syncDirectory(path);
    }

    @Override
    public List<String> list(Path directory) throws IOException {
        return disk.list(directory);
    }

    @Override
    public void rename(Path source, Path target) throws IOException {
        changing(source).rename(source, target);
    }

    @Override
    public void unlink(Path path) throws IOException {
        changing(path).unlink(path);
    }

    @Override
    public void removeDirectory(Path path) throws IOException {
        changing(path).removeDirectory(path);
    }

    @Override
    public FileStatus status(Path path) throws IOException {
        return disk.status(path);
    }

    @Override
    public FileSystemStatus fileSystem(Path path) throws IOException {
        return disk.fileSystem(path);
    }

    @Override
    public boolean exists(Path path) throws IOException {
        return disk.exists(path);
    }

    private final class FencedFile implements DiskFile {
        private final DiskFile file;

        FencedFile(DiskFile file) {
            this.file = file;
        }

        private DiskFile changing() throws PosixException {
            requireUnfenced(file.path());
            return file;
        }

        @Override
        public Path path() {
            return file.path();
        }

        @Override
        public long pread(MemorySegment target, long position) throws IOException {
            return file.pread(target, position);
        }

        @Override
        public void pwrite(MemorySegment source, long position) throws IOException {
            changing().pwrite(source, position);
        }

        @Override
        public void pwritev(List<MemorySegment> sources, long position) throws IOException {
            changing().pwritev(sources, position);
        }

        @Override
        public void pwriteDsync(MemorySegment source, long offset, long length, long position)
                throws IOException {
            changing().pwriteDsync(source, offset, length, position);
        }

        @Override
        public void startWriteback(long position, long length) throws IOException {
            changing().startWriteback(position, length);
        }

        @Override
        public void awaitWriteback(long position, long length) throws IOException {
            changing().awaitWriteback(position, length);
        }

        @Override
        public void fdatasync() throws IOException {
            changing().fdatasync();
        }

        @Override
        public void fsync() throws IOException {
            changing().fsync();
        }

        @Override
        public void fallocate(AllocateMode mode, long position, long length) throws IOException {
            changing().fallocate(mode, position, length);
        }

        @Override
        public boolean writeZeroes(long position, long length) throws IOException {
            return changing().writeZeroes(position, length);
        }

        @Override
        public void ftruncate(long size) throws IOException {
            changing().ftruncate(size);
        }

        @Override
        public long size() throws IOException {
            return file.size();
        }

        @Override
        public FileStatus status() throws IOException {
            return file.status();
        }

        @Override
        public boolean tryLock(LockKind kind) throws IOException {
            return file.tryLock(kind);
        }

        @Override
        public void lock(LockKind kind) throws IOException {
            file.lock(kind);
        }

        @Override
        public void unlock(LockKind kind) throws IOException {
            file.unlock(kind);
        }

        @Override
        public Mapping map(long position, long length, boolean populate) throws IOException {
            return file.map(position, length, populate);
        }

        @Override
        public void dropCache(long position, long length) throws IOException {
            file.dropCache(position, length);
        }

        @Override
        public void close() throws IOException {
            files.remove(this);
            file.close();
        }
    }
}
