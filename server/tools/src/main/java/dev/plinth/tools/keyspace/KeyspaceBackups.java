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
     * @param absence the problem to report if the endpoint is null
     */
    private record Leader(KeyspaceEntry keyspace, @Nullable String endpoint, String absence) {
        String name() {
            return keyspace.name();
        }
    }

    /** How far a request to back up now has come. */
    private enum Stage {
        WAITING,
        /** The leader has to be found again. */
        LOST,
        /** It has succeeded, or waiting cannot help. */
        ENDED
    }

    private record Step(OfKeyspace result, Stage stage) {
        static Step failed(Leader leader, String problem, Stage stage) {
            return new Step(new OfKeyspace(leader.name(), null, List.of(problem)), stage);
        }
    }

    @Override
    public List<OfKeyspace> status() throws CallFailure {
        try (MemberConnections members = new MemberConnections(flags, settings)) {
            return inBatches(leaders(members), leader -> look(members, leader).result());
        }
    }

    @Override
    public List<OfKeyspace> now(boolean isFull, Deadline end, Consumer<String> waiting)
            throws CallFailure {
        Map<String, Step> steps = new TreeMap<>();
        Map<Leader, Long> awaited = new ConcurrentHashMap<>();
        try (MemberConnections members = new MemberConnections(flags, settings)) {
            List<Leader> open = leaders(members);
            while (true) {
                List<Step> round =
                        inBatches(open, leader -> hurry(members, leader, isFull, awaited));
                round.forEach(step -> steps.put(step.result().name(), step));
                if (round.stream().anyMatch(step -> step.stage() == Stage.LOST)
                        && !end.isExpired()) {
                    open = leaders(members);
                    // A keyspace that was deleted meanwhile needs no backup, and a new one has no
                    // earlier writes.
                    steps.keySet().retainAll(open.stream().map(Leader::name).toList());
                }
                open = open.stream().filter(leader -> isOpen(steps.get(leader.name()))).toList();
                if (open.isEmpty() || end.isExpired() || Thread.currentThread().isInterrupted()) {
                    return steps.values().stream().map(KeyspaceBackups::outcome).toList();
                }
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

    private static boolean isOpen(@Nullable Step step) {
        return step != null && step.stage() != Stage.ENDED;
    }

    private static OfKeyspace outcome(Step step) {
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
     * @param awaited for each leader that was asked, the log index that its backup has to reach
     */
    private static Step hurry(
            MemberConnections members, Leader leader, boolean isFull, Map<Leader, Long> awaited) {
        String endpoint = leader.endpoint();
        long index = awaited.getOrDefault(leader, 0L);
        if (endpoint != null && index == 0) {
            try {
                index =
                        ask(
                                        members,
                                        endpoint,
                                        leader,
                                        InsightCalls.BACKUP_NOW,
                                        new BackupReport.Request(isFull))
                                .awaitedIndex();
            } catch (CallFailure e) {
                return Step.failed(leader, e.text(), Stage.LOST);
            }
        }
        Step step = look(members, leader);
        BackupStatus status = step.result().status();
        // After a change of the leader or a restart, the request is forgotten.
        awaited.put(leader, status == null ? 0 : index);
        if (status == null || index == 0) {
            return step;
        }
        if (status.checkedIndex() >= index && (!isFull || status.copyIndex() >= index)) {
            return new Step(new OfKeyspace(leader.name(), status, List.of()), Stage.ENDED);
        }
        return new Step(new OfKeyspace(leader.name(), status, status.problems()), Stage.WAITING);
    }

    /** Asks a leader for the status of its backup. */
    private static Step look(MemberConnections members, Leader leader) {
        String endpoint = leader.endpoint();
        if (endpoint == null) {
            return Step.failed(
                    leader,
                    leader.absence(),
                    leader.keyspace().isMissing() ? Stage.ENDED : Stage.LOST);
        }
        BackupStatus status;
        try {
            status = ask(members, endpoint, leader, InsightCalls.BACKUP_STATUS, Map.of()).status();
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
            MemberConnections members,
            String endpoint,
            Leader leader,
            MethodDescriptor<?, ?> method,
            Object request)
            throws CallFailure {
        return members.call(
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
    private static List<Leader> leaders(MemberConnections members) throws CallFailure {
        MemberConnections.Survey<MemberReport> survey =
                members.reports(new MemberReport.Request("", MemberReport.Detail.REPLICAS));
        Map<String, String> endpoints = new HashMap<>();
        Map<String, String> silences = new HashMap<>();
        for (MemberConnections.Response<MemberReport> response : survey.responses().values()) {
            for (ReplicaReport replica : response.document().replicas()) {
                String failure = survey.failures().get(replica.leader());
                if (replica.role() == ReplicaReport.Role.LEADER) {
                    endpoints.put(replica.keyspaceId(), response.endpoint());
                } else if (failure != null) {
                    silences.put(replica.keyspaceId(), "its leader could not be asked: " + failure);
                }
            }
        }
        return MemberConnections.best(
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
                                        : silences.getOrDefault(entry.id(), "it has no leader")))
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
