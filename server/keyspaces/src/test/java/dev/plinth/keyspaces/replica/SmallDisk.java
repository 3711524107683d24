package dev.plinth.keyspaces.replica;

import dev.plinth.keyspaces.memory.FolderSize;
import dev.plinth.walio.io.FileSystemStatus;
import dev.plinth.walio.io.LinuxDisk;
import java.nio.file.Path;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** A real folder that claims to be a file system of 1,000 MiB, with a reserve of 100. */
final class SmallDisk extends ForwardingDisk {
    static final long MIB = 1 << 20;
    private static final long TOTAL_BYTES = 1000 * MIB;

    private final Set<Thread> askers = ConcurrentHashMap.newKeySet();
    private volatile Path counted;
    private volatile long otherBytes;

    SmallDisk(Path folder) {
        super(new LinuxDisk());
        this.counted = folder;
    }

    /** From now on, only this file changes the free space. Call {@link #leaveFree} afterwards. */
    void countOnly(Path file) {
        counted = file;
    }

    /** Lets other files take all but so much. */
    void leaveFree(long mebibytes) {
        otherBytes = TOTAL_BYTES - mebibytes * MIB - FolderSize.of(this, counted);
    }

    /** Repeats an action until it has asked for the free space on this thread. */
    void repeatUntilAsked(Runnable action) {
        askers.clear();
        while (!askers.contains(Thread.currentThread())
                && !Thread.currentThread().isInterrupted()) {
            action.run();
        }
    }

    @Override
    public FileSystemStatus fileSystem(Path path) {
        askers.add(Thread.currentThread());
        long free = TOTAL_BYTES - otherBytes - FolderSize.of(this, counted);
        return new FileSystemStatus(0, 4096, TOTAL_BYTES, free, free, false);
    }
}
