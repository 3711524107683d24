package dev.plinth.tools.keyspace;

import dev.plinth.keyspaces.admin.KeyspaceCalls;
import dev.plinth.keyspaces.admin.MemberReport;
import dev.plinth.keyspaces.admin.ReplicaReport;
import dev.plinth.server.backup.BackupReport;
import dev.plinth.server.backup.BackupStatus;
import dev.plinth.server.clients.api.InsightCalls;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.client.EtcdClient;
import dev.plinth.tools.diagnostics.Layout;
import io.grpc.Deadline;
import io.grpc.MethodDescriptor;
import java.util.concurrent.TimeUnit;

/**
 * Brings the continuous backup of a keyspace up to date before {@code keyspace restore} reads it.
 * The backup of an idle keyspace ends with its last change, so it cannot show by itself that no
 * later change is missing.
 */
record FreshBackup(Invocation run, MemberConnections members) {
    private static final long WAIT_SECONDS = 10;
    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    /**
     * Asks the keyspace's leader to back up now, and waits for that. A failure is only a warning,
     * because the keyspace may be broken while its backup is good enough.
     *
     * @return false if the keyspace runs, but its backup has failed to reach the present
     */
    boolean request(MemberConnections.Survey<MemberReport> survey, String id) {
        return request(survey, id, /* isOnlyIfNew= */ false);
    }

    /**
     * Waits for the first full copy of a keyspace that has none yet. After a keyspace was restored,
     * its newest state cannot be restored until that copy is stored.
     */
    void awaitFirstCopy(MemberConnections.Survey<MemberReport> survey, String id) {
        var _ = request(survey, id, /* isOnlyIfNew= */ true);
    }

    private boolean request(
            MemberConnections.Survey<MemberReport> survey, String id, boolean isOnlyIfNew) {
        for (MemberConnections.Response<MemberReport> response : survey.responses().values()) {
            if (response.document().replicas().stream()
                    .anyMatch(replica ->
                            replica.keyspaceId().equals(id)
                                    && replica.role() == ReplicaReport.Role.LEADER)) {
                try {
                    if (!isOnlyIfNew || isNew(response.endpoint())) {
                        await(response.endpoint());
                    }
                    return true;
                } catch (CallFailure e) {
                    run.warn("cannot back up its present state first: " + Layout.safe(e.text()));
                    return false;
                }
            }
        }
        return true;
    }

    private boolean isNew(String leader) throws CallFailure {
        BackupStatus status = ask(leader, InsightCalls.BACKUP_STATUS).status();
        return status != null && status.copyTime().isEmpty() && status.problems().isEmpty();
    }

    private void await(String leader) throws CallFailure {
        Deadline end = Deadline.after(WAIT_SECONDS, TimeUnit.SECONDS);
        long index = ask(leader, InsightCalls.BACKUP_NOW).awaitedIndex();
        while (index > 0) {
            BackupStatus status = ask(leader, InsightCalls.BACKUP_STATUS).status();
            if (status == null || status.checkedIndex() >= index) {
                return;
            }
            if (end.isExpired() || Thread.currentThread().isInterrupted()) {
                throw CallFailure.local("see plinth ctl backup status --keyspace " + run.name());
            }
            EtcdClient.pause(POLL_NANOS);
        }
    }

    private BackupReport ask(String endpoint, MethodDescriptor<?, ?> method) throws CallFailure {
        return members.call(
                endpoint,
                KeyspaceCalls.FORWARD,
                new KeyspaceCalls.Forwarded(
                        run.name(), String.valueOf(method.getBareMethodName()), "{}"),
                BackupReport.class);
    }
}
