package dev.plinth.tools.keyspace;

import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.keyspaces.admin.ChangeRequest;
import dev.plinth.keyspaces.admin.KeyspaceCalls;
import dev.plinth.keyspaces.admin.MainAccess;
import dev.plinth.keyspaces.admin.MemberReport;
import dev.plinth.keyspaces.admin.Outcome;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.diagnostics.MemberRequests;
import io.grpc.Deadline;
import io.grpc.Status;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * Sends a change of a keyspace to the cluster, and uploads the snapshot file if the change needs
 * one. All members can check the change first, and then one member makes it.
 */
final class ChangeSubmitter {
    /**
     * Extra time beyond {@code --command-timeout}. A member needs it to report that the cluster has
     * not committed the change.
     */
    private static final long EXTRA_WAIT_MILLIS = 10_000;

    private final Invocation invocation;
    private final MemberConnections connections;
    private final MemberConnections.Response<MemberReport> coordinator;

    /** A change with a snapshot may be checked twice. Only the first check prints warnings. */
    private boolean hasChecked;

    /**
     * Creates a submitter for one change.
     *
     * @param coordinator the report and the endpoint of the member that makes the change
     */
    ChangeSubmitter(
            Invocation invocation,
            MemberConnections connections,
            MemberConnections.Response<MemberReport> coordinator) {
        this.invocation = invocation;
        this.connections = connections;
        this.coordinator = coordinator;
    }

    /**
     * Asks all members whether the change would work, because each has its own ports, certificate,
     * disk and clients. Throws if a member refuses it. Without {@code --force}, this also throws if
     * the change may shut clients out of the main store.
     */
    void check(ChangeRequest change) throws CallFailure {
        List<MemberReport.Member> members = coordinator.document().members();
        MemberConnections.Survey<Outcome> survey =
                connections.askAll(
                        KeyspaceCalls.CHECK, change, Outcome.class, Outcome::member, _ -> members);
        if (!survey.refusals().isEmpty()) {
            throw CallFailure.local(survey.refusals().getFirst());
        }
        MainAccess access =
                survey.responses().values().stream()
                        .map(response -> response.document().access())
                        .reduce(MainAccess.UNCHANGED, MainAccess::merge);
        if (!access.shutOut().isEmpty()) {
            if (!change.force()) {
                throw CallFailure.local(access.refusalText());
            }
            if (!hasChecked) {
                invocation.warn(
                        "this shuts these clients out of the main store:\n"
                                + access.describeShutOutClients());
            }
        }
        for (MemberReport.Member member : members) {
            String failure = survey.failures().get(member.id());
            // A member without client URLs has never started, so it has no clients.
            if (failure == null || member.clientUrls().isEmpty()) {
                continue;
            }
            String text =
                    "cannot ask member " + MemberConnections.name(member) + " (" + failure + ")";
            // narrows() means that the main store will admit fewer names than before.
            if (access.narrows() && !change.force()) {
                throw CallFailure.local(
                        text
                                + " whether this would shut its clients out of the main store. Name a URL"
                                + " of it in --endpoints, or repeat this command with --force");
            }
            if (!hasChecked) {
                invocation.warn(text + " whether this works there");
            }
        }
        hasChecked = true;
    }

    /** Asks the chosen member to make the change, and waits for the outcome. */
    Outcome submit(ChangeRequest change) throws CallFailure, ToolFailure {
        try {
            return connections.call(
                    coordinator.endpoint(),
                    KeyspaceCalls.CHANGE,
                    change,
                    Outcome.class,
                    deadline(invocation.flags()));
        } catch (CallFailure e) {
            if (e.status().getCode() == Status.Code.DEADLINE_EXCEEDED) {
                throw timeoutFailure(change.keyspace());
            }
            // With NO_QUORUM, the member has certainly not begun the change.
            String reason = String.valueOf(e.status().getDescription());
            if (e.status().getCode() == Status.Code.UNAVAILABLE
                    && !reason.equals(KeyspaceCalls.NO_QUORUM)) {
                throw ToolFailure.error(
                        "lost %s during the change (%s), which may still take effect; see plinth ctl keyspace list"
                                .formatted(coordinator.endpoint(), reason));
            }
            throw e;
        }
    }

    /**
     * Makes a change that needs a snapshot file: checks the change, uploads the file, and waits for
     * the outcome.
     *
     * @param revision the revision of the snapshot, for a restore
     */
    Outcome submit(ChangeRequest change, Path snapshot, long revision)
            throws CallFailure, ToolFailure, IOException {
        long bytes = Files.size(snapshot);
        check(change.withContent(new ChangeRequest.Content(/* upload= */ "", bytes, revision)));
        try (KeyspaceSnapshotTransfer transfer =
                new KeyspaceSnapshotTransfer(invocation, connections, coordinator.endpoint())) {
            String uploadId = transfer.upload(snapshot, bytes);
            invocation.console().error("the snapshot is uploaded; waiting for the members");
            return submit(change.withContent(new ChangeRequest.Content(uploadId, bytes, revision)));
        }
    }

    /** Returns the time at which to stop waiting for a change. */
    static Deadline deadline(ParsedFlags flags) {
        return flags.command().hasFlag("timeout")
                ? Deadline.after(flags.nanos("timeout"), TimeUnit.NANOSECONDS)
                : MemberRequests.deadline(flags, EXTRA_WAIT_MILLIS);
    }

    /** Returns the failure for a change that has not finished in time. */
    static ToolFailure timeoutFailure(String keyspace) {
        return ToolFailure.error(
                "the change has not finished in time, but may still take effect; see plinth ctl keyspace list, and status "
                        + keyspace);
    }
}
