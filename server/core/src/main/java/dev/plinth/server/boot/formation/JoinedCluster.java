package dev.plinth.server.boot.formation;

import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.replication.peer.endpoints.RemoteCluster;
import dev.plinth.server.replication.peer.endpoints.RemoteCluster.ClusterDescription;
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
 * Plans how this member joins an existing cluster that already lists it. It asks the others for the
 * list of members, checks the flags against that list, and finds its own id there.
 */
public final class JoinedCluster {
    /** The advice in error messages about a member whose files are gone or out of date. */
    public static final String DATA_LOSS_ADVICE =
            "if its data directory was emptied or replaced, remove the member from the cluster"
                    + " (member remove), add it again (member add), and start it on an empty directory"
                    + " with --initial-cluster-state=existing";

    private static final long REQUEST_TIMEOUT_NANOS = 10_000_000_000L;
    private static final String OLDEST_CLUSTER_VERSION = "3.0.0";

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
            ClusterPlan plan = planFromMemberLists(remote);
            String version =
                    compatibleVersion(plan.existingMembers(), plan.identity().memberId(), remote);
            requireNoVoteForReplica(plan);
            return new ClusterPlan(
                    plan.identity(),
                    /* initialMembers= */ List.of(),
                    plan.existingMembers(),
                    version);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new StartException("interrupted while asking the other members", e);
        }
    }

    /**
     * Asks the other members one by one for the list of members. Takes the first list in which this
     * member has no name yet, since a member gets its name only when it starts. An entry with a
     * name may be stale: a lagging follower may still list a removed member with the same URLs. If
     * this member took that id, it would soon learn that it was removed, and exit.
     *
     * <p>If this member has a name in all lists, the first list is used.
     */
    private ClusterPlan planFromMemberLists(RemoteCluster remote)
            throws StartException, InterruptedException {
        ClusterPlan firstWithName = null;
        StartException mismatch = null;
        for (String url : NewCluster.otherUrls(config)) {
            ClusterDescription described = remote.describe(List.of(url), REQUEST_TIMEOUT_NANOS);
            if (described == null) {
                continue;
            }
            List<ClusterMember> existing = new ArrayList<>(described.members());
            existing.sort(Comparator.comparing(ClusterMember::id, Long::compareUnsigned));
            try {
                long ownId = ownId(existing);
                ClusterPlan plan =
                        new ClusterPlan(
                                new WalMetadata(ownId, described.clusterId()),
                                /* initialMembers= */ List.of(),
                                existing);
                if (existing.stream()
                        .anyMatch(member -> member.id() == ownId && member.name().isEmpty())) {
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
        Map<String, List<String>> configuredUrls = config.cluster().initial().urlsByName();
        String prefix =
                "error validating peerURLs " + config.cluster().initial().canonicalText() + ": ";
        if (existing.size() != configuredUrls.size()) {
            throw new StartException(prefix + "member count is unequal");
        }
        Map<String, Long> idByName = new HashMap<>();
        for (ClusterMember member : existing) {
            String name = configuredName(member, configuredUrls, idByName.keySet());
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
     * @param configuredUrls the URLs in {@code --initial-cluster}, by name
     * @param taken names that were found for other members
     */
    private static @Nullable String configuredName(
            ClusterMember member, Map<String, List<String>> configuredUrls, Set<String> taken) {
        TreeSet<String> theirs = new TreeSet<>(member.peerUrls());
        for (boolean resolves : new boolean[] {false, true}) {
            for (Map.Entry<String, List<String>> entry : configuredUrls.entrySet()) {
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
    private String compatibleVersion(List<ClusterMember> existing, long ownId, RemoteCluster remote)
            throws StartException, InterruptedException {
        String lowestAccepted = OLDEST_CLUSTER_VERSION;
        String highestAccepted = config.compat().clusterVersion();
        String newestReported = null;
        long timeout = config.raft().requestTimeoutNanos();
        List<MemberVersions> found = new ArrayList<>();
        Boolean isDowngrading = null;
        for (ClusterMember member : existing) {
            if (member.id() == ownId) {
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
            lowestAccepted = nextMinor(highestAccepted);
            highestAccepted = lowestAccepted;
        }
        for (MemberVersions versions : found) {
            String cluster = versions.cluster();
            if (!cluster.matches("[0-9]+\\.[0-9]+\\.[0-9]+")) {
                // A new cluster returns "not_decided".
                continue;
            }
            String minor = cluster.substring(0, cluster.lastIndexOf('.')) + ".0";
            if (Versions.compare(minor, lowestAccepted) < 0
                    || Versions.compare(minor, highestAccepted) > 0) {
                throw incompatible();
            }
            // A member that is behind may not know the newest version yet.
            newestReported =
                    newestReported == null || Versions.compare(minor, newestReported) > 0
                            ? minor
                            : newestReported;
        }
        if (newestReported == null) {
            throw incompatible();
        }
        return newestReported;
    }

    private static StartException incompatible() {
        return new StartException("incompatible with current running cluster");
    }

    private static String nextMinor(String version) {
        String[] parts = version.split("\\.", 3);
        return parts[0] + "." + (Integer.parseInt(parts[1]) + 1) + ".0";
    }

    private void requireNoVoteForReplica(ClusterPlan plan) throws StartException {
        long ownId = plan.identity().memberId();
        if (config.steward().isReplica()
                && plan.existingMembers().stream()
                        .anyMatch(each -> each.id() == ownId && !each.isLearner())) {
            throw new StartException(
                    "--replica: this member was added as a voter; remove it and add it again with \"member add --learner\", or start it without --replica");
        }
    }
}
