package dev.plinth.tools.util;

import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.server.config.ConfigException;
import dev.plinth.server.config.InitialCluster;
import dev.plinth.server.config.ListenUrl;
import dev.plinth.server.replication.peer.http.PeerUrl;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.cluster.MemberIds;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The cluster that a restored member will belong to. As in etcd, its members and all IDs follow
 * from {@code --initial-cluster} and its token, so all members compute the same ones.
 *
 * @param memberId the ID of the member that is being restored
 */
record RestoredCluster(ClusterView members, long memberId, long clusterId) {
    /** The member that is being restored. */
    ClusterMember self() {
        return Objects.requireNonNull(members.members().get(memberId));
    }

    /**
     * Reads the cluster from the flags.
     *
     * @throws ToolFailure if they contradict each other
     */
    static RestoredCluster of(ParsedFlags flags) throws ToolFailure {
        String name = flags.text("name");
        try {
            Map<String, List<String>> urlsByName = parse(flags.text("initial-cluster"));
            List<String> advertised =
                    ListenUrl.texts(ListenUrl.parseList(flags.text("initial-advertise-peer-urls")));
            requireConsistentUrls(name, urlsByName, advertised);
            return of(name, urlsByName, flags.text("initial-cluster-token"));
        } catch (IllegalArgumentException | ConfigException e) {
            throw ToolFailure.of(e);
        }
    }

    /**
     * Throws unless {@code --initial-cluster} lists this member with its advertised URLs, and has
     * no URL twice. The messages are etcd's.
     */
    private static void requireConsistentUrls(
            String name, Map<String, List<String>> urlsByName, List<String> advertised)
            throws ToolFailure {
        List<String> listed = urlsByName.get(name);
        if (listed == null) {
            throw ToolFailure.error(
                    "couldn't find local name \""
                            + name
                            + "\" in the initial cluster configuration");
        }
        List<String> all = urlsByName.values().stream().flatMap(List::stream).toList();
        if (new TreeSet<>(all).size() != all.size()) {
            throw ToolFailure.error(
                    "initial cluster " + clusterText(urlsByName) + " has duplicate url");
        }
        // Resolve host names only if the texts differ, because the member's own name may not be in
        // the DNS yet.
        if (Set.copyOf(listed).equals(Set.copyOf(advertised))
                || PeerUrl.resolved(listed).equals(PeerUrl.resolved(advertised))) {
            return;
        }
        List<String> missing = new ArrayList<>(listed);
        missing.removeAll(advertised);
        if (!missing.isEmpty()) {
            throw ToolFailure.error(
                    "--initial-cluster has %s but missing from --initial-advertise-peer-urls=%s (%s)"
                            .formatted(
                                    String.join(
                                            ",",
                                            missing.stream().map(url -> name + "=" + url).toList()),
                                    String.join(",", advertised),
                                    describeDifference(advertised, listed)));
        }
        List<String> unlisted = new ArrayList<>(advertised);
        unlisted.removeAll(listed);
        if (!unlisted.isEmpty()) {
            throw ToolFailure.error(
                    "--initial-advertise-peer-urls has %s but missing from --initial-cluster=%s"
                            .formatted(
                                    String.join(",", unlisted),
                                    clusterText(Map.of(name, advertised))));
        }
    }

    private static String clusterText(Map<String, List<String>> urls) {
        List<String> parts = new ArrayList<>();
        urls.forEach((name, list) -> list.forEach(url -> parts.add(name + "=" + url)));
        return String.join(",", parts);
    }

    private static String describeDifference(List<String> advertised, List<String> listed) {
        if (advertised.size() != listed.size()) {
            return "len(%s) != len(%s)".formatted(quoted(advertised), quoted(listed));
        }
        for (int i = 0; i < listed.size(); i++) {
            if (!listed.get(i).equals(advertised.get(i))) {
                return "resolved urls: \"%s\" != \"%s\""
                        .formatted(advertised.get(i), listed.get(i));
            }
        }
        return "";
    }

    private static String quoted(List<String> urls) {
        return "[\"" + String.join("\" \"", urls) + "\"]";
    }

    private static RestoredCluster of(
            String name, Map<String, List<String>> urlsByName, String token) {
        NavigableMap<Long, ClusterMember> members = new TreeMap<>(Long::compareUnsigned);
        long memberId = 0;
        for (Map.Entry<String, List<String>> each : urlsByName.entrySet()) {
            long id = MemberIds.ofInitialMember(each.getValue(), token);
            members.put(
                    id,
                    new ClusterMember(
                            id,
                            each.getKey(),
                            each.getValue(),
                            /* clientUrls= */ List.of(),
                            /* isLearner= */ false));
            memberId = each.getKey().equals(name) ? id : memberId;
        }
        long clusterId = MemberIds.ofCluster(List.copyOf(members.keySet()));
        return new RestoredCluster(
                new ClusterView(
                        members,
                        /* removedIds= */ Set.of(),
                        /* version= */ null,
                        /* downgradeTarget= */ null),
                memberId,
                clusterId);
    }

    private static Map<String, List<String>> parse(String text) throws ConfigException {
        // Validate each URL first, to get etcdutl's error message: unlike etcd, etcdutl reports a
        // missing URL as an invalid one.
        for (String part : text.split(",", -1)) {
            if (!part.isBlank()) {
                int equals = part.indexOf('=');
                var _ = ListenUrl.parse(equals < 0 ? "" : part.substring(equals + 1));
            }
        }
        return InitialCluster.parse(text).urlsByName();
    }
}
