package dev.plinth.server.state.storage;

import dev.plinth.raft.Bytes;
import dev.plinth.raft.ConfState;
import dev.plinth.raft.RaftDecodeException;
import dev.plinth.raft.Snapshot;
import dev.plinth.raft.SnapshotMetadata;
import dev.plinth.walio.SnapshotMark;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.snap.SnapshotDirectory;
import dev.plinth.walio.snap.SnapshotFile;
import dev.plinth.walio.snap.SnapshotFileException;
import java.io.IOException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** Reads the snapshot that a mark in the write-ahead log stands for. */
public final class LoggedSnapshot {
    private LoggedSnapshot() {}

    /**
     * Returns the snapshot in the mark's file. If that file is missing or damaged, returns one
     * without data, from the mark alone. The marks of etcd 3.4 have no members, so the result is
     * then null.
     */
    public static @Nullable Snapshot read(Disk disk, Path snapDir, SnapshotMark mark)
            throws IOException, RaftDecodeException {
        if (mark.index() == 0) {
            return Snapshot.EMPTY;
        }
        SnapshotFile file = intactFile(disk, snapDir, mark);
        byte[] encoded = file == null ? mark.confState() : file.confState();
        if (encoded == null) {
            return null;
        }
        ConfState members = ConfState.decode(encoded, 0, encoded.length);
        return members.voters().isEmpty()
                ? null
                : new Snapshot(
                        file == null ? null : Bytes.wrap(file.data()),
                        new SnapshotMetadata(members, mark.index(), mark.term()));
    }

    private static @Nullable SnapshotFile intactFile(Disk disk, Path snapDir, SnapshotMark mark)
            throws IOException {
        Path path = snapDir.resolve(SnapFiles.fileName(mark.term(), mark.index()));
        try {
            SnapshotFile file = disk.exists(path) ? SnapshotDirectory.read(disk, path) : null;
            return file != null && file.index() == mark.index() ? file : null;
        } catch (SnapshotFileException _) {
            return null;
        }
    }
}
