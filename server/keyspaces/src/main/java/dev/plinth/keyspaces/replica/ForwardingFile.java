package dev.plinth.keyspaces.replica;

import dev.plinth.walio.io.AllocateMode;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.FileStatus;
import dev.plinth.walio.io.LockKind;
import dev.plinth.walio.io.Mapping;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.List;

/** Passes calls on to another file. */
abstract class ForwardingFile implements DiskFile {
    private final DiskFile file;

    ForwardingFile(DiskFile file) {
        this.file = file;
    }

    /**
     * Runs before each call that changes or syncs the file. It does nothing by default. A subclass
     * throws here to forbid the change.
     */
    void beforeChange() throws IOException {}

    private DiskFile fileForChange() throws IOException {
        beforeChange();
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
        fileForChange().pwrite(source, position);
    }

    @Override
    public void pwritev(List<MemorySegment> sources, long position) throws IOException {
        fileForChange().pwritev(sources, position);
    }

    @Override
    public void pwriteDsync(MemorySegment source, long offset, long length, long position)
            throws IOException {
        fileForChange().pwriteDsync(source, offset, length, position);
    }

    @Override
    public void startWriteback(long position, long length) throws IOException {
        fileForChange().startWriteback(position, length);
    }

    @Override
    public void awaitWriteback(long position, long length) throws IOException {
        fileForChange().awaitWriteback(position, length);
    }

    @Override
    public void fdatasync() throws IOException {
        fileForChange().fdatasync();
    }

    @Override
    public void fsync() throws IOException {
        fileForChange().fsync();
    }

    @Override
    public void fallocate(AllocateMode mode, long position, long length) throws IOException {
        fileForChange().fallocate(mode, position, length);
    }

    @Override
    public boolean writeZeroes(long position, long length) throws IOException {
        return fileForChange().writeZeroes(position, length);
    }

    @Override
    public void ftruncate(long size) throws IOException {
        fileForChange().ftruncate(size);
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
        file.close();
    }
}
