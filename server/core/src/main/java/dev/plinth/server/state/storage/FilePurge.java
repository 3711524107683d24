package dev.plinth.server.state.storage;

import dev.plinth.server.observability.Log;
import dev.plinth.walio.io.Disk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;

/**
 * Deletes the oldest files with a given suffix until at most {@code keptMax} remain. {@link
 * Disk#list} sorts the files by name, and their names sort by age.
 *
 * <p>Runs on the maintenance thread.
 */
public final class FilePurge {
    private final Disk disk;
    private final Path folder;
    private final String suffix;
    private final long keptMax;
    private final Log log;

    /**
     * @param suffix the end of the names of the files to count and delete
     * @param keptMax most files to keep; 0 keeps all
     */
    public FilePurge(Disk disk, Path folder, String suffix, long keptMax, Log log) {
        this.disk = disk;
        this.folder = folder;
        this.suffix = suffix;
        this.keptMax = keptMax;
        this.log = log;
    }

    /** Deletes files above the limit. */
    public void run() throws IOException {
        if (keptMax == 0) {
            return;
        }
        List<String> names =
                disk.list(folder).stream().filter(name -> name.endsWith(suffix)).toList();
        for (int i = 0; i < names.size() - keptMax; i++) {
            Path path = folder.resolve(names.get(i));
            disk.unlink(path);
            log.info("purged", "path", path.toString());
        }
    }
}
