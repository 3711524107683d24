package dev.plinth.tools.keyspace;

import dev.plinth.cli.ParsedFlags;
import dev.plinth.keyspaces.admin.KeyspaceCalls;
import dev.plinth.keyspaces.admin.KeyspaceEntry;
import dev.plinth.keyspaces.admin.MemberReport;
import dev.plinth.keyspaces.admin.ReplicaReport;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.server.backup.BackupReport;
import dev.plinth.server.backup.BackupStatus;
import dev.plinth.server.clients.api.InsightCalls;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.client.ClientSettings;
import dev.plinth.tools.client.EtcdClient;
import dev.plinth.tools.diagnostics.BackupControl;
import dev.plinth.tools.diagnostics.BackupControl.OfKeyspace;
import dev.plinth.tools.diagnostics.Layout;
import dev.plinth.tools.diagnostics.MemberRequests;
import io.grpc.Deadline;
import io.grpc.MethodDescriptor;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The keyspaces' part of {@code plinth ctl backup status} and {@code backup now}. It calls the
 * leader of each keyspace, because that member makes the keyspace's backup.
 */
public record KeyspaceBackups(ParsedFlags flags, ClientSettings settings)
        implements BackupControl.Keyspaces {
    private static final int CALLS_AT_ONCE = 32;
    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

    /**
     * Where a keyspace's backup is made.
     *
     * @param endpoint the endpoint of the member that leads the keyspace; null if none was found
     * @param problemIfAbsent the problem to report if the endpoint is null
     */
    private record Leader(
            KeyspaceEntry keyspace, @Nullable String endpoint, String problemIfAbsent) {
        String name() {
            return keyspace.name();
        }
    }

    /** How far a request to back up now has come. */
    private enum Stage {
        /** The leader is working on the backup. */
        WAITING,
        /** The leader has to be found again. */
        LOST,
        /** The backup has succeeded, or waiting cannot help. */
        ENDED
    }

    /** What the latest poll of one keyspace's leader has shown. */
    private record Step(OfKeyspace result, Stage stage) {
        static Step failed(Leader leader, String problem, Stage stage) {
            return new Step(
                    new OfKeyspace(leader.name(), /* status= */ null, List.of(problem)), stage);
        }
    }

    @Override
    public List<OfKeyspace> status() throws CallFailure {
        try (MemberConnections connections = new MemberConnections(flags, settings)) {
            return inBatches(
                    leaders(connections), leader -> askStatus(connections, leader).result());
        }
    }

    @Override
    public List<OfKeyspace> now(boolean isFull, Deadline end, Consumer<String> waiting)
            throws CallFailure {
        Map<String, Step> latestSteps = new TreeMap<>();
        Map<Leader, Long> awaitedIndexes = new ConcurrentHashMap<>();
        try (MemberConnections connections = new MemberConnections(flags, settings)) {
            List<Leader> pending = leaders(connections);
            while (true) {
                List<Step> round =
                        inBatches(
                                pending,
                                leader ->
                                        advanceBackup(connections, leader, isFull, awaitedIndexes));
                round.forEach(step -> latestSteps.put(step.result().name(), step));
                if (round.stream().anyMatch(step -> step.stage() == Stage.LOST)
                        && !end.isExpired()) {
                    pending = leaders(connections);
                    // A keyspace that was deleted meanwhile needs no backup, and a new one has no
                    // writes from before this command.
                    latestSteps.keySet().retainAll(pending.stream().map(Leader::name).toList());
                }
                pending =
                        pending.stream()
                                .filter(leader -> isPending(latestSteps.get(leader.name())))
                                .toList();
                if (pending.isEmpty()
                        || end.isExpired()
                        || Thread.currentThread().isInterrupted()) {
                    return latestSteps.values().stream().map(KeyspaceBackups::finalResult).toList();
                }
                // Report only the first problem of this round as the reason for waiting.
                round.stream()
                        .map(Step::result)
                        .filter(each -> !each.problems().isEmpty())
                        .limit(1)
                        .forEach(each ->
                                waiting.accept(
                                        "keyspace "
                                                + each.name()
                                                + ": "
                                                + each.problems().getFirst()));
                EtcdClient.pause(POLL_NANOS);
            }
        }
    }

    private static boolean isPending(@Nullable Step step) {
        return step != null && step.stage() != Stage.ENDED;
    }

    private static OfKeyspace finalResult(Step step) {
        OfKeyspace result = step.result();
        return step.stage() == Stage.ENDED || !result.problems().isEmpty()
                ? result
                : new OfKeyspace(
                        result.name(),
                        result.status(),
                        List.of("it has not finished within --timeout"));
    }

    /**
     * Asks a leader to back up now, unless it was asked before, and checks how far it is.
     *
     * @param awaitedIndexes for each leader that was asked, the log index that its backup has to
     *     reach; 0 if it has to be asked again. This method updates the map
     */
    private static Step advanceBackup(
            MemberConnections connections,
            Leader leader,
            boolean isFull,
            Map<Leader, Long> awaitedIndexes) {
        String endpoint = leader.endpoint();
        long index = awaitedIndexes.getOrDefault(leader, 0L);
        if (endpoint != null && index == 0) {
            try {
                index =
                        ask(
                                        connections,
                                        endpoint,
                                        leader,
                                        InsightCalls.BACKUP_NOW,
                                        new BackupReport.Request(isFull))
                                .awaitedIndex();
            } catch (CallFailure e) {
                return Step.failed(leader, e.text(), Stage.LOST);
            }
        }
        Step step = askStatus(connections, leader);
        BackupStatus status = step.result().status();
        // Without a status, the leader may have changed or restarted, and so have lost the request.
        // Ask again in the next round.
        awaitedIndexes.put(leader, status == null ? 0 : index);
        if (status == null || index == 0) {
            return step;
        }
        if (status.checkedIndex() >= index && (!isFull || status.copyIndex() >= index)) {
            return new Step(new OfKeyspace(leader.name(), status, List.of()), Stage.ENDED);
        }
        return new Step(new OfKeyspace(leader.name(), status, status.problems()), Stage.WAITING);
    }

    /** Asks a leader for the status of its backup. */
    private static Step askStatus(MemberConnections connections, Leader leader) {
        String endpoint = leader.endpoint();
        if (endpoint == null) {
            // A missing keyspace was not restored with the main store, so no leader will appear.
            return Step.failed(
                    leader,
                    leader.problemIfAbsent(),
                    leader.keyspace().isMissing() ? Stage.ENDED : Stage.LOST);
        }
        BackupStatus status;
        try {
            status =
                    ask(connections, endpoint, leader, InsightCalls.BACKUP_STATUS, Map.of())
                            .status();
        } catch (CallFailure e) {
            return Step.failed(leader, e.text(), Stage.LOST);
        }
        if (status == null) {
            return Step.failed(
                    leader,
                    "its leader at " + endpoint + " runs without --backup-url",
                    Stage.ENDED);
        }
        if (!status.isInCharge()) {
            return Step.failed(leader, "its leader has just changed; try again", Stage.LOST);
        }
        List<String> problems = new ArrayList<>(status.problems());
        if (status.revision() == 0) {
            problems.addFirst("nothing can be restored");
        }
        return new Step(new OfKeyspace(leader.name(), status, problems), Stage.WAITING);
    }

    private static BackupReport ask(
            MemberConnections connections,
            String endpoint,
            Leader leader,
            MethodDescriptor<?, ?> method,
            Object request)
            throws CallFailure {
        return connections.call(
                endpoint,
                KeyspaceCalls.FORWARD,
                new KeyspaceCalls.Forwarded(
                        leader.name(),
                        String.valueOf(method.getBareMethodName()),
                        Layout.json(request)),
                BackupReport.class);
    }

    /**
     * Finds the leader of each active keyspace. A keyspace that is still being created is left out,
     * because it has had no writes.
     */
    private static List<Leader> leaders(MemberConnections connections) throws CallFailure {
        MemberConnections.Survey<MemberReport> survey =
                connections.reports(
                        new MemberReport.Request(/* keyspace= */ "", MemberReport.Detail.REPLICAS));
        Map<String, String> endpoints = new HashMap<>();
        Map<String, String> unreachableLeaders = new HashMap<>();
        for (MemberConnections.Response<MemberReport> response : survey.responses().values()) {
            for (ReplicaReport replica : response.document().replicas()) {
                String failure = survey.failures().get(replica.leader());
                if (replica.role() == ReplicaReport.Role.LEADER) {
                    endpoints.put(replica.keyspaceId(), response.endpoint());
                } else if (failure != null) {
                    unreachableLeaders.put(
                            replica.keyspaceId(), "its leader could not be asked: " + failure);
                }
            }
        }
        return MemberConnections.preferConfirmed(
                        survey.responses().values().stream()
                                .map(MemberConnections.Response::document)
                                .toList())
                .keyspaces()
                .stream()
                .filter(entry -> entry.state() == Keyspace.State.ACTIVE)
                .map(entry ->
                        new Leader(
                                entry,
                                endpoints.get(entry.id()),
                                entry.isMissing()
                                        ? "it is missing since the main store was restored"
                                        : unreachableLeaders.getOrDefault(
                                                entry.id(), "it has no leader")))
                .toList();
    }

    private static <R> List<R> inBatches(List<Leader> leaders, Function<Leader, R> task) {
        List<R> results = new ArrayList<>();
        for (int from = 0; from < leaders.size(); from += CALLS_AT_ONCE) {
            results.addAll(
                    MemberRequests.inParallel(
                            leaders.subList(from, Math.min(leaders.size(), from + CALLS_AT_ONCE)),
                            task));
        }
        return results;
    }
}
