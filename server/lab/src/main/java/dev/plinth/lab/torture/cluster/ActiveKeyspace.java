package dev.plinth.lab.torture.cluster;

import dev.plinth.client.ClusterMember;
import dev.plinth.client.PlinthClient;
import dev.plinth.keyspaces.admin.KeyspaceEntry;
import dev.plinth.keyspaces.catalog.ReplicaIds;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A keyspace of a torture round that should serve on all these members, and the checks that it
 * does.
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
     * @return what is still wrong after {@link Eventually#LIMIT}; otherwise null
     */
    public @Nullable String awaitWhole() throws InterruptedException {
        for (TortureMember member : members) {
            String complaint = Eventually.await(() -> flawAt(member));
            if (complaint != null) {
                return "keyspace %s at %s: %s".formatted(name(), member, complaint);
            }
        }
        return null;
    }

    /**
     * Says what is wrong at this member. Returns null if the member serves the keyspace, and lists
     * the cluster's members for it.
     */
    public @Nullable String flawAt(TortureMember member) {
        try (PlinthClient main = member.newClient(member.clientPort());
                PlinthClient own = member.newClient(port())) {
            List<ClusterMember> replicas = own.cluster().members();
            List<ClusterMember> cluster = main.cluster().members();
            return follows(replicas, cluster)
                    ? null
                    : "it has the members %s, and the cluster %s".formatted(replicas, cluster);
        }
    }

    /**
     * Whether the keyspace has exactly one replica on each member of the cluster, which is a
     * learner if the member is one.
     */
    static boolean follows(List<ClusterMember> replicas, List<ClusterMember> cluster) {
        return replicas.size() == cluster.size()
                && cluster.stream()
                        .allMatch(member -> replicas.stream().anyMatch(each -> isOn(each, member)));
    }

    private static boolean isOn(ClusterMember replica, ClusterMember member) {
        return ReplicaIds.isOn(replica.id(), member.id())
                && replica.isLearner() == member.isLearner();
    }
}
