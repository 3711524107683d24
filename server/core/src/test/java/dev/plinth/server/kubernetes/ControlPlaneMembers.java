package dev.plinth.server.kubernetes;

import dev.plinth.server.harness.ClusterNode;
import dev.plinth.server.harness.Http;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.testing.TestAuthority;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Plinth members on loopback with the flags that kubeadm gives etcd: TLS and client certificates on
 * both ports, and metrics on a third. The plain-text calls of {@link ClusterNode} do not work here.
 */
public final class ControlPlaneMembers implements AutoCloseable {
    private final TestAuthority authority;
    private final TestAuthority.Identity client;
    private final Map<ClusterNode, String> metricsEndpoints = new LinkedHashMap<>();

    /**
     * Starts the members m1, m2… without waiting for them.
     *
     * @param dir gets the certificates, and a data directory with each member's name
     * @param flags further flags for each member
     */
    public ControlPlaneMembers(Path dir, int count, String... flags) {
        this(
                dir,
                IntStream.rangeClosed(1, count)
                        .mapToObj(i -> ClusterNode.plinth("m" + i, dir))
                        .toList(),
                "localhost",
                flags);
    }

    /**
     * The same with these members.
     *
     * @param serverName is in their certificate, beside their addresses
     */
    public ControlPlaneMembers(
            Path dir, List<ClusterNode> nodes, String serverName, String... flags) {
        authority = new TestAuthority(dir, "etcd-ca");
        client = authority.issue("apiserver-etcd-client", "kube-apiserver-etcd-client");
        String[] hosts =
                Stream.concat(nodes.stream().map(ClusterNode::host), Stream.of(serverName))
                        .distinct()
                        .toArray(String[]::new);
        TestAuthority.Identity own = authority.issue("member", "member", hosts);
        for (ClusterNode node : nodes) {
            metricsEndpoints.put(node.withSecurePeers(), "127.0.0.1:" + LoopbackPorts.free());
        }
        for (ClusterNode node : nodes()) {
            List<String> all = kubeadmFlags(node, own);
            all.addAll(List.of(flags));
            node.start(ClusterNode.cluster(nodes()), "new", all);
        }
    }

    private List<String> kubeadmFlags(ClusterNode node, TestAuthority.Identity own) {
        List<String> flags =
                new ArrayList<>(
                        List.of(
                                "--listen-client-urls=" + url(node),
                                "--advertise-client-urls=" + url(node),
                                "--listen-metrics-urls=http://" + metricsEndpoints.get(node),
                                "--snapshot-count=10000",
                                "--feature-gates=InitialCorruptCheck=true",
                                "--watch-progress-notify-interval=5s"));
        for (String port : List.of("--", "--peer-")) {
            flags.add(port + "cert-file=" + own.certificate());
            flags.add(port + "key-file=" + own.key());
            flags.add(port + "trusted-ca-file=" + authority.certificate());
            flags.add(port + "client-cert-auth=true");
        }
        return flags;
    }

    /** Waits until all members serve. */
    public ControlPlaneMembers awaitReady() {
        nodes().forEach(node -> node.process().awaitReady());
        return this;
    }

    public List<ClusterNode> nodes() {
        return List.copyOf(metricsEndpoints.keySet());
    }

    public static String url(ClusterNode node) {
        return "https://" + node.endpoint();
    }

    public TestAuthority authority() {
        return authority;
    }

    /** A certificate that the members accept from a client. */
    public TestAuthority.Identity client() {
        return client;
    }

    /** How an API server reaches these members. */
    public ApiServer.Storage storage() {
        return new ApiServer.Storage(
                nodes().stream().map(ControlPlaneMembers::url).toList(),
                authority.certificate(),
                client.certificate(),
                client.key());
    }

    /** The running member that leads. */
    public ClusterNode leader() {
        return leaderBy("/metrics");
    }

    /** The running member that leads a keyspace. */
    public ClusterNode leaderOf(String keyspace) {
        return leaderBy("/keyspaces/" + keyspace + "/metrics");
    }

    private ClusterNode leaderBy(String path) {
        for (Map.Entry<ClusterNode, String> member : metricsEndpoints.entrySet()) {
            if (member.getKey().process().handle().isAlive()
                    && Http.get(member.getValue(), path).contains("\netcd_server_is_leader 1")) {
                return member.getKey();
            }
        }
        throw new AssertionError("no member leads");
    }

    @Override
    public void close() {
        nodes().forEach(ClusterNode::close);
    }
}
