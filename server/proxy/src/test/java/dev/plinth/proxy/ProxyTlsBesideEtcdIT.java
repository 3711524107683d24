package dev.plinth.proxy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.client.Bytes;
import dev.plinth.client.PlinthClient;
import dev.plinth.client.TlsConfig;
import dev.plinth.client.engine.TlsFiles;
import dev.plinth.server.testing.TestAuthority;
import dev.plinth.server.testing.TestAuthority.Identity;
import dev.plinth.tools.replay.TestServer;
import io.netty.handler.ssl.JdkSslContext;
import java.net.SocketException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Encrypted connections on both sides of the proxy, beside the one of etcd. */
@Timeout(value = 5, unit = TimeUnit.MINUTES)
class ProxyTlsBesideEtcdIT {
    /** What a client of HTTP/2 says first: its greeting and settings without content. */
    private static final byte[] GREETING =
            "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0"
                    .getBytes(StandardCharsets.ISO_8859_1);

    @TempDir private Path folder = Path.of("");

    private final String member = EtcdProcesses.address();
    private final String theirs = EtcdProcesses.address();
    private final String ours = EtcdProcesses.address();

    private List<String> words(String address, Path authority, Identity shownToMember) {
        return List.of(
                "grpc-proxy",
                "start",
                "--endpoints=https://" + member,
                "--listen-addr=" + address,
                "--advertise-client-url=" + address,
                "--cacert=" + authority,
                "--cert=" + shownToMember.certificate(),
                "--key=" + shownToMember.key());
    }

    @Test
    void bothAskClientsForCertificatesAndShowTheirOwnToTheMember() throws Exception {
        TestAuthority authority = new TestAuthority(folder, "ca");
        Path trusted = authority.certificate();
        Identity server = authority.issue("server", "server", "127.0.0.1");
        Identity user = authority.issue("user", "user");
        Identity lost = authority.issue("lost", "lost");
        Path revoked = folder.resolve("revoked.pem");
        authority.revoke(revoked, lost.serial());
        List<String> listening =
                List.of(
                        "--cert-file=" + server.certificate(),
                        "--key-file=" + server.key(),
                        "--trusted-ca-file=" + trusted,
                        "--client-crl-file=" + revoked,
                        "--tls-min-version=TLS1.3");
        Identity nobody = authority.issue("nobody", "", "127.0.0.1");
        List<String> theirWords = new ArrayList<>(words(theirs, trusted, nobody));
        theirWords.addAll(listening);
        List<String> ourWords = new ArrayList<>(words(ours, trusted, nobody));
        ourWords.addAll(listening);
        TlsConfig tls = TlsConfig.trusting(trusted).identifiedBy(user.certificate(), user.key());
        try (TestServer etcd =
                EtcdProcesses.member(
                        folder,
                        "https://" + member,
                        "--cert-file=" + server.certificate(),
                        "--key-file=" + server.key(),
                        "--trusted-ca-file=" + trusted,
                        "--client-cert-auth")) {
            etcd.awaitReady();
            try (TestServer proxy = EtcdProcesses.start(theirWords, folder);
                    ProxyRun.Running own = new ProxyRun().start(ourWords);
                    PlinthClient direct = client(member, tls)) {
                proxy.awaitOutput(Pattern.compile("started gRPC proxy"));
                own.awaitReady();
                for (String address : List.of(theirs, ours)) {
                    try (PlinthClient client = client(address, tls)) {
                        client.kv().put(Bytes.of("by"), Bytes.of(address));
                    }
                    assertThat(direct.kv().get(Bytes.of("by")).orElseThrow().value())
                            .isEqualTo(Bytes.of(address));
                    assertThat(isServed(address, trusted, user, "TLSv1.3")).isTrue();
                    assertThat(isServed(address, trusted, user, "TLSv1.2")).isFalse();
                    assertThat(isServed(address, trusted, lost, "TLSv1.3")).isFalse();
                    assertThat(isServed(address, trusted, null, "TLSv1.3")).isFalse();
                }
            }
        }
    }

    /** All clients of the proxy would be the user of that name. */
    @Test
    void bothRefuseToShowTheMemberACertificateWithAName() throws Exception {
        TestAuthority authority = new TestAuthority(folder, "ca");
        Identity root = authority.issue("root", "root");
        String refusal = "cert has non empty Common Name (root): " + root.certificate();
        try (TestServer proxy =
                EtcdProcesses.start(words(theirs, authority.certificate(), root), folder)) {
            proxy.awaitOutput(Pattern.compile(Pattern.quote(refusal)));
        }
        ProxyRun run = new ProxyRun();
        int code = run.run(words(ours, authority.certificate(), root).toArray(String[]::new));
        assertThat(code).isEqualTo(1);
        assertThat(run.err()).contains(refusal);
    }

    private static PlinthClient client(String address, TlsConfig tls) {
        return PlinthClient.builder("https://" + address).tls(tls).checksHealth(false).build();
    }

    /** Whether a client with this certificate and version of TLS gets any response. */
    private static boolean isServed(
            String address, Path trusted, @Nullable Identity identity, String version)
            throws Exception {
        TlsFiles files =
                new TlsFiles(
                        trusted,
                        identity == null ? null : identity.certificate(),
                        identity == null ? null : identity.key(),
                        null,
                        /* skipsVerification= */ true);

        String[] place = address.split(":", 2);
        try (SSLSocket socket =
                (SSLSocket)
                        ((JdkSslContext) files.httpContext().jdkContext())
                                .context()
                                .getSocketFactory()
                                .createSocket(place[0], Integer.parseInt(place[1]))) {
            SSLParameters parameters = socket.getSSLParameters();
            parameters.setProtocols(new String[] {version});
            parameters.setApplicationProtocols(new String[] {"h2"});
            socket.setSSLParameters(parameters);
            socket.getOutputStream().write(GREETING);
            return socket.getInputStream().read() >= 0;
        } catch (SSLException | SocketException _) {
            return false;
        }
    }
}
