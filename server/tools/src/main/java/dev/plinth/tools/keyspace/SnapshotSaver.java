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
record SnapshotSaver(Invocation run, MemberConnections members, Layout layout) {
    private record Saved(String keyspace, String file, long bytes) {}

    void save() throws CallFailure, RefusedException, IOException, ToolFailure {
        String name = run.name();
        if (name.equals(Catalog.MAIN)) {
            throw ToolFailure.error("for the main store, use plinth ctl snapshot save");
        }
        String file = run.flags().arguments().getLast();
        long bytes;
        try (SnapshotFile out = new SnapshotFile(run.directory(), file)) {
            bytes = writeTo(Channels.newOutputStream(out.channel()));
            out.finish();
        }
        run.console()
                .println(
                        layout == Layout.JSON
                                ? Layout.json(new Saved(name, file, bytes))
                                : "Saved keyspace %s at %s (%s)"
                                        .formatted(name, file, Amounts.bytes((double) bytes)));
    }

    /** Writes the snapshot to a stream, and returns its size. */
    long writeTo(OutputStream out) throws CallFailure, RefusedException, IOException {
        try (SnapshotTransfer transfer = new SnapshotTransfer(run, members, source(run.name()))) {
            return transfer.download(out);
        }
    }

    /**
     * Chooses the endpoint to download from: one whose replica has just completed a linearizable
     * read, and so has all acknowledged writes. If there is none, it takes the replica with the
     * highest revision.
     */
    private String source(String name) throws CallFailure, RefusedException {
        MemberReport.Request request = new MemberReport.Request(name, MemberReport.Detail.PROOF);
        MemberConnections.Response<MemberReport> first = members.first(request);
        String id = Lookup.live(first.document().keyspaces(), name, "").id();
        if (isProved(first.document(), id)) {
            return first.endpoint();
        }
        MemberConnections.Response<MemberReport> best =
                members.reports(request).responses().values().stream()
                        .max(
                                Comparator.comparing(
                                                (MemberConnections.Response<MemberReport> one) ->
                                                        isProved(one.document(), id))
                                        .thenComparingLong(one -> revision(one.document(), id)))
                        .orElse(first);
        if (!isProved(best.document(), id) && revision(best.document(), id) > 0) {
            run.warn("the keyspace has no quorum, so the snapshot may lack the last writes");
        }
        return best.endpoint();
    }

    private static boolean isProved(MemberReport report, String id) {
        return report.replicas().stream()
                .anyMatch(one -> one.keyspaceId().equals(id) && one.isProved());
    }

    private static long revision(MemberReport report, String id) {
        return report.replicas().stream()
                .filter(one -> one.keyspaceId().equals(id))
                .mapToLong(ReplicaReport::revision)
                .sum();
    }
}
