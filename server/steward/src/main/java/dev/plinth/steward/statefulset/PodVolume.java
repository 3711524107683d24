package dev.plinth.steward.statefulset;

import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.server.state.storage.MarkFile;
import dev.plinth.walio.io.Disk;
import java.io.IOException;
import java.nio.file.Path;

/** The data directory of a pod that has no member yet. One thread at a time. */
final class PodVolume {
    private final Disk disk;
    private final DataDir dir;
    private final MarkFile founding;
    private final Log log;

    PodVolume(Disk disk, DataDir dir, Log log) {
        this.disk = disk;
        this.dir = dir;
        this.founding = MarkFile.ofFounding(disk, dir);
        this.log = log;
    }

    boolean hasFiles() throws StartException {
        return dir.hasWal() || dir.hasDatabase();
    }

    /** The token of the cluster that this pod has begun to found; empty if there is none. */
    String foundingToken() throws IOException {
        return founding.isSet() ? founding.text() : "";
    }

    /**
     * Stores the token of the cluster that this pod founds. Call this before the ConfigMap names
     * the new cluster. If the pod stops before it has a log, it can then tell that cluster from one
     * whose data is lost.
     */
    void beginFounding(String token) throws IOException, StartException {
        dir.prepare();
        founding.set(token);
    }

    /**
     * Deletes the founding token. Call this when the log exists, and before anything is
     * acknowledged.
     */
    void endFounding() throws IOException {
        founding.clear();
    }

    /**
     * Makes room for a new member, with one atomic rename. Only the latest former member's files
     * are kept, because the volume would otherwise fill up.
     */
    void putFilesAside() throws IOException, StartException {
        if (!hasFiles()) {
            return;
        }
        Path aside = dir.formerMember();
        if (disk.exists(aside)) {
            delete(aside);
        }
        disk.rename(dir.member(), aside);
        disk.syncDirectory(dir.root());
        log.warn("moved the files of the former member aside", "path", aside.toString());
    }

    private void delete(Path path) throws IOException {
        if (!disk.status(path).isDirectory()) {
            disk.unlink(path);
            return;
        }
        for (String name : disk.list(path)) {
            delete(path.resolve(name));
        }
        disk.removeDirectory(path);
    }
}
