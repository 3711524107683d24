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
 * @param main this member in the main store
 */
record ReportBuilder(
        LocalKeyspaces local,
        ClientListeners listeners,
        LocalMember main,
        Certificates certificates,
        KeyspaceFindings findings) {
    /** Keyspaces serve without the main store's quorum, so a report does not wait long for it. */
    private static final long MAIN_NANOS = TimeUnit.SECONDS.toNanos(1);

    private static final long PROOF_NANOS_MAX = TimeUnit.SECONDS.toNanos(30);

    /**
     * Builds the report. Each step that waits gets only a part of the caller's time.
     *
     * @param nanosLeft until the caller's deadline
     */
    MemberReport of(MemberReport.Request request, long nanosLeft) throws InterruptedException {
        Detail detail = request.detail();
        boolean isCurrent =
                detail != Detail.FINDINGS && await(read(main), Math.min(MAIN_NANOS, nanosLeft / 4));
        List<KeyspaceEntry> entries = Lookup.entries(local.catalog(), request.keyspace());
        List<KeyspaceEntry> live = entries.stream().filter(entry -> !entry.isDeleted()).toList();
        Set<Replica> proved =
                detail == Detail.PROOF
                        ? tryLinearizableReads(live, Math.min(PROOF_NANOS_MAX, nanosLeft / 2))
                        : Set.of();
        List<ReplicaReport> replicas =
                detail == Detail.CATALOG ? List.of() : replicas(live, proved, nanosLeft / 8);
        return detail == Detail.FINDINGS
                ? report(
                        false,
                        List.of(),
                        List.of(),
                        withAccess(findings.of(local.catalog(), live, replicas)))
                : report(isCurrent, entries, replicas, List.of());
    }

    private List<Diagnosis> withAccess(List<Diagnosis> others) {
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
                local.catalog().main(),
                MemberReport.Access.of(local.catalog()),
                entries,
                replicas,
                found);
    }

    /** Starts a linearizable read, which completes with whether it has succeeded. */
    static CompletableFuture<Boolean> read(LocalMember member) {
        CompletableFuture<Boolean> result = new CompletableFuture<>();
        member.readBarrier(
                BarrierCallback.of(() -> result.complete(true), _ -> result.complete(false)));
        return result;
    }

    /** Waits for a result, and returns false if it fails or does not come in time. */
    static boolean await(CompletableFuture<Boolean> result, long nanos)
            throws InterruptedException {
        try {
            return result.get(nanos, TimeUnit.NANOSECONDS);
        } catch (ExecutionException | TimeoutException _) {
            return false;
        }
    }

    /** Lets all replicas read at the same time, and returns those that have succeeded. */
    private Set<Replica> tryLinearizableReads(List<KeyspaceEntry> entries, long nanos)
            throws InterruptedException {
        Map<Replica, CompletableFuture<Boolean>> reads = new HashMap<>();
        for (KeyspaceEntry entry : entries) {
            Replica replica = local.replica(MemberIds.parse(entry.id()));
            if (replica != null && replica.isAnnounced()) {
                reads.put(replica, read(replica.services().state().member()));
            }
        }
        var _ =
                await(
                        CompletableFuture.allOf(reads.values().toArray(CompletableFuture<?>[]::new))
                                .thenApply(_ -> true),
                        nanos);
        return reads.entrySet().stream()
                .filter(read -> read.getValue().getNow(false))
                .map(Map.Entry::getKey)
                .collect(Collectors.toSet());
    }

    private List<ReplicaReport> replicas(
            List<KeyspaceEntry> entries, Set<Replica> proved, long nanos)
            throws InterruptedException {
        // The port of a keyspace that was changed just now may not have been tried yet.
        var _ =
                await(
                        listeners.settled().thenApply(_ -> true).toCompletableFuture(),
                        Math.min(MAIN_NANOS, nanos));
        Predicate<String> isCertified = certificates.servedNames();
        return entries.stream().map(entry -> replica(entry, proved, isCertified)).toList();
    }

    private ReplicaReport replica(
            KeyspaceEntry entry, Set<Replica> proved, Predicate<String> isCertified) {
        long id = MemberIds.parse(entry.id());
        Replica replica = local.replica(id);
        if (replica == null) {
            String trouble = local.trouble(id);
            return trouble == null
                    ? reportOfAbsent(entry, Role.STARTING, List.of())
                    : reportOfAbsent(entry, Role.STOPPED, List.of(trouble));
        }
        Replica.End end = replica.end();
        if (end != null) {
            return reportOfAbsent(entry, Role.STOPPED, List.of(end.reason()));
        }
        try {
            return reportOfRunning(
                    entry,
                    replica,
                    proved.contains(replica),
                    problems(entry, replica, isCertified));
        } catch (RuntimeException e) {
            // It may have been closed just now. That must not hide the other keyspaces.
            return reportOfAbsent(entry, Role.STOPPED, List.of("its state is unreadable: " + e));
        }
    }

    private static ReplicaReport reportOfAbsent(
            KeyspaceEntry entry, Role role, List<String> problems) {
        return new ReplicaReport(entry.id(), "", role, "", 0, 0, 0, false, List.of(), problems);
    }

    private ReplicaReport reportOfRunning(
            KeyspaceEntry entry, Replica replica, boolean isProved, List<String> problems) {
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
                        .filter(id -> leader != 0 && ReplicaIds.isOn(leader, id))
                        .map(MemberIds::text)
                        .findFirst()
                        .orElse(""),
                state.store().currentRevision(),
                state.backend().get().sizeBytes(),
                state.quota().limitBytes(),
                isProved,
                state.alarms().active().stream()
                        .map(alarm -> alarm.getAlarm().name())
                        .distinct()
                        .toList(),
                problems);
    }

    private List<String> problems(
            KeyspaceEntry entry, Replica replica, Predicate<String> isCertified) {
        List<String> problems = new ArrayList<>();
        List<KeyspaceObstacles.Found> found = new ArrayList<>();
        if (entry.state() == Keyspace.State.ACTIVE) {
            found.addAll(
                    new KeyspaceObstacles(local, listeners::portTrouble, listeners::isFull)
                            .atFrontend(replica.clusterId(), entry.address()));
        }
        found.addAll(KeyspaceObstacles.of(replica));
        found.stream()
                .map(KeyspaceObstacles.Found::text)
                .filter(text -> !text.isEmpty())
                .forEach(problems::add);
        String delay = replica.endDelay();
        if (delay != null) {
            problems.add(delay);
        }
        for (String name : entry.address().serverNames()) {
            if (!isCertified.test(name)) {
                problems.add("--cert-file is not valid for the server name " + name);
            }
        }

        return problems;
    }
}
