package dev.plinth.tools.keyspace;

import dev.plinth.cli.ToolFailure;
import dev.plinth.keyspaces.admin.Lookup;
import dev.plinth.keyspaces.admin.MemberReport;
import dev.plinth.keyspaces.admin.ReplicaReport;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.server.diagnostics.Amounts;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.diagnostics.Layout;
import dev.plinth.tools.text.SnapshotFile;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.channels.Channels;
import java.util.Comparator;

/**
 * Runs {@code plinth ctl keyspace snapshot}, which downloads a snapshot of one keyspace from a
 * member that is up to date.
 */
record SnapshotSaver(Invocation invocation, MemberConnections connections, Layout layout) {
    /** The JSON output of the command. */
    private record Saved(String keyspace, String file, long bytes) {}

    void save() throws CallFailure, RefusedException, IOException, ToolFailure {
        String name = invocation.name();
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
                        layout == Layout.JSON
                                ? Layout.json(new Saved(name, file, bytes))
                                : "Saved keyspace %s at %s (%s)"
                                        .formatted(name, file, Amounts.bytes((double) bytes)));
    }

    /** Writes the snapshot to a stream, and returns its size. */
    long writeTo(OutputStream out) throws CallFailure, RefusedException, IOException {
        try (SnapshotTransfer transfer =
                new SnapshotTransfer(invocation, connections, chooseEndpoint(invocation.name()))) {
            return transfer.download(out);
        }
    }

    /**
     * Chooses the endpoint to download from: one whose replica has just completed a linearizable
     * read, and so has all acknowledged writes. If there is none, it takes the replica with the
     * highest revision.
     */
    private String chooseEndpoint(String name) throws CallFailure, RefusedException {
        // With PROOF, each replica first tries a linearizable read.
        MemberReport.Request request = new MemberReport.Request(name, MemberReport.Detail.PROOF);
        MemberConnections.Response<MemberReport> first = connections.preferredReport(request);
        String keyspaceId = Lookup.live(first.document().keyspaces(), name, /* id= */ "").id();
        if (hasCompletedRead(first.document(), keyspaceId)) {
            return first.endpoint();
        }
        MemberConnections.Response<MemberReport> best =
                connections.reports(request).responses().values().stream()
                        .max(
                                Comparator.comparing(
                                                (MemberConnections.Response<MemberReport> one) ->
                                                        hasCompletedRead(
                                                                one.document(), keyspaceId))
                                        .thenComparingLong(
                                                one -> revision(one.document(), keyspaceId)))
                        .orElse(first);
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
