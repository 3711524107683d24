package dev.plinth.tools.tls;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.cli.Console;
import dev.plinth.server.testing.TestAuthority;
import dev.plinth.server.testing.TestAuthority.Identity;
import dev.plinth.tools.util.UtilTool;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.io.SystemClock;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.bouncycastle.asn1.x509.KeyPurposeId;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class CertsCommandTest {
    @TempDir Path dir;
    private TestAuthority authority;

    @BeforeEach
    void makeAuthority() {
        authority = new TestAuthority(dir, "one");
    }

    private String certs(int code, List<String> flags) {
        List<String> words = new ArrayList<>(List.of("certs"));
        words.addAll(flags);
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        Console console = Console.of(InputStream.nullInputStream(), out, out);
        int actual = UtilTool.run(new LinuxDisk(), new SystemClock(), dir, console, words);
        String text = out.toString(StandardCharsets.UTF_8);
        assertThat(actual).as(text).isEqualTo(code);
        return text;
    }

    private String ofPeer(int code, Identity own, String... more) {
        List<String> flags =
                new ArrayList<>(
                        List.of(
                                "--initial-advertise-peer-urls=https://etcd_1:2380",
                                "--peer-cert-file=" + own.certificate(),
                                "--peer-key-file=" + own.key(),
                                "--peer-trusted-ca-file=" + authority.certificate()));
        flags.addAll(List.of(more));
        return certs(code, flags);
    }

    @Test
    void goodFilesPassAndACaThatExpiresSoonIsAWarning() {
        Identity own = authority.issue("own", "a", leaf -> leaf.names("etcd_1").days(-1, 99));
        assertThat(ofPeer(0, own))
                .contains(
                        "ok       peer port: \"CN=a\"",
                        "ok       calls to peers",
                        "warning  peer port: \"CN=one\"");
    }

    @Test
    void clientCertAuthWithoutACaFileIsAWarning() {
        Identity own = authority.issue("own", "a", "etcd_1");
        List<String> flags =
                new ArrayList<>(
                        List.of("--cert-file=" + own.certificate(), "--key-file=" + own.key()));
        assertThat(certs(0, flags)).doesNotContain("client-cert-auth");
        flags.add("--client-cert-auth");
        assertThat(certs(0, flags))
                .contains("warning  client port: client-cert-auth is on without");
        flags.add("--trusted-ca-file=" + authority.certificate());
        assertThat(certs(0, flags)).doesNotContain("client-cert-auth");
    }

    @Test
    void eachFaultIsNamedWithItsFile() {
        Identity good = authority.issue("good", "a", "etcd_1");
        Identity other = authority.issue("other", "a", "etcd_2");
        assertThat(ofPeer(1, other))
                .contains("other.pem: x509: certificate is valid for etcd_2, not etcd_1");
        assertThat(ofPeer(1, good, "--peer-key-file=" + other.key()))
                .contains("other-key.pem is not the key of");
        assertThat(ofPeer(1, good, "--peer-cert-allowed-cn=b")).contains("none of the allowed [b]");
        assertThat(ofPeer(1, authority.issue("old", "a", leaf -> leaf.days(-9, -1))))
                .contains("old.pem: x509: certificate has expired");
        assertThat(
                        ofPeer(
                                1,
                                authority.issue(
                                        "half",
                                        "a",
                                        leaf ->
                                                leaf.names("etcd_1")
                                                        .purposes(KeyPurposeId.id_kp_serverAuth))))
                .containsPattern("error +calls to peers: .*half.pem.* lacks clientAuth")
                .doesNotContain("error    peer port");
        assertThat(ofPeer(1, new TestAuthority(dir, "two").issue("alien", "a", "etcd_1")))
                .contains("unknown authority \"CN=two\"");
        authority.revoke(dir.resolve("crl"), good.serial());
        assertThat(ofPeer(1, good, "--peer-crl-file=" + dir.resolve("crl"))).contains("revoked");
    }

    @Test
    void configFileIsRead() throws IOException {
        Identity own = authority.issue("own", "a", "etcd_1");
        Files.writeString(
                dir.resolve("etcd.yml"),
                """
                advertise-client-urls: https://10.0.0.1:2379
                client-transport-security:
                  cert-file: %s
                  key-file: %s
                """
                        .formatted(own.certificate(), own.key()));
        assertThat(certs(1, List.of("--config-file", "etcd.yml")))
                .contains("client port", "not 10.0.0.1");
    }

    @Test
    void nothingToCheckIsAnError() {
        assertThat(certs(1, List.of())).contains("name no certificate");
    }
}
