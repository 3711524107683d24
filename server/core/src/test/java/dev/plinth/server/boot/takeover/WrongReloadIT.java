package dev.plinth.server.boot.takeover;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.api.etcdserverpb.LeaseGrantRequest;
import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.api.etcdserverpb.LeaseKeepAliveRequest;
import dev.plinth.api.etcdserverpb.LeaseTimeToLiveRequest;
import dev.plinth.server.harness.ClusterNode;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.harness.ServerProcess;
import dev.plinth.server.harness.SteadyWriter;
import dev.plinth.server.testing.TestAuthority;
import dev.plinth.walio.peers.Sizes;
import io.grpc.StatusException;
import io.grpc.TlsChannelCredentials;
import java.io.IOException;
import java.math.BigInteger;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Makes each flag and each file of a member wrong, and reloads it under load. Either the reload
 * fails and the old process serves, or it succeeds and the new one does. {@code -Dplinth.seed}
 * chooses the slice, and {@code -Dplinth.only=PATTERN} chooses mistakes by name.
 */
class WrongReloadIT {
    private static final Duration LIMIT = Duration.ofMinutes(1);

    /**
     * A wrong CA can cost the client three attempts to connect, which gRPC spreads over 5 s. A
     * slice may also share its cores with many other tests, which slows each start.
     */
    private static final long LEASE_SECONDS = Sizes.of(15, 10);

    private static final int SLICE = 3;
    private static final String COMPLETE = "take-over: complete";

    /** One mistake. It changes the files, and returns the flags for the reload. */
    private interface Mistake {
        String[] make() throws IOException;
    }

    @TempDir Path dir;

    private final List<ClusterNode> members = new ArrayList<>();
    private final Map<Path, byte[]> goodFiles = new LinkedHashMap<>();
    private final ScheduledExecutorService renewals = Executors.newSingleThreadScheduledExecutor();
    private long lease;
    private volatile long renewedNanos;

    private BigInteger clientSerial = BigInteger.ZERO;

    @AfterEach
    void stop() {
        renewals.shutdownNow();
        members.forEach(ClusterNode::close);
    }

    @Test
    void reloadWorksOrChangesNothing() throws IOException {
        ClusterNode node = startCluster("--warm-up=false");
        Map<String, Mistake> mistakes = mistakes(node);
        List<String> names = new ArrayList<>(mistakes.keySet());
        names.removeIf(
                name -> !name.matches(".*(" + System.getProperty("plinth.only", "") + ").*"));
        Collections.shuffle(names, new Random(Long.getLong("plinth.seed", 1)));
        try (SteadyWriter writer = new SteadyWriter(List.of(node))) {
            for (String name : names.subList(0, Math.min(Sizes.of(SLICE, 1_000), names.size()))) {
                boolean isComplete =
                        reload(node, Objects.requireNonNull(mistakes.get(name)).make());
                System.out.println(name + (isComplete ? ": complete" : ": refused"));
                assertServes(node, writer, name);
                for (Map.Entry<Path, byte[]> file : goodFiles.entrySet()) {
                    Files.write(file.getKey(), file.getValue());
                }
            }
            assertThat(reload(node)).as("a reload without a mistake").isTrue();
            assertServes(node, writer, "the last reload");
            assertThat(writer.missingAt(node)).isEmpty();
            assertThat(writer.staleReads()).isEmpty();
        }
        ClusterNode.assertSameHash(members);
    }

    @Test
    void oldProcessGoesOnWithTheFilesThatItHadLoaded() throws IOException {
        ClusterNode node = startCluster("--warm-up=false");
        try (SteadyWriter writer = new SteadyWriter(List.of(node))) {
            try (ServerProcess next = node.startBeside("-Dplinth.take-over.hold=released")) {
                next.awaitStartLine("take-over: released");
                for (Path file : goodFiles.keySet()) {
                    // As in etcd, each connection needs the present revocation list.
                    if (!file.toString().endsWith(".crl")) {
                        Files.writeString(file, "broken");
                    }
                }
                Files.move(dir.resolve("audit"), dir.resolve("moved"));
                next.kill();
            }
            node.process().awaitLine(ServerProcess.READY, /* before= */ 1);
            assertServes(node, writer, "the return of the old process");
        }
    }

    /** The new process warms up beside the old one, which takes up to three minutes. */
    @Test
    void takeOverWithDefaultFlagsFailsNoCall() throws IOException {
        // The build passes options that shorten the warm-up or turn it off.
        ClusterNode node = startCluster(List.of("env", "-u", "PLINTH_JAVA_OPTS"));
        try (SteadyWriter writer = new SteadyWriter(List.of(node));
                ServerProcess old = node.process()) {
            ServerProcess next = node.startBeside("");
            node.follow(next);
            assertThat(next.logsBeforeExit(COMPLETE, Duration.ofMinutes(5))).isTrue();
            assertThat(next.log()).anyMatch(line -> line.contains("take-over: warming up"));
            assertThat(old.awaitExit()).isZero();
            assertServes(node, writer, "the take-over");
            writer.stop();
            assertThat(writer.failures()).isEmpty();
        }
    }

    private Map<String, Mistake> mistakes(ClusterNode node) throws IOException {
        Map<String, Mistake> mistakes = new LinkedHashMap<>();
        for (String argument : WrongSettings.all(dir.resolve("absent"))) {
            mistakes.put(argument.replace(dir + "/", ""), () -> new String[] {argument});
        }
        goodFiles.forEach((file, content) -> {
            String name = dir.relativize(file).toString();
            mistakes.put(name + " is missing", () -> replace(file, null));
            mistakes.put(name + " is empty", () -> replace(file, new byte[0]));
            byte[] half = Arrays.copyOf(content, content.length / 2);
            mistakes.put(name + " is cut short", () -> replace(file, half));
        });
        TestAuthority other = new TestAuthority(dir, "other");
        mistakes.put(
                "the CA of peers is another one",
                () -> new String[] {"--peer-trusted-ca-file=" + other.certificate()});
        mistakes.put(
                "the CA of clients is another one",
                () -> new String[] {"--trusted-ca-file=" + other.certificate()});
        flagsWithWrongNewFiles(node)
                .forEach((name, flag) -> mistakes.put(name, () -> new String[] {flag}));
        Path revoked = dir.resolve("client-revoked.crl");
        other.revoke(revoked, clientSerial);
        mistakes.put(
                "the only client is revoked", () -> new String[] {"--client-crl-file=" + revoked});
        return mistakes;
    }

    /**
     * The files that the running member lacks, because they would change what its clients must do.
     */
    private Map<String, String> flagsWithWrongNewFiles(ClusterNode node) throws IOException {
        Path empty = Files.writeString(dir.resolve("empty"), "");
        Path broken = Files.writeString(dir.resolve("broken"), "{[");
        Path cutShort =
                Files.writeString(
                        dir.resolve("cut-short.yaml"),
                        """
                        name: m1
                        data-dir: %s
                        listen-client-urls: http://%s
                        advertise-client-urls: http://%2$s
                        listen-peer-urls: %s
                        """
                                .formatted(dir.resolve("m1"), node.endpoint(), node.peerUrl()));
        Path credentials =
                Files.writeString(
                        dir.resolve("credentials"),
                        "[default]\naws_access_key_id = a\naws_secret_access_key = b\n");
        String s3 =
                "--backup-url=s3://bucket/main?endpoint=https://127.0.0.1:%d&credentials-file="
                        .formatted(LoopbackPorts.free());
        return new TreeMap<>(
                Map.of(
                        "the configuration file is broken", "--config-file=" + broken,
                        "the configuration file is cut short", "--config-file=" + cutShort,
                        "the root password is empty", "--root-password-file=" + empty,
                        "the public key of tokens is broken",
                                "--auth-token=jwt,sign-method=RS256,pub-key=" + broken,
                        "the credentials of S3 are broken", s3 + broken,
                        "the CA of S3 is broken", s3 + credentials + "&ca-file=" + broken));
    }

    private static String[] replace(Path file, byte @Nullable [] content) throws IOException {
        if (content == null) {
            Files.delete(file);
        } else {
            Files.write(file, content);
        }
        return new String[0];
    }

    private ClusterNode startCluster(String... more) throws IOException {
        return startCluster(List.of(), more);
    }

    /** Starts three members, and returns the first. Peers and the test's clients use TLS. */
    private ClusterNode startCluster(List<String> runner, String... more) throws IOException {
        TestAuthority authority = new TestAuthority(dir, "ca");
        for (String name : List.of("m1", "m2", "m3")) {
            members.add(ClusterNode.plinthBy(runner, name, dir).withSecurePeers());
        }
        ClusterNode node = members.getFirst();
        for (ClusterNode member : members) {
            TestAuthority.Identity own = authority.issue(member.name(), "member", "127.0.0.1");
            List<String> flags = new ArrayList<>(List.of(more));
            flags.add("--peer-cert-file=" + own.certificate());
            flags.add("--peer-key-file=" + own.key());
            flags.add("--peer-trusted-ca-file=" + authority.certificate());
            flags.add("--peer-client-cert-auth");
            if (member.equals(node)) {
                flags.addAll(flagsWithOwnFiles(node, authority, own));
            }
            member.start(ClusterNode.cluster(members), "new", flags);
        }
        members.forEach(member -> member.process().awaitReady());
        lease =
                LeaseGrpc.newBlockingStub(node.channel())
                        .withWaitForReady()
                        .leaseGrant(LeaseGrantRequest.newBuilder().setTTL(LEASE_SECONDS).build())
                        .getID();
        renewedNanos = System.nanoTime();
        var _ = renewals.scheduleWithFixedDelay(() -> renew(node), 0, 500, TimeUnit.MILLISECONDS);
        return node;
    }

    private List<String> flagsWithOwnFiles(
            ClusterNode node, TestAuthority authority, TestAuthority.Identity peer)
            throws IOException {
        TestAuthority.Identity server = authority.issue("server", "server", "127.0.0.1");
        TestAuthority.Identity dialing = authority.issue("dialing", "member", "127.0.0.1");
        Path revoked = dir.resolve("own.crl");
        authority.revoke(revoked);
        Path revokedPeers = Files.copy(revoked, dir.resolve("peer.crl"));
        Path ca = Files.copy(authority.certificate(), dir.resolve("own-ca.crt"));
        Path backupKey = Files.writeString(dir.resolve("backup.key"), "ab".repeat(32));
        Path tokenKey = Files.writeString(dir.resolve("token.key"), "cd".repeat(32));
        Path peerCa = Files.copy(ca, dir.resolve("peer-ca.crt"));
        List<Path> files =
                new ArrayList<>(List.of(revoked, revokedPeers, ca, peerCa, backupKey, tokenKey));
        for (TestAuthority.Identity identity : List.of(peer, dialing, server)) {
            files.addAll(List.of(identity.certificate(), identity.key()));
        }
        for (Path file : files) {
            goodFiles.put(file, Files.readAllBytes(file));
        }
        int securePort = LoopbackPorts.free();
        TestAuthority.Identity client = authority.issue("client", "client");
        clientSerial = client.serial();
        node.callWithTls(
                securePort,
                TlsChannelCredentials.newBuilder()
                        .trustManager(ca.toFile())
                        .keyManager(client.certificate().toFile(), client.key().toFile())
                        .build());
        return List.of(
                "--listen-client-urls=http://%s,https://127.0.0.1:%d"
                        .formatted(node.endpoint(), securePort),
                "--cert-file=" + server.certificate(),
                "--key-file=" + server.key(),
                "--trusted-ca-file=" + ca,
                "--client-crl-file=" + revoked,
                "--peer-trusted-ca-file=" + peerCa,
                "--peer-crl-file=" + revokedPeers,
                "--peer-client-cert-file=" + dialing.certificate(),
                "--peer-client-key-file=" + dialing.key(),
                "--auth-token=jwt,sign-method=HS256,priv-key=" + tokenKey,
                "--audit-log=" + Files.createDirectory(dir.resolve("audit")).resolve("log"),
                "--backup-url=file://" + dir.resolve("backup"),
                "--backup-key-file=" + backupKey);
    }

    private void renew(ClusterNode node) {
        var stream =
                LeaseGrpc.newBlockingV2Stub(node.channel()).withWaitForReady().leaseKeepAlive();
        try {
            var request = LeaseKeepAliveRequest.newBuilder().setID(lease).build();
            var response = stream.write(request) ? stream.read() : null;
            if (response != null && response.getTTL() > 0) {
                renewedNanos = System.nanoTime();
            }
        } catch (StatusException _) {
            // The take-over has ended the stream. The next renewal opens a new one.
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        } finally {
            stream.cancel("renewed", null);
        }
    }

    /** Returns whether the new process has the member now. */
    private static boolean reload(ClusterNode node, String... flags) {
        ServerProcess next = node.startBeside("", flags);
        if (!next.logsBeforeExit(COMPLETE, LIMIT.multipliedBy(5))) {
            assertThat(next.awaitExit()).as("%s", next.log()).isNotZero();
            return false;
        }
        try (ServerProcess old = node.process()) {
            node.follow(next);
            assertThat(old.awaitExit()).isZero();
        }
        return true;
    }

    private void assertServes(ClusterNode node, SteadyWriter writer, String after) {
        var _ = node.revision();
        writer.awaitMore(5, LIMIT, "after " + after);
        var request = LeaseTimeToLiveRequest.newBuilder().setID(lease).build();
        assertThat(LeaseGrpc.newBlockingStub(node.channel()).leaseTimeToLive(request).getTTL())
                .as(
                        "the lease of %d s after %s, last renewed %d ms ago",
                        LEASE_SECONDS,
                        after,
                        TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - renewedNanos))
                .isNotNegative();
    }
}
