package dev.plinth.tools.keyspace;

import dev.plinth.keyspaces.admin.KeyspaceCalls;
import dev.plinth.keyspaces.admin.MemberReport;
import dev.plinth.keyspaces.admin.ReplicaReport;
import dev.plinth.server.backup.BackupReport;
import dev.plinth.server.backup.BackupStatus;
import dev.plinth.server.clients.api.InsightCalls;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.client.EtcdClient;
import dev.plinth.tools.diagnostics.ResultFormat;
import io.grpc.Deadline;
import io.grpc.MethodDescriptor;
import java.util.concurrent.TimeUnit;

/**
 * Brings the continuous backup of a keyspace up to date before {@code keyspace restore} reads it.
 * To do so, it asks the keyspace's leader to back up now, and waits. The backup of an idle keyspace
 * ends with its last change, so the backup alone cannot show whether later changes are missing.
 */
record BackupRefresher(Invocation invocation, MemberConnections connections) {
    private static final long WAIT_SECONDS = 10;
    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    /**
     * Asks the keyspace's leader to back up now, and waits for that. A failure is only a warning,
     * because the keyspace may be broken while its backup is good enough.
     *
     * @return false if the keyspace has a leader, but the request has failed or taken too long
     */
    boolean backUpNow(MemberConnections.Survey<MemberReport> survey, String keyspaceId) {
        return backUpNow(survey, keyspaceId, /* onlyIfFirstCopyMissing= */ false);
    }

    /**
     * Waits for the first full copy of a keyspace that has none yet. A keyspace that has just been
     * restored needs a new copy before its backup can be used for its newest state.
     */
    void awaitFirstCopy(MemberConnections.Survey<MemberReport> survey, String keyspaceId) {
        var _ = backUpNow(survey, keyspaceId, /* onlyIfFirstCopyMissing= */ true);
    }

    private boolean backUpNow(
            MemberConnections.Survey<MemberReport> survey,
            String keyspaceId,
            boolean onlyIfFirstCopyMissing) {
        for (MemberConnections.Response<MemberReport> response : survey.responses().values()) {
            if (response.document().replicas().stream()
                    .anyMatch(replica ->
                            replica.keyspaceId().equals(keyspaceId)
                                    && replica.role() == ReplicaReport.Role.LEADER)) {
                try {
                    if (!onlyIfFirstCopyMissing || lacksFirstCopy(response.endpoint())) {
                        requestAndAwaitBackup(response.endpoint());
                    }
                    return true;
                } catch (CallFailure e) {
                    invocation.warn(
                            "cannot back up its present state first: "
                                    + ResultFormat.keepEscaped(e.text()));
                    return false;
                }
            }
        }
        return true;
    }

    /** Whether the backup works, but has no full copy of the database yet. */
    private boolean lacksFirstCopy(String leaderEndpoint) throws CallFailure {
        BackupStatus status = ask(leaderEndpoint, InsightCalls.BACKUP_STATUS).status();
        return status != null && status.copyTime().isEmpty() && status.problems().isEmpty();
    }

    private void requestAndAwaitBackup(String leaderEndpoint) throws CallFailure {
        Deadline deadline = Deadline.after(WAIT_SECONDS, TimeUnit.SECONDS);
        // The backup must reach this log index. It is 0 if the member makes no backup.
        long awaitedIndex = ask(leaderEndpoint, InsightCalls.BACKUP_NOW).awaitedIndex();
        while (awaitedIndex > 0) {
            BackupStatus status = ask(leaderEndpoint, InsightCalls.BACKUP_STATUS).status();
            if (status == null || status.checkedIndex() >= awaitedIndex) {
                return;
            }
            if (deadline.isExpired() || Thread.currentThread().isInterrupted()) {
                throw CallFailure.local(
                        "see plinth ctl backup status --keyspace " + invocation.keyspaceName());
            }
            EtcdClient.pause(POLL_NANOS);
        }
    }

    private BackupReport ask(String endpoint, MethodDescriptor<?, ?> method) throws CallFailure {
        return connections.call(
                endpoint,
                KeyspaceCalls.FORWARD,
                new KeyspaceCalls.ForwardRequest(
                        invocation.keyspaceName(),
                        String.valueOf(method.getBareMethodName()),
                        "{}"),
                BackupReport.class);
    }
}
