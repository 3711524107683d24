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

/** Passes all calls on to another file. */
abstract class ForwardingFile implements DiskFile {
    private final DiskFile file;

    ForwardingFile(DiskFile file) {
        this.file = file;
    }

    /** Runs before each change to the file, and may forbid it. */
    void beforeChange() throws IOException {}

    private DiskFile changing() throws IOException {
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
        file.close();
    }
}
