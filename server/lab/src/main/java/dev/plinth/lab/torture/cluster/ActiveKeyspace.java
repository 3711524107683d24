package dev.plinth.lab.torture.cluster;

import dev.plinth.client.ClusterMember;
import dev.plinth.client.PlinthClient;
import dev.plinth.keyspaces.admin.KeyspaceEntry;
import dev.plinth.keyspaces.catalog.ReplicaIds;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A keyspace of a torture round that should serve on all of {@code members}. The methods check that
 * it does.
 *
 * @param entry the keyspace's record in the catalog
 */
public record ActiveKeyspace(KeyspaceEntry entry, List<TortureMember> members) {
    public String name() {
        return entry.name();
    }

    public int port() {
        return entry.address().port();
    }

    /**
     * Waits until the keyspace has exactly the cluster's members, and each of them knows that. No
     * member may be added or removed meanwhile.
     *
     * @return what is still wrong after {@link Eventually#TIMEOUT}; otherwise null
     */
    public @Nullable String awaitAllReplicas() throws InterruptedException {
        for (TortureMember member : members) {
            String problem = Eventually.awaitNoProblem(() -> problemAt(member));
            if (problem != null) {
                return "keyspace %s at %s: %s".formatted(name(), member, problem);
            }
        }
        return null;
    }

    /**
     * Says what is wrong at this member. Returns null if the member serves the keyspace, and the
     * keyspace's member list there matches the cluster's.
     */
    public @Nullable String problemAt(TortureMember member) {
        try (PlinthClient mainClient = member.newClient(member.clientPort());
                PlinthClient keyspaceClient = member.newClient(port())) {
            List<ClusterMember> replicas = keyspaceClient.cluster().members();
            List<ClusterMember> cluster = mainClient.cluster().members();
            return matchesCluster(replicas, cluster)
                    ? null
                    : "it has the members %s, and the cluster %s".formatted(replicas, cluster);
        }
    }

    /**
     * Whether the keyspace has exactly one replica on each member of the cluster, which is a
     * learner if the member is one.
     */
    static boolean matchesCluster(List<ClusterMember> replicas, List<ClusterMember> cluster) {
        return replicas.size() == cluster.size()
                && cluster.stream()
                        .allMatch(member ->
                                replicas.stream().anyMatch(each -> matchesMember(each, member)));
    }

    private static boolean matchesMember(ClusterMember replica, ClusterMember member) {
        return ReplicaIds.isOnMember(replica.id(), member.id())
                && replica.isLearner() == member.isLearner();
    }
}
