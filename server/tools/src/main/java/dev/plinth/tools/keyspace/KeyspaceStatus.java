package dev.plinth.tools.keyspace;

import dev.plinth.keyspaces.admin.KeyspaceEntry;
import dev.plinth.keyspaces.admin.MemberReport;
import dev.plinth.keyspaces.admin.ReplicaReport;
import dev.plinth.keyspaces.catalog.Keyspace;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The health of one keyspace and the state of its replica on each member, as {@code plinth ctl
 * keyspace status} shows them.
 *
 * @param problems the reasons why the keyspace is not healthy
 */
record KeyspaceStatus(
        KeyspaceEntry keyspace, Health health, List<String> problems, List<MemberReplica> members) {
    enum Health {
        /** Each member has just completed a linearizable read, and nothing is wrong. */
        HEALTHY,
        /** At least one member has just completed a linearizable read, but there are problems. */
        DEGRADED,
        /** No member has completed a linearizable read. */
        UNAVAILABLE,
        CREATING,
        /** The main store was restored from a snapshot, but this keyspace was not. */
        MISSING
    }

    /**
     * A member and its replica of the keyspace.
     *
     * @param replica null if the member has not reported one
     */
    record MemberReplica(String id, String name, @Nullable ReplicaReport replica) {}

    /**
     * Combines the members' reports.
     *
     * @param replicasByMember the keyspace's replicas, by the members' IDs
     */
    static KeyspaceStatus of(
            KeyspaceEntry keyspace,
            MemberConnections.Survey<?> survey,
            Map<String, ReplicaReport> replicasByMember) {
        Set<String> problems = new LinkedHashSet<>();
        List<MemberReplica> members = new ArrayList<>();
        for (MemberReport.Member member : survey.members()) {
            String name = MemberConnections.name(member);
            ReplicaReport replica = replicasByMember.get(member.id());
            members.add(new MemberReplica(member.id(), name, replica));
            String failure = survey.failures().get(member.id());
            if (replica == null) {
                problems.add(
                        name
                                + (failure == null
                                        ? " does not know the keyspace"
                                        : " could not be asked: " + failure));
            } else {
                replica.alarms().forEach(alarm -> problems.add("alarm " + alarm));
                problems(replica, member).forEach(problem -> problems.add(name + ": " + problem));
            }
        }
        // A replica "is proved" if it has just completed a linearizable read.
        Health health =
                keyspace.isMissing()
                        ? Health.MISSING
                        : keyspace.state() == Keyspace.State.CREATING
                                ? Health.CREATING
                                : replicasByMember.values().stream()
                                                .noneMatch(ReplicaReport::isProved)
                                        ? Health.UNAVAILABLE
                                        : problems.isEmpty() ? Health.HEALTHY : Health.DEGRADED;
        return new KeyspaceStatus(keyspace, health, List.copyOf(problems), members);
    }

    private static List<String> problems(ReplicaReport replica, MemberReport.Member member) {
        List<String> problems = new ArrayList<>(replica.problems());
        if (replica.role() == ReplicaReport.Role.STARTING) {
            problems.add("its replica is starting");
        } else if (replica.role() == ReplicaReport.Role.LEARNER && !member.isLearner()) {
            problems.add("its replica does not vote yet");
        } else if (replica.isRunning() && !replica.isProved()) {
            problems.add(
                    replica.leader().isEmpty()
                            ? "its replica has no leader"
                            : "its replica has not completed a linearizable read in time");
        }
        return problems;
    }

    Stream<ReplicaReport> replicas() {
        return members.stream().map(MemberReplica::replica).filter(Objects::nonNull);
    }
}
