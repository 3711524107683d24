package dev.plinth.server.boot.formation;

import dev.plinth.raft.Bytes;
import dev.plinth.raft.Peer;
import dev.plinth.server.config.InitialCluster;
import dev.plinth.server.config.ListenUrl;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.replication.peer.endpoints.RemoteCluster;
import dev.plinth.server.replication.peer.http.PeerUrl;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.cluster.MemberJson;
import dev.plinth.server.state.storage.WalMetadata;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.TreeSet;

/** Plans a new cluster from the flags: its ID and its initial members. */
public final class NewCluster {
    private static final long REQUEST_TIMEOUT_NANOS = 1_000_000_000L;

    private final ServerConfig config;

    public NewCluster(ServerConfig config) {
        this.config = config;
    }

    /**
     * Plans the new cluster: computes the IDs of the cluster and of its initial members.
     *
     * @throws StartException if the flags contradict each other, or another member says that this
     *     one was a member before
     */
    public ClusterPlan plan(RemoteCluster remote) throws StartException {
        if (config.steward().isReplica()) {
            throw new StartException(
                    "a replica cannot found a cluster: add it with \"member add --learner\", and start it with --initial-cluster-state=existing");
        }
        ClusterPlan plan = planFromFlags();
        requireNotBootstrapped(plan.identity().memberId(), remote);
        return plan;
    }

    /** Plans the new cluster from the flags alone, without asking other members. */
    public ClusterPlan planFromFlags() throws StartException {
        requireOwnUrls(config);
        List<ClusterMember> members = members();
        return new ClusterPlan(
                identity(members),
                members.stream()
                        .map(member -> new Peer(member.id(), Bytes.utf8(MemberJson.write(member))))
                        .toList(),
                /* existingMembers= */ List.of());
    }

    private List<ClusterMember> members() {
        List<ClusterMember> members = new ArrayList<>();
        config.cluster()
                .initial()
                .urlsByName()
                .forEach((memberName, urls) ->
                        members.add(
                                new ClusterMember(
                                        MemberIds.ofInitialMember(urls, config.cluster().token()),
                                        memberName,
                                        urls,
                                        /* clientUrls= */ List.of(),
                                        /* isLearner= */ false)));
        members.sort(Comparator.comparing(ClusterMember::id, Long::compareUnsigned));
        return members;
    }

    /**
     * Returns the IDs of this member and the cluster. The members must be sorted by ID, so that
     * duplicates are neighbours.
     */
    private WalMetadata identity(List<ClusterMember> members) throws StartException {
        String name = config.identity().name();
        long ownId = 0;
        long previousId = 0;
        for (ClusterMember member : members) {
            if (member.id() == previousId) {
                throw new StartException(
                        "member exists with identical ID " + MemberIds.text(member.id()));
            }
            previousId = member.id();
            ownId = member.name().equals(name) ? member.id() : ownId;
        }
        return new WalMetadata(
                ownId, MemberIds.ofCluster(members.stream().map(ClusterMember::id).toList()));
    }

    /**
     * Throws if this member has run before, because a member that has lost its data must not create
     * the cluster again. It has run before if the others know its client URLs, which only a running
     * member publishes.
     */
    private void requireNotBootstrapped(long id, RemoteCluster remote) throws StartException {
        List<String> others = otherUrls(config);
        RemoteCluster.ClusterDescription described;
        try {
            described = remote.describe(others, REQUEST_TIMEOUT_NANOS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new StartException("interrupted while asking the other members", e);
        }
        if (described == null) {
            return;
        }
        for (ClusterMember member : described.members()) {
            if (member.id() == id && !member.clientUrls().isEmpty()) {
                throw new StartException(
                        "member "
                                + MemberIds.text(id)
                                + " has already been bootstrapped; "
                                + JoinedCluster.DATA_LOSS_ADVICE);
            }
        }
    }

    /** Peer URLs of all other members named in the flags, sorted. */
    public static List<String> otherUrls(ServerConfig config) {
        TreeSet<String> urls = new TreeSet<>();
        config.cluster()
                .initial()
                .urlsByName()
                .forEach((name, memberUrls) -> {
                    if (!name.equals(config.identity().name())) {
                        urls.addAll(memberUrls);
                    }
                });
        return List.copyOf(urls);
    }

    /**
     * Checks that the list of initial members contains this one, with the URLs that it advertises.
     */
    private static void requireOwnUrls(ServerConfig config) throws StartException {
        List<String> listedUrls = requireOwnName(config);
        InitialCluster initial = config.cluster().initial();
        String name = config.identity().name();
        List<String> advertised = ListenUrl.texts(config.cluster().advertisePeer());
        if (new TreeSet<>(listedUrls).equals(new TreeSet<>(advertised))
                || PeerUrl.resolved(listedUrls).equals(PeerUrl.resolved(advertised))) {
            return;
        }
        for (String url : advertised) {
            if (!listedUrls.contains(url)) {
                throw new StartException(
                        "--initial-advertise-peer-urls has %s but missing from --initial-cluster=%s"
                                .formatted(url, initial.canonicalText()));
            }
        }
        String named = String.join(",", listedUrls.stream().map(url -> name + "=" + url).toList());
        throw new StartException(
                "--initial-cluster has %s but missing from --initial-advertise-peer-urls=%s"
                        .formatted(named, String.join(",", advertised)));
    }

    /**
     * Checks that the list of initial members contains this member's name, and no URL twice.
     *
     * @return the URLs that the list has for this member
     */
    static List<String> requireOwnName(ServerConfig config) throws StartException {
        InitialCluster initial = config.cluster().initial();
        String name = config.identity().name();
        List<String> listedUrls = initial.urlsByName().get(name);
        if (listedUrls == null) {
            throw new StartException(
                    "couldn't find local name \""
                            + name
                            + "\" in the initial cluster configuration");
        }
        if (initial.hasDuplicateUrl()) {
            throw new StartException(
                    "initial cluster " + initial.canonicalText() + " has duplicate url");
        }
        return listedUrls;
    }
}
