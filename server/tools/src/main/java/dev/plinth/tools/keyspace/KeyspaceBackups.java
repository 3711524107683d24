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
import dev.plinth.tools.diagnostics.BackupControl.KeyspaceBackup;
import dev.plinth.tools.diagnostics.MemberRequests;
import dev.plinth.tools.diagnostics.ResultFormat;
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
        implements BackupControl.KeyspaceBackupClient {
    private static final int CALLS_AT_ONCE = 32;
    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

    /**
     * Where a keyspace's backup is made.
     *
     * @param endpoint the endpoint of the member that leads the keyspace; null if none was found
     * @param problemIfAbsent the problem to report if the endpoint is null
     */
    private record KeyspaceLeader(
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
    private record PollOutcome(KeyspaceBackup result, Stage stage) {
        static PollOutcome failed(KeyspaceLeader leader, String problem, Stage stage) {
            return new PollOutcome(
                    new KeyspaceBackup(leader.name(), /* status= */ null, List.of(problem)), stage);
        }
    }

    @Override
    public List<KeyspaceBackup> status() throws CallFailure {
        try (MemberConnections connections = new MemberConnections(flags, settings)) {
            return inBatches(
                    findLeaders(connections), leader -> askStatus(connections, leader).result());
        }
    }

    @Override
    public List<KeyspaceBackup> backUpNow(
            boolean isFull, Deadline deadline, Consumer<String> onWaitReason) throws CallFailure {
        Map<String, PollOutcome> latestOutcomes = new TreeMap<>();
        Map<KeyspaceLeader, Long> awaitedIndexes = new ConcurrentHashMap<>();
        try (MemberConnections connections = new MemberConnections(flags, settings)) {
            List<KeyspaceLeader> pending = findLeaders(connections);
            while (true) {
                List<PollOutcome> round =
                        inBatches(
                                pending,
                                leader ->
                                        advanceBackup(connections, leader, isFull, awaitedIndexes));
                round.forEach(outcome -> latestOutcomes.put(outcome.result().name(), outcome));
                if (round.stream().anyMatch(outcome -> outcome.stage() == Stage.LOST)
                        && !deadline.isExpired()) {
                    pending = findLeaders(connections);
                    // Forget the keyspaces that were deleted meanwhile. The filter below drops
                    // those that were created meanwhile: they have no writes from before this
                    // command.
                    latestOutcomes
                            .keySet()
                            .retainAll(pending.stream().map(KeyspaceLeader::name).toList());
                }
                pending =
                        pending.stream()
                                .filter(leader -> isPending(latestOutcomes.get(leader.name())))
                                .toList();
                if (pending.isEmpty()
                        || deadline.isExpired()
                        || Thread.currentThread().isInterrupted()) {
                    return latestOutcomes.values().stream()
                            .map(KeyspaceBackups::finalResult)
                            .toList();
                }
                // Report only the first problem of this round as the reason for waiting.
                round.stream()
                        .map(PollOutcome::result)
                        .filter(each -> !each.problems().isEmpty())
                        .limit(1)
                        .forEach(each ->
                                onWaitReason.accept(
                                        "keyspace "
                                                + each.name()
                                                + ": "
                                                + each.problems().getFirst()));
                EtcdClient.pause(POLL_NANOS);
            }
        }
    }

    private static boolean isPending(@Nullable PollOutcome outcome) {
        return outcome != null && outcome.stage() != Stage.ENDED;
    }

    private static KeyspaceBackup finalResult(PollOutcome outcome) {
        KeyspaceBackup result = outcome.result();
        return outcome.stage() == Stage.ENDED || !result.problems().isEmpty()
                ? result
                : new KeyspaceBackup(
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
    private static PollOutcome advanceBackup(
            MemberConnections connections,
            KeyspaceLeader leader,
            boolean isFull,
            Map<KeyspaceLeader, Long> awaitedIndexes) {
        String endpoint = leader.endpoint();
        long awaitedIndex = awaitedIndexes.getOrDefault(leader, 0L);
        if (endpoint != null && awaitedIndex == 0) {
            try {
                awaitedIndex =
                        ask(
                                        connections,
                                        endpoint,
                                        leader,
                                        InsightCalls.BACKUP_NOW,
                                        new BackupReport.Request(isFull))
                                .awaitedIndex();
            } catch (CallFailure e) {
                return PollOutcome.failed(leader, e.text(), Stage.LOST);
            }
        }
        PollOutcome outcome = askStatus(connections, leader);
        BackupStatus status = outcome.result().status();
        // Without a status, the leader may have changed or restarted, and so have lost the request.
        // Ask again in the next round.
        awaitedIndexes.put(leader, status == null ? 0 : awaitedIndex);
        if (status == null || awaitedIndex == 0) {
            return outcome;
        }
        if (status.checkedIndex() >= awaitedIndex
                && (!isFull || status.copyIndex() >= awaitedIndex)) {
            return new PollOutcome(
                    new KeyspaceBackup(leader.name(), status, List.of()), Stage.ENDED);
        }
        return new PollOutcome(
                new KeyspaceBackup(leader.name(), status, status.problems()), Stage.WAITING);
    }

    /** Asks a leader for the status of its backup. */
    private static PollOutcome askStatus(MemberConnections connections, KeyspaceLeader leader) {
        String endpoint = leader.endpoint();
        if (endpoint == null) {
            // If the keyspace is marked as missing, the main store was restored without it, so no
            // leader will appear.
            return PollOutcome.failed(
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
            return PollOutcome.failed(leader, e.text(), Stage.LOST);
        }
        if (status == null) {
            return PollOutcome.failed(
                    leader,
                    "its leader at " + endpoint + " runs without --backup-url",
                    Stage.ENDED);
        }
        if (!status.isInCharge()) {
            return PollOutcome.failed(leader, "its leader has just changed; try again", Stage.LOST);
        }
        List<String> problems = new ArrayList<>(status.problems());
        if (status.revision() == 0) {
            problems.addFirst("nothing can be restored");
        }
        return new PollOutcome(new KeyspaceBackup(leader.name(), status, problems), Stage.WAITING);
    }

    private static BackupReport ask(
            MemberConnections connections,
            String endpoint,
            KeyspaceLeader leader,
            MethodDescriptor<?, ?> method,
            Object request)
            throws CallFailure {
        return connections.call(
                endpoint,
                KeyspaceCalls.FORWARD,
                new KeyspaceCalls.ForwardRequest(
                        leader.name(),
                        String.valueOf(method.getBareMethodName()),
                        ResultFormat.json(request)),
                BackupReport.class);
    }

    /**
     * Finds the leader of each active keyspace. A keyspace that is still being created is left out,
     * because it has had no writes.
     */
    private static List<KeyspaceLeader> findLeaders(MemberConnections connections)
            throws CallFailure {
        MemberConnections.Survey<MemberReport> survey =
                connections.collectReports(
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
        return MemberConnections.bestReport(
                        survey.responses().values().stream()
                                .map(MemberConnections.Response::document)
                                .toList())
                .keyspaces()
                .stream()
                .filter(entry -> entry.state() == Keyspace.State.ACTIVE)
                .map(entry ->
                        new KeyspaceLeader(
                                entry,
                                endpoints.get(entry.id()),
                                entry.isMissing()
                                        ? "it is missing since the main store was restored"
                                        : unreachableLeaders.getOrDefault(
                                                entry.id(), "it has no leader")))
                .toList();
    }

    private static <R> List<R> inBatches(
            List<KeyspaceLeader> leaders, Function<KeyspaceLeader, R> task) {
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
