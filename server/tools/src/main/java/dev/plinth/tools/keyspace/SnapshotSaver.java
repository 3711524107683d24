package dev.plinth.tools.keyspace;

import dev.plinth.cli.ToolFailure;
import dev.plinth.keyspaces.admin.KeyspaceLookup;
import dev.plinth.keyspaces.admin.MemberReport;
import dev.plinth.keyspaces.admin.ReplicaReport;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.server.diagnostics.Amounts;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.diagnostics.ResultFormat;
import dev.plinth.tools.text.SnapshotFile;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.channels.Channels;
import java.util.Comparator;

/**
 * Runs {@code plinth ctl keyspace snapshot}, which downloads a snapshot of one keyspace from a
 * member that is up to date.
 */
record SnapshotSaver(Invocation invocation, MemberConnections connections, ResultFormat layout) {
    /** The JSON output of the command. */
    private record Saved(String keyspace, String file, long bytes) {}

    void save() throws CallFailure, RefusedException, IOException, ToolFailure {
        String name = invocation.keyspaceName();
        if (name.equals(Catalog.MAIN)) {
            throw ToolFailure.error("for the main store, use plinth ctl snapshot save");
        }
        String file = invocation.flags().arguments().getLast();
        long bytes;
        try (SnapshotFile out = new SnapshotFile(invocation.directory(), file)) {
            bytes = writeTo(Channels.newOutputStream(out.channel()));
            out.finish();
        }
        invocation
                .console()
                .println(
                        layout == ResultFormat.JSON
                                ? ResultFormat.json(new Saved(name, file, bytes))
                                : "Saved keyspace %s at %s (%s)"
                                        .formatted(name, file, Amounts.bytes((double) bytes)));
    }

    /** Writes the snapshot to a stream, and returns its size. */
    long writeTo(OutputStream out) throws CallFailure, RefusedException, IOException {
        try (KeyspaceSnapshotTransfer transfer =
                new KeyspaceSnapshotTransfer(
                        invocation, connections, chooseEndpoint(invocation.keyspaceName()))) {
            return transfer.download(out);
        }
    }

    /**
     * Chooses the endpoint to download from: one whose replica has just completed a linearizable
     * read, and so has all acknowledged writes. If there is none, it takes the replica with the
     * highest revision.
     */
    private String chooseEndpoint(String name) throws CallFailure, RefusedException {
        // With PROOF, each replica first tries a linearizable read, and reports whether that
        // succeeded.
        MemberReport.Request request = new MemberReport.Request(name, MemberReport.Detail.PROOF);
        MemberConnections.Response<MemberReport> preferred = connections.preferredReport(request);
        String keyspaceId =
                KeyspaceLookup.findLive(preferred.document().keyspaces(), name, /* id= */ "").id();
        if (hasCompletedRead(preferred.document(), keyspaceId)) {
            return preferred.endpoint();
        }
        MemberConnections.Response<MemberReport> best =
                connections.collectReports(request).responses().values().stream()
                        .max(
                                Comparator.comparing(
                                                (MemberConnections.Response<MemberReport> one) ->
                                                        hasCompletedRead(
                                                                one.document(), keyspaceId))
                                        .thenComparingLong(
                                                one -> revision(one.document(), keyspaceId)))
                        .orElse(preferred);
        if (!hasCompletedRead(best.document(), keyspaceId)
                && revision(best.document(), keyspaceId) > 0) {
            invocation.warn("the keyspace has no quorum, so the snapshot may lack the last writes");
        }
        return best.endpoint();
    }

    private static boolean hasCompletedRead(MemberReport report, String keyspaceId) {
        return report.replicas().stream()
                .anyMatch(one -> one.keyspaceId().equals(keyspaceId) && one.isProved());
    }

    /** Returns the revision of the member's replica of the keyspace; 0 if no replica runs there. */
    private static long revision(MemberReport report, String keyspaceId) {
        return report.replicas().stream()
                .filter(one -> one.keyspaceId().equals(keyspaceId))
                .mapToLong(ReplicaReport::revision)
                .sum();
    }
}
