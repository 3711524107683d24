package dev.plinth.server.boot.formation;

import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.replication.peer.endpoints.RemoteCluster;
import dev.plinth.server.replication.peer.endpoints.RemoteCluster.Described;
import dev.plinth.server.replication.peer.endpoints.RemoteCluster.MemberVersions;
import dev.plinth.server.replication.peer.http.PeerUrl;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.cluster.Versions;
import dev.plinth.server.state.storage.WalMetadata;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Joins an existing cluster that already lists this member. It asks the others for the list of
 * members, checks the flags against it, and takes this member's id from it.
 */
public final class JoinedCluster {
    /** The advice in error messages about a member whose files are gone or out of date. */
    public static final String AFTER_LOSS =
            "if its data directory was emptied or replaced, remove the member from the cluster"
                    + " (member remove), add it again (member add), and start it on an empty directory"
                    + " with --initial-cluster-state=existing";

    private static final long ASK_NANOS = 10_000_000_000L;
    private static final String OLDEST_CLUSTER = "3.0.0";

    private final ServerConfig config;

    public JoinedCluster(ServerConfig config) {
        this.config = config;
    }

    /**
     * Asks the other members, and returns this member's ID, the cluster's members and its version.
     *
     * @throws StartException if no one responds, the lists differ, or the versions are incompatible
     */
    public ClusterPlan plan(RemoteCluster remote) throws StartException {
        // Check the name, but not --initial-advertise-peer-urls. The others know this member's URLs
        // already, so that flag may be missing.
        NewCluster.requireOwnName(config);
        try {
            ClusterPlan plan = describedPlan(remote);
            String version = compatibleVersion(plan.existing(), plan.identity().memberId(), remote);
            requireAllowedLearners(plan.existing());
            requireNoVoteForReplica(plan);
            return new ClusterPlan(
                    plan.identity(), /* firstMembers= */ List.of(), plan.existing(), version);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new StartException("interrupted while asking the other members", e);
        }
    }

    /**
     * Asks the other members one by one for the list of members, and takes the first list in which
     * this member has no name yet: a member only gets one when it starts. A follower that lags
     * behind may still list a removed member with the same URLs, under its name. If this member
     * took over that id, it would soon exit, because it would learn that it was removed.
     *
     * <p>If this member has a name in all lists, the first list is used.
     */
    private ClusterPlan describedPlan(RemoteCluster remote)
            throws StartException, InterruptedException {
        ClusterPlan firstWithName = null;
        StartException mismatch = null;
        for (String url : NewCluster.otherUrls(config)) {
            Described described = remote.describe(List.of(url), ASK_NANOS);
            if (described == null) {
                continue;
            }
            List<ClusterMember> existing = new ArrayList<>(described.members());
            existing.sort(Comparator.comparing(ClusterMember::id, Long::compareUnsigned));
            try {
                long own = ownId(existing);
                ClusterPlan plan =
                        new ClusterPlan(
                                new WalMetadata(own, described.clusterId()),
                                /* firstMembers= */ List.of(),
                                existing);
                if (existing.stream()
                        .anyMatch(member -> member.id() == own && member.name().isEmpty())) {
                    return plan;
                }
                firstWithName = firstWithName == null ? plan : firstWithName;
            } catch (StartException e) {
                mismatch = mismatch == null ? e : mismatch;
            }
        }
        if (firstWithName != null) {
            return firstWithName;
        }
        throw mismatch != null
                ? mismatch
                : new StartException(
                        "cannot fetch cluster info from peer urls: could not retrieve cluster"
                                + " information from the given URLs");
    }

    /** Returns this member's id, if the list has the same members as {@code --initial-cluster}. */
    private long ownId(List<ClusterMember> existing) throws StartException {
        Map<String, List<String>> local = config.cluster().initial().urlsByName();
        String prefix =
                "error validating peerURLs " + config.cluster().initial().canonicalText() + ": ";
        if (existing.size() != local.size()) {
            throw new StartException(prefix + "member count is unequal");
        }
        Map<String, Long> idByName = new HashMap<>();
        for (ClusterMember member : existing) {
            String name = match(member, local, idByName.keySet());
            if (name == null) {
                // The text follows etcd's. No resolver error is kept here, so it always says <nil>.
                throw new StartException(
                        prefix
                                + ("PeerURLs: no match found for existing member (%s, %s), last"
                                                + " resolver error (<nil>)")
                                        .formatted(MemberIds.text(member.id()), member.peerUrls()));
            }
            idByName.put(name, member.id());
        }
        Long own = idByName.get(config.identity().name());
        if (own == null) {
            throw new StartException(
                    prefix + "this member, " + config.identity().name() + ", is not among them");
        }
        return own;
    }

    /**
     * The name of a member in {@code --initial-cluster}, found by its URLs; null if it is not
     * there. Compares the URLs as they are, and only then resolves their host names.
     *
     * @param local the URLs in {@code --initial-cluster}, by name
     * @param taken names that were found for other members
     */
    private static @Nullable String match(
            ClusterMember member, Map<String, List<String>> local, Set<String> taken) {
        TreeSet<String> theirs = new TreeSet<>(member.peerUrls());
        for (boolean resolves : new boolean[] {false, true}) {
            for (Map.Entry<String, List<String>> entry : local.entrySet()) {
                Set<String> ours = new TreeSet<>(entry.getValue());
                boolean isEqual =
                        resolves
                                ? PeerUrl.resolved(ours).equals(PeerUrl.resolved(theirs))
                                : ours.equals(theirs);
                if (isEqual && !taken.contains(entry.getKey())) {
                    return entry.getKey();
                }
            }
        }
        return null;
    }

    /**
     * Returns the cluster version, which this member must support. Fails if no member reports one.
     * During a downgrade, the joining member must already have the target version, which is one
     * minor version below the cluster's.
     */
    private String compatibleVersion(List<ClusterMember> existing, long own, RemoteCluster remote)
            throws StartException, InterruptedException {
        String lowest = OLDEST_CLUSTER;
        String highest = config.compat().clusterVersion();
        String agreed = null;
        long timeout = config.raft().requestTimeoutNanos();
        List<MemberVersions> found = new ArrayList<>();
        Boolean isDowngrading = null;
        for (ClusterMember member : existing) {
            if (member.id() == own) {
                continue;
            }
            MemberVersions versions = remote.versions(member.peerUrls(), timeout);
            if (versions != null) {
                found.add(versions);
            }
            if (isDowngrading == null) {
                isDowngrading = remote.isDowngradeEnabled(member.peerUrls(), timeout);
            }
        }
        if (Boolean.TRUE.equals(isDowngrading)) {
            lowest = nextMinor(highest);
            highest = lowest;
        }
        for (MemberVersions versions : found) {
            String cluster = versions.cluster();
            if (!cluster.matches("[0-9]+\\.[0-9]+\\.[0-9]+")) {
                // A new cluster returns "not_decided".
                continue;
            }
            String minor = cluster.substring(0, cluster.lastIndexOf('.')) + ".0";
            if (Versions.compare(minor, lowest) < 0 || Versions.compare(minor, highest) > 0) {
                throw incompatible();
            }
            // A member that is behind may not know the newest version yet.
            agreed = agreed == null || Versions.compare(minor, agreed) > 0 ? minor : agreed;
        }
        if (agreed == null) {
            throw incompatible();
        }
        return agreed;
    }

    private static StartException incompatible() {
        return new StartException("incompatible with current running cluster");
    }

    private static String nextMinor(String version) {
        String[] parts = version.split("\\.", 3);
        return parts[0] + "." + (Integer.parseInt(parts[1]) + 1) + ".0";
    }

    private void requireAllowedLearners(List<ClusterMember> existing) throws StartException {
        long learners = existing.stream().filter(ClusterMember::isLearner).count();
        if (learners > config.cluster().learnersMax()) {
            throw new StartException("membership: too many learner members in cluster");
        }
    }

    private void requireNoVoteForReplica(ClusterPlan plan) throws StartException {
        long own = plan.identity().memberId();
        if (config.steward().isReplica()
                && plan.existing().stream()
                        .anyMatch(each -> each.id() == own && !each.isLearner())) {
            throw new StartException(
                    "--replica: this member was added as a voter; remove it and add it again with \"member add --learner\", or start it without --replica");
        }
    }
}
