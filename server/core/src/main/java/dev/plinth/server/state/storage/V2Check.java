package dev.plinth.server.state.storage;

import dev.plinth.raft.Entry;
import dev.plinth.raft.EntryType;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.state.apply.V2DataGuard;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.snap.SnapshotDirectory;
import dev.plinth.walio.snap.SnapshotFile;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;

/**
 * Looks for data of the V2 API in a member's files. etcd keeps such data only in its last snapshot
 * file and in the log entries after it, never in the database. So this also checks entries that the
 * database counts as applied.
 */
public final class V2Check {
    private V2Check() {}

    /**
     * Refuses the start if the member would destroy V2 data.
     *
     * @param entries the log's entries after its last snapshot
     */
    public static void run(
            V2DataGuard v2Guard, Disk disk, Path snapDir, long snapshotIndex, List<Entry> entries)
            throws StartException {
        try {
            checkLastSnapshot(v2Guard, disk, snapDir, snapshotIndex);
            for (Entry entry : entries) {
                if (entry.type() == EntryType.NORMAL && entry.dataLength() > 0) {
                    v2Guard.checkEntry(
                            entry.index(),
                            entry.dataArray(),
                            entry.dataOffset(),
                            entry.dataLength());
                }
            }
        } catch (IOException e) {
            throw new StartException(
                    "cannot read the snapshots in " + snapDir + ": " + e.getMessage(), e);
        } catch (IllegalStateException e) {
            throw new StartException(String.valueOf(e.getMessage()), e);
        }
    }

    /**
     * Checks the newest snapshot file whose index is at most {@code markedIndex}, the index of the
     * last snapshot that the log has recorded.
     */
    private static void checkLastSnapshot(
            V2DataGuard v2Guard, Disk disk, Path folder, long markedIndex) throws IOException {
        for (String name : disk.list(folder).stream().sorted(Comparator.reverseOrder()).toList()) {
            if (name.endsWith(".snap")) {
                SnapshotFile file = SnapshotDirectory.read(disk, folder.resolve(name));
                if (file.index() <= markedIndex) {
                    v2Guard.checkSnapshot(file.data(), "snapshot " + folder.resolve(name));
                    return;
                }
            }
        }
    }
}
