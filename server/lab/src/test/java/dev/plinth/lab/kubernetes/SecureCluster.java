package dev.plinth.lab.kubernetes;

import dev.plinth.client.PlinthClient;
import dev.plinth.client.TlsConfig;
import dev.plinth.server.harness.ClusterNode;
import dev.plinth.server.testing.TestAuthority;
import java.nio.file.Path;
import java.util.List;

/** A cluster that requires client certificates, as clusters under an API server do. */
final class SecureCluster implements AutoCloseable {
    private final List<ClusterNode> members;
    private final TestAuthority authority;
    private final TlsConfig tls;

    /** Does not start the members yet; certificates go into {@code dir}. */
    SecureCluster(List<ClusterNode> members, Path dir) {
        this.members = members;
        this.authority = new TestAuthority(dir, "etcd-ca");
        TestAuthority.Identity user = authority.issue("client", "apiserver-etcd-client");
        this.tls =
                TlsConfig.trusting(authority.certificate())
                        .identifiedBy(user.certificate(), user.key());
    }

    /** Starts all members and waits until they serve. */
    void start() {
        String[] hosts = members.stream().map(ClusterNode::host).distinct().toArray(String[]::new);
        TestAuthority.Identity server = authority.issue("server", "etcd", hosts);
        String cluster = ClusterNode.cluster(members);
        for (ClusterNode member : members) {
            member.start(
                    cluster,
                    "new",
                    List.of(
                            "--listen-client-urls=" + url(member),
                            "--advertise-client-urls=" + url(member),
                            "--cert-file=" + server.certificate(),
                            "--key-file=" + server.key(),
                            "--trusted-ca-file=" + authority.certificate(),
                            "--client-cert-auth"));
        }
        members.forEach(member -> member.process().awaitReady());
    }

    private static String url(ClusterNode member) {
        return "https://" + member.endpoint();
    }

    /** A client of all members. */
    PlinthClient connect() {
        return PlinthClient.builder(members.stream().map(SecureCluster::url).toArray(String[]::new))
                .tls(tls)
                .build();
    }

    /** Whether the others can go on without one member. */
    boolean canLoseOne() {
        return members.size() > 2;
    }

    ClusterNode leader() {
        for (ClusterNode member : members) {
            try (PlinthClient alone = PlinthClient.builder(url(member)).tls(tls).build()) {
                if (alone.maintenance().status().isLeader()) {
                    return member;
                }
            }
        }
        throw new AssertionError("no member leads");
    }

    @Override
    public void close() {
        members.forEach(ClusterNode::close);
    }
}
