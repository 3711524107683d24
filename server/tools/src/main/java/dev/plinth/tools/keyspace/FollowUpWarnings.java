package dev.plinth.tools.keyspace;

import dev.plinth.keyspaces.admin.KeyspaceCalls;
import dev.plinth.keyspaces.admin.KeyspaceEntry;
import dev.plinth.keyspaces.admin.MemberReport;
import dev.plinth.keyspaces.admin.MemberReport.Detail;
import dev.plinth.keyspaces.admin.Outcome;
import dev.plinth.keyspaces.admin.ReplicaReport;
import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.server.diagnostics.Amounts;
import dev.plinth.tools.client.CallFailure;
import java.util.List;

/**
 * Prints warnings after a successful change of a keyspace, if the operator still has something to
 * do. None of them makes the command fail.
 */
record FollowUpWarnings(Invocation invocation, MemberConnections connections) {
    /**
     * Warns if an earlier keyspace had the same name, because the earlier one's clients must be
     * restarted. A client resumes its watch at the revision that it had reached, whichever store
     * responds. It then gets no error, and no events until the new store has reached that revision
     * too.
     *
     * @param before a report from before the change, which lists only the keyspaces with this name,
     *     including deleted ones
     */
    void warnOfEarlierClients(MemberReport before, Outcome outcome) {
        KeyspaceEntry keyspace = outcome.keyspace();
        if (keyspace != null
                && before.keyspaces().stream()
                        .anyMatch(other -> !other.id().equals(keyspace.id()))) {
            invocation.warn(
                    "another keyspace has had this name. Restart its clients, or their watches and"
                            + " caches miss changes, because this one has other revisions");
        }
    }

    /**
     * Prints the problems of the replicas after a keyspace has got a new port. Another program may
     * use that port, which a member only learns when it tries to open it.
     */
    void warnOfClosedPort(Address before, Outcome outcome) {
        KeyspaceEntry keyspace = outcome.keyspace();
        if (keyspace == null
                || keyspace.address().port() == 0
                || keyspace.address().port() == before.port()) {
            return;
        }
        try {
            MemberConnections.Survey<MemberReport> survey =
                    connections.collectReports(replicasRequest());
            for (MemberReport.Member member : survey.members()) {
                var response = survey.responses().get(member.id());
                if (response != null) {
                    runningReplicas(response.document(), keyspace).stream()
                            .flatMap(replica -> replica.problems().stream())
                            .forEach(problem ->
                                    invocation.warn(
                                            MemberConnections.name(member) + ": " + problem));
                }
            }
        } catch (CallFailure e) {
            invocation.warn("cannot ask whether the port is open: " + e.text());
        }
    }

    /**
     * Warns if a keyspace still refuses puts after its quota was changed: its database is too
     * large, or it has the alarm NOSPACE. As in etcd, a larger quota does not end that alarm.
     */
    void warnOfRefusedPuts(String endpoint, Outcome outcome) {
        KeyspaceEntry keyspace = outcome.keyspace();
        if (keyspace == null) {
            return;
        }
        try {
            MemberReport report =
                    connections.call(
                            endpoint, KeyspaceCalls.REPORT, replicasRequest(), MemberReport.class);
            for (ReplicaReport replica : runningReplicas(report, keyspace)) {
                if (replica.sizeBytes() >= keyspace.quotaBytes()) {
                    invocation.warn(
                            "its database has %s already, so it refuses puts"
                                    .formatted(Amounts.bytes((double) replica.sizeBytes())));
                } else if (replica.alarms().contains("NOSPACE")) {
                    invocation.warn(
                            "the alarm NOSPACE stays until you run plinth ctl keyspace disarm "
                                    + keyspace.name());
                }
            }
        } catch (CallFailure e) {
            invocation.warn("cannot ask whether it has room now: " + e.text());
        }
    }

    private MemberReport.Request replicasRequest() {
        return new MemberReport.Request(invocation.keyspaceName(), Detail.REPLICAS);
    }

    private static List<ReplicaReport> runningReplicas(
            MemberReport report, KeyspaceEntry keyspace) {
        return report.replicas().stream()
                .filter(replica ->
                        replica.isRunning() && replica.keyspaceId().equals(keyspace.id()))
                .toList();
    }
}
