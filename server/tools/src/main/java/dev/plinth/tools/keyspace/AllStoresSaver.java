package dev.plinth.tools.keyspace;

import dev.plinth.keyspaces.admin.KeyspaceEntry;
import dev.plinth.keyspaces.admin.MemberReport;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.server.diagnostics.Amounts;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.tools.backup.SnapshotArchive;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.diagnostics.ResultFormat;
import dev.plinth.tools.keyspace.MemberConnections.Response;
import dev.plinth.tools.text.SnapshotFile;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.channels.Channels;
import java.util.ArrayList;
import java.util.List;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;

/**
 * Runs {@code plinth ctl snapshot save --all-stores}, which writes snapshots of the main store and
 * of all keyspaces into one {@link SnapshotArchive}. It saves the stores one after the other, so
 * their snapshots are of slightly different moments.
 */
public record AllStoresSaver(Invocation invocation) {
    /** Writes the snapshot of the main store. */
    public interface MainStoreWriter {
        void writeTo(OutputStream out) throws CallFailure, IOException;
    }

    /**
     * The result of saving.
     *
     * @param file the name of the saved file. If a keyspace has failed and the wanted name is
     *     taken, it ends with {@code .incomplete}
     * @param failedKeyspaces the keyspaces that could not be saved. The file has all others
     */
    public record SaveResult(String file, List<String> failedKeyspaces) {}

    public SaveResult save(String file, MainStoreWriter main) throws CallFailure, IOException {
        try (MemberConnections connections =
                        new MemberConnections(invocation.flags(), invocation.settings());
                SnapshotFile out = new SnapshotFile(invocation.directory(), file)) {
            // List the keyspaces before saving the main store. The main store's snapshot includes
            // the catalog, which then has a record of each keyspace in the archive.
            Response<MemberReport> catalog =
                    connections.preferredReport(
                            new MemberReport.Request(
                                    /* keyspace= */ "", MemberReport.Detail.CATALOG));
            List<KeyspaceEntry> keyspaces =
                    catalog.document().keyspaces().stream()
                            .filter(each -> each.state() == Keyspace.State.ACTIVE)
                            .toList();
            if (!catalog.document().isCurrent()) {
                invocation.warn(
                        "the main store has no quorum, so the list of keyspaces may be out of date");
            }
            ZipOutputStream zip =
                    SnapshotArchive.newOutputStream(Channels.newOutputStream(out.channel()));
            zip.putNextEntry(new ZipEntry(SnapshotArchive.MAIN));
            main.writeTo(zip);
            List<String> failed = new ArrayList<>();
            for (int i = 0; i < keyspaces.size(); i++) {
                KeyspaceEntry keyspace = keyspaces.get(i);
                String title =
                        "keyspace "
                                + keyspace.name()
                                + " ("
                                + (i + 1)
                                + " of "
                                + keyspaces.size()
                                + ")";
                zip.putNextEntry(SnapshotArchive.entryOf(keyspace.name(), keyspace.id()));
                try {
                    long bytes =
                            new SnapshotSaver(
                                            invocation.forKeyspace(keyspace.name()),
                                            connections,
                                            ResultFormat.SIMPLE)
                                    .writeTo(zip);
                    invocation
                            .console()
                            .error("saved " + title + ": " + Amounts.bytes((double) bytes));
                } catch (CallFailure | RefusedException e) {
                    // Its entry in the archive stays incomplete, so a restore reports it as missing
                    // too.
                    failed.add(keyspace.name());
                    invocation.warn("cannot save " + title + ": " + e.getMessage());
                }
            }
            zip.finish();
            zip.flush();
            if (!failed.isEmpty()) {
                return new SaveResult(out.finishIncomplete(), failed);
            }
            out.finish();
            return new SaveResult(file, failed);
        }
    }
}
