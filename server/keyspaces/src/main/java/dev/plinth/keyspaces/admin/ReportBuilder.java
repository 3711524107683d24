package dev.plinth.keyspaces.admin;

import dev.plinth.keyspaces.admin.MemberReport.Detail;
import dev.plinth.keyspaces.admin.ReplicaReport.Role;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.catalog.ReplicaIds;
import dev.plinth.keyspaces.local.KeyspaceObstacles;
import dev.plinth.keyspaces.local.LocalKeyspaces;
import dev.plinth.keyspaces.replica.Replica;
import dev.plinth.server.clients.call.MemberState;
import dev.plinth.server.diagnostics.Diagnosis;
import dev.plinth.server.replication.member.BarrierCallback;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.state.cluster.MemberIds;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * Builds this member's {@link MemberReport}. A report needs no quorum, but it says whether a quorum
 * has confirmed the catalog in it.
 *
 * @param mainStoreMember this member in the main store
 */
record ReportBuilder(
        LocalKeyspaces local,
        ClientListeners listeners,
        LocalMember mainStoreMember,
        Certificates certificates,
        KeyspaceFindings findings) {
    /** Keyspaces serve without the main store's quorum, so a report does not wait long for it. */
    private static final long MAIN_STORE_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(1);

    private static final long REPLICA_READ_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(30);

    /**
     * Builds the report. Each step that waits gets only a part of the caller's time.
     *
     * @param nanosLeft until the caller's deadline
     */
    MemberReport build(MemberReport.Request request, long nanosLeft) throws InterruptedException {
        Detail detail = request.detail();
        boolean isCurrent =
                detail != Detail.FINDINGS
                        && succeedsWithin(
                                startLinearizableRead(mainStoreMember),
                                Math.min(MAIN_STORE_TIMEOUT_NANOS, nanosLeft / 4));
        List<KeyspaceEntry> entries = KeyspaceLookup.entries(local.catalog(), request.keyspace());
        List<KeyspaceEntry> live = entries.stream().filter(entry -> !entry.isDeleted()).toList();
        // The level PROOF asks each replica to prove with a read that it works.
        Set<Replica> readable =
                detail == Detail.PROOF
                        ? tryLinearizableReads(
                                live, Math.min(REPLICA_READ_TIMEOUT_NANOS, nanosLeft / 2))
                        : Set.of();
        List<ReplicaReport> replicas =
                detail == Detail.CATALOG
                        ? List.of()
                        : replicaReports(live, readable, nanosLeft / 8);
        return detail == Detail.FINDINGS
                ? report(
                        false,
                        List.of(),
                        List.of(),
                        withAccessFindings(findings.collect(local.catalog(), live, replicas)))
                : report(isCurrent, entries, replicas, List.of());
    }

    private List<Diagnosis> withAccessFindings(List<Diagnosis> others) {
        List<Diagnosis> all = new ArrayList<>(others);
        all.addAll(
                new AccessFindings(
                                local.catalog(),
                                local.olderMembers(),
                                listeners.verifiesCertificates())
                        .all());
        return all;
    }

    private MemberReport report(
            boolean isCurrent,
            List<KeyspaceEntry> entries,
            List<ReplicaReport> replicas,
            List<Diagnosis> found) {
        return new MemberReport(
                MemberIds.text(local.memberId()),
                isCurrent,
                local.members().list().stream()
                        .map(member ->
                                new MemberReport.Member(
                                        MemberIds.text(member.id()),
                                        member.name(),
                                        member.clientUrls(),
                                        member.isLearner()))
                        .toList(),
                local.catalog().mainAddress(),
                MemberReport.Access.of(local.catalog()),
                entries,
                replicas,
                found);
    }

    /** Starts a linearizable read, which completes with whether it has succeeded. */
    static CompletableFuture<Boolean> startLinearizableRead(LocalMember member) {
        CompletableFuture<Boolean> result = new CompletableFuture<>();
        member.readBarrier(
                BarrierCallback.of(() -> result.complete(true), _ -> result.complete(false)));
        return result;
    }

    /** Waits for a result, and returns false if it fails or does not come in time. */
    static boolean succeedsWithin(CompletableFuture<Boolean> result, long nanos)
            throws InterruptedException {
        try {
            return result.get(nanos, TimeUnit.NANOSECONDS);
        } catch (ExecutionException | TimeoutException _) {
            return false;
        }
    }

    /** Lets all replicas read at the same time, and returns those that have succeeded. */
    private Set<Replica> tryLinearizableReads(List<KeyspaceEntry> entries, long timeoutNanos)
            throws InterruptedException {
        Map<Replica, CompletableFuture<Boolean>> reads = new HashMap<>();
        for (KeyspaceEntry entry : entries) {
            Replica replica = local.replica(MemberIds.parse(entry.id()));
            if (replica != null && replica.isAnnounced()) {
                reads.put(replica, startLinearizableRead(replica.services().state().member()));
            }
        }
        var _ =
                succeedsWithin(
                        CompletableFuture.allOf(reads.values().toArray(CompletableFuture<?>[]::new))
                                .thenApply(_ -> true),
                        timeoutNanos);
        return reads.entrySet().stream()
                .filter(read -> read.getValue().getNow(false))
                .map(Map.Entry::getKey)
                .collect(Collectors.toSet());
    }

    private List<ReplicaReport> replicaReports(
            List<KeyspaceEntry> entries, Set<Replica> readable, long timeoutNanos)
            throws InterruptedException {
        // If a keyspace has just changed, the member may not have tried to open its port yet.
        var _ =
                succeedsWithin(
                        listeners.whenMatchingCatalog().thenApply(_ -> true).toCompletableFuture(),
                        Math.min(MAIN_STORE_TIMEOUT_NANOS, timeoutNanos));
        Predicate<String> certificateCovers = certificates.serverNameMatcher();
        return entries.stream()
                .map(entry -> replicaReport(entry, readable, certificateCovers))
                .toList();
    }

    private ReplicaReport replicaReport(
            KeyspaceEntry entry, Set<Replica> readable, Predicate<String> certificateCovers) {
        long id = MemberIds.parse(entry.id());
        Replica replica = local.replica(id);
        if (replica == null) {
            String trouble = local.whyNotServing(id);
            return trouble == null
                    ? reportOfNotRunning(entry, Role.STARTING, List.of())
                    : reportOfNotRunning(entry, Role.STOPPED, List.of(trouble));
        }
        Replica.StopReason stopReason = replica.stopReason();
        if (stopReason != null) {
            return reportOfNotRunning(entry, Role.STOPPED, List.of(stopReason.reason()));
        }
        try {
            return reportOfRunning(
                    entry,
                    replica,
                    readable.contains(replica),
                    problems(entry, replica, certificateCovers));
        } catch (RuntimeException e) {
            // The replica may have been closed just now. That must not hide the other keyspaces.
            return reportOfNotRunning(
                    entry, Role.STOPPED, List.of("its state is unreadable: " + e));
        }
    }

    private static ReplicaReport reportOfNotRunning(
            KeyspaceEntry entry, Role role, List<String> problems) {
        return new ReplicaReport(entry.id(), "", role, "", 0, 0, 0, false, List.of(), problems);
    }

    private ReplicaReport reportOfRunning(
            KeyspaceEntry entry, Replica replica, boolean hasReadSucceeded, List<String> problems) {
        MemberState state = replica.services().state();
        LocalMember member = state.member();
        long leader = member.leaderId();
        return new ReplicaReport(
                entry.id(),
                MemberIds.text(replica.id()),
                leader == replica.id()
                        ? Role.LEADER
                        : member.isLearner()
                                ? Role.LEARNER
                                : replica.isAnnounced() ? Role.FOLLOWER : Role.STARTING,
                local.members().members().keySet().stream()
                        .filter(id -> leader != 0 && ReplicaIds.isOnMember(leader, id))
                        .map(MemberIds::text)
                        .findFirst()
                        .orElse(""),
                state.store().currentRevision(),
                state.backend().get().sizeBytes(),
                state.quota().limitBytes(),
                hasReadSucceeded,
                state.alarms().active().stream()
                        .map(alarm -> alarm.getAlarm().name())
                        .distinct()
                        .toList(),
                problems);
    }

    private List<String> problems(
            KeyspaceEntry entry, Replica replica, Predicate<String> certificateCovers) {
        List<String> problems = new ArrayList<>();
        List<KeyspaceObstacles.FoundObstacle> found = new ArrayList<>();
        if (entry.state() == Keyspace.State.ACTIVE) {
            found.addAll(
                    new KeyspaceObstacles(
                                    local,
                                    listeners::whyPortIsNotOpen,
                                    listeners::isAtConnectionLimit)
                            .atFrontend(replica.clusterId(), entry.address()));
        }
        found.addAll(KeyspaceObstacles.inReplica(replica));
        found.stream()
                .map(KeyspaceObstacles.FoundObstacle::text)
                .filter(text -> !text.isEmpty())
                .forEach(problems::add);
        String delay = replica.describeStopDelay();
        if (delay != null) {
            problems.add(delay);
        }
        for (String name : entry.address().serverNames()) {
            if (!certificateCovers.test(name)) {
                problems.add("--cert-file is not valid for the server name " + name);
            }
        }

        return problems;
    }
}
