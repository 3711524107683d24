package dev.plinth.steward.statefulset;

import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.server.state.storage.MarkFile;
import dev.plinth.walio.io.Disk;
import java.io.IOException;
import java.nio.file.Path;

/**
 * Prepares the data directory of a pod that has no member yet. It moves a former member's files
 * aside, and stores the token of a cluster that the pod is founding. One thread at a time.
 */
final class PodVolume {
    private final Disk disk;
    private final DataDir dir;
    private final MarkFile foundingMark;
    private final Log log;

    PodVolume(Disk disk, DataDir dir, Log log) {
        this.disk = disk;
        this.dir = dir;
        this.foundingMark = MarkFile.ofFounding(disk, dir);
        this.log = log;
    }

    boolean hasFiles() throws StartException {
        return dir.hasWal() || dir.hasDatabase();
    }

    /** The token of the new cluster that this pod has begun to create; empty if there is none. */
    String foundingToken() throws IOException {
        return foundingMark.isSet() ? foundingMark.text() : "";
    }

    /**
     * Stores the token of the new cluster that this pod is creating. Call this before the ConfigMap
     * names that cluster. If the pod restarts before it has a log, the token shows that the cluster
     * is still being created, and has not lost its data.
     */
    void beginFounding(String token) throws IOException, StartException {
        dir.prepare();
        foundingMark.set(token);
    }

    /**
     * Deletes the founding token. Call this once the write-ahead log exists, and before the member
     * acknowledges any write.
     */
    void endFounding() throws IOException {
        foundingMark.clear();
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
            deleteRecursively(aside);
        }
        disk.rename(dir.member(), aside);
        disk.syncDirectory(dir.root());
        log.warn("moved the files of the former member aside", "path", aside.toString());
    }

    private void deleteRecursively(Path path) throws IOException {
        if (!disk.status(path).isDirectory()) {
            disk.unlink(path);
            return;
        }
        for (String name : disk.list(path)) {
            deleteRecursively(path.resolve(name));
        }
        disk.removeDirectory(path);
    }
}
