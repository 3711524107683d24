package dev.plinth.keyspaces.memory;

import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.FileStatus;
import java.io.IOException;
import java.nio.file.Path;

/** Adds up the space that files take. */
public final class FolderSize {
    private FolderSize() {}

    /**
     * The size of a file, or of all files below a folder. A file that is gone or unreadable counts
     * as 0.
     */
    public static long of(Disk disk, Path path) {
        try {
            FileStatus status = disk.status(path);
            if (!status.isDirectory()) {
                return status.allocatedBytes();
            }
            long bytes = 0;
            for (String name : disk.list(path)) {
                bytes += of(disk, path.resolve(name));
            }
            return bytes;
        } catch (IOException _) {
            return 0;
        }
    }
}
