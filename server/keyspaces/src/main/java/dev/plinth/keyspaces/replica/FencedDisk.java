package dev.plinth.keyspaces.replica;

import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.Errno;
import dev.plinth.walio.io.OpenFlag;
import dev.plinth.walio.io.PosixException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The disk as a keyspace's replica sees it. When one of a member's loops fails, the member halts
 * its process, so that nothing more is written. A replica must not halt the process, so it
 * <em>fences</em> this disk instead: all further writes fail, and its files are left as if the
 * process had been killed.
 */
final class FencedDisk extends ForwardingDisk implements AutoCloseable {
    private final Set<DiskFile> files = ConcurrentHashMap.newKeySet();
    private volatile boolean isFenced;

    FencedDisk(Disk disk) {
        super(disk);
    }

    /** Makes all further changes fail. Reading and closing still work. */
    void fence() {
        isFenced = true;
    }

    boolean isFenced() {
        return isFenced;
    }

    /**
     * Fences the disk, and closes the files that a failed part of the replica has left open, since
     * their locks would stop the next start.
     */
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

    @Override
    void beforeChange(Path path) throws PosixException {
        if (isFenced) {
            throw new PosixException(
                    "write", path, Errno.EROFS.number(), "the replica has stopped");
        }
    }

    @Override
    public DiskFile open(Path path, int mode, OpenFlag... flags) throws IOException {
        // Any flag other than these two may change the file.
        if (Arrays.stream(flags)
                .anyMatch(flag -> flag != OpenFlag.READ && flag != OpenFlag.DIRECT)) {
            beforeChange(path);
        }
        DiskFile file = new FencedFile(super.open(path, mode, flags));
        files.add(file);
        return file;
    }

    private final class FencedFile extends ForwardingFile {
        FencedFile(DiskFile file) {
            super(file);
        }

        @Override
        void beforeChange() throws PosixException {
            FencedDisk.this.beforeChange(path());
        }

        @Override
        public void close() throws IOException {
            files.remove(this);
            super.close();
        }
    }
}
