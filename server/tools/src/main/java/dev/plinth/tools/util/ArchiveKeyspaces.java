package dev.plinth.tools.util;

import dev.plinth.cli.ToolFailure;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.server.backup.archive.Lineage;
import dev.plinth.tools.backup.KeyspaceSource;
import dev.plinth.tools.backup.SnapshotArchive;
import java.io.EOFException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.zip.ZipEntry;
import java.util.zip.ZipException;

/**
 * Finds the snapshot of each keyspace in the file of {@code snapshot save --all-stores}, for a
 * restore of the whole cluster.
 *
 * @param backupSourceFlags the name of the file as the operator gave it. Messages suggest it as the
 *     value of {@code --from}
 */
record ArchiveKeyspaces(SnapshotArchive archive, String backupSourceFlags)
        implements KeyspaceSource {
    /**
     * Describes a snapshot by its name and CRC, which are the same on all members that restore it.
     */
    static State stateOf(ZipEntry entry) {
        return State.of(entry.getName() + " with CRC " + Long.toHexString(entry.getCrc()));
    }

    @Override
    public KeyspaceData find(Keyspace keyspace) throws MissingDataException {
        SnapshotArchive.KeyspaceSnapshot saved = archive.keyspace(keyspace.name());
        // A restore changes a keyspace's cluster ID. Lineage.isSame still recognizes the keyspace.
        if (saved == null || !Lineage.isSame(saved.clusterId(), keyspace.clusterId())) {
            throw new MissingDataException(
                    saved == null
                            ? "the file has no snapshot of it"
                            : "the file has the snapshot of another keyspace of that name");
        }
        State state = stateOf(saved.entry());
        return new KeyspaceData() {
            @Override
            public String contentId() {
                return state.text();
            }

            @Override
            public State writeTo(Path database) throws IOException, MissingDataException {
                try {
                    // Always check the hash: the entry of a keyspace that could not be saved is
                    // incomplete, and only the hash shows that.
                    SnapshotCopy.copy(
                            archive.zip(),
                            saved.entry(),
                            database,
                            /* skipsHashCheck= */ false,
                            /* progress= */ _ -> {});
                    return state;
                } catch (ToolFailure
                        | ZipException
                        | EOFException
                        | SnapshotCopy.MissingHashException e) {
                    throw new MissingDataException(
                            "its snapshot is damaged or incomplete: " + e.getMessage());
                }
            }
        };
    }
}
