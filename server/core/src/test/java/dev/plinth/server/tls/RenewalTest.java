package dev.plinth.server.tls;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.server.handshake.ReloadingTlsContext;
import dev.plinth.server.handshake.TlsProfile;
import dev.plinth.server.testing.CapturedLog;
import dev.plinth.server.testing.TestAuthority;
import dev.plinth.server.testing.TestCertificate;
import dev.plinth.server.x509.Purpose;
import java.io.IOException;
import java.math.BigInteger;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import org.bouncycastle.asn1.x509.KeyPurposeId;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** When the changed files of a peer listener replace the previous ones. */
class RenewalTest {
    @TempDir Path dir;
    private final CapturedLog log = new CapturedLog();
    private Instant now = Instant.now();
    private TestAuthority authority;
    private TestAuthority.Identity first;
    private ReloadingTlsContext side;

    @BeforeEach
    void start() throws TlsException {
        authority = new TestAuthority(dir, "one");
        first = authority.issue("own", "first");
        side = open();
    }

    private ReloadingTlsContext open() throws TlsException {
        var trust = new TlsProfile.Trust(authority.certificate(), List.of(), List.of(), true);
        var offer =
                new TlsProfile.Offer(
                        List.of("TLSv1.2"),
                        List.of("TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"),
                        List.of());
        return LoggingReloadListener.open(
                new TlsProfile(Purpose.SERVER, first.certificate(), first.key(), trust, offer),
                () -> now,
                log.log());
    }

    private BigInteger serial() {
        return Objects.requireNonNull(side.identity()).certificate().getSerialNumber();
    }

    private static void append(Path from, Path to) throws IOException {
        Files.write(to, Files.readAllBytes(from), StandardOpenOption.APPEND);
    }

    @Test
    void certificateWithUnrelatedCasIsTaken() throws IOException {
        TestAuthority.Identity next = authority.issue("own", "next");
        append(new TestAuthority(dir, "two").certificate(), next.certificate());
        append(authority.certificate(), next.certificate());
        assertThat(serial()).isEqualTo(next.serial());
        assertThat(log.text()).contains("has been renewed");
    }

    @Test
    void certificateWithWhichNoHandshakeWorksIsNotTaken() {
        authority.issue("own", "next", leaf -> leaf.keys(TestCertificate.newKeys("RSA", 1024)));
        assertThat(serial()).isEqualTo(first.serial());
        assertThat(log.text())
                .contains("a handshake with", "CN=next", "own.pem")
                .doesNotContain("renewed");
    }

    @Test
    void certificateWithTheWrongPurposeIsNotTakenAndLoggedOnce() {
        authority.issue("own", "next", leaf -> leaf.purposes(KeyPurposeId.id_kp_clientAuth));
        assertThat(serial()).isEqualTo(first.serial());
        now = now.plusSeconds(60);
        assertThat(serial()).isEqualTo(first.serial());
        assertThat(log.text()).containsOnlyOnce("lacks serverAuth");
    }

    @Test
    void certificateIsTakenOnceItIsValid() {
        TestAuthority.Identity next = authority.issue("own", "next", leaf -> leaf.days(1, 9));
        assertThat(serial()).isEqualTo(first.serial());
        now = now.plus(Duration.ofDays(2));
        assertThat(serial()).isEqualTo(next.serial());
    }

    @Test
    void certificateOfANewCaIsTakenOnceThatIsTrusted() throws IOException {
        TestAuthority two = new TestAuthority(dir, "two");
        two.issue("unused", "skips a serial number");
        TestAuthority.Identity next = two.issue("own", "next");
        assertThat(serial()).isEqualTo(first.serial());
        append(two.certificate(), authority.certificate());
        now = now.plusSeconds(60);
        assertThat(serial()).isEqualTo(next.serial());
        assertThat(log.text()).contains("unknown authority", "CAs have been reloaded");
    }

    @Test
    void emptyOrMissingCaFileKeepsThePreviousCasButPreventsAStart() throws IOException {
        Files.writeString(authority.certificate(), "");
        assertThat(side.authorities().certificates()).hasSize(1);
        Files.delete(authority.certificate());
        assertThat(side.authorities().certificates()).hasSize(1);
        assertThat(log.text()).contains("no certificate in it", "no such file");
        assertThatThrownBy(this::open)
                .hasMessage("open " + authority.certificate() + ": no such file or directory");
    }
}
