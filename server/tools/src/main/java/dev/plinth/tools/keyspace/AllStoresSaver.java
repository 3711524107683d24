package dev.plinth.tools.keyspace;

import dev.plinth.keyspaces.admin.KeyspaceEntry;
import dev.plinth.keyspaces.admin.MemberReport;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.server.diagnostics.Amounts;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.tools.backup.SnapshotArchive;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.diagnostics.Layout;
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
    public interface MainStore {
        void writeTo(OutputStream out) throws CallFailure, IOException;
    }

    /**
     * The result of saving.
     *
     * @param file the name of the saved file. If a keyspace has failed and the wanted name is
     *     taken, it ends with {@code .incomplete}
     * @param failed the keyspaces that could not be saved. The file has all others
     */
    public record Saved(String file, List<String> failed) {}

    public Saved save(String file, MainStore main) throws CallFailure, IOException {
        try (MemberConnections connections =
                        new MemberConnections(invocation.flags(), invocation.settings());
                SnapshotFile out = new SnapshotFile(invocation.directory(), file)) {
            // List the keyspaces first. The main store's snapshot includes the list of keyspaces,
            // and so has a record of each keyspace in the archive.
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
            ZipOutputStream zip = SnapshotArchive.writeTo(Channels.newOutputStream(out.channel()));
            zip.putNextEntry(new ZipEntry(SnapshotArchive.MAIN));
            main.writeTo(zip);
            List<String> failed = new ArrayList<>();
            for (int i = 0; i < keyspaces.size(); i++) {
                KeyspaceEntry each = keyspaces.get(i);
                String title =
                        "keyspace "
                                + each.name()
                                + " ("
                                + (i + 1)
                                + " of "
                                + keyspaces.size()
                                + ")";
                zip.putNextEntry(SnapshotArchive.entryOf(each.name(), each.id()));
                try {
                    long bytes =
                            new SnapshotSaver(
                                            invocation.forKeyspace(each.name()),
                                            connections,
                                            Layout.SIMPLE)
                                    .writeTo(zip);
                    invocation
                            .console()
                            .error("saved " + title + ": " + Amounts.bytes((double) bytes));
                } catch (CallFailure | RefusedException e) {
                    // Its entry in the archive stays incomplete, so a restore reports it as missing
                    // too.
                    failed.add(each.name());
                    invocation.warn("cannot save " + title + ": " + e.getMessage());
                }
            }
            zip.finish();
            zip.flush();
            if (!failed.isEmpty()) {
                return new Saved(out.finishIncomplete(), failed);
            }
            out.finish();
            return new Saved(file, failed);
        }
    }
}
