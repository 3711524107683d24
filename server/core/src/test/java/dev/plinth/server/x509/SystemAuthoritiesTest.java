package dev.plinth.server.x509;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.testing.TestAuthority;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SystemAuthoritiesTest {
    @TempDir Path dir;

    @Test
    void eachFileOfEachFolderCountsOnce() throws IOException {
        Path first = Files.createDirectory(dir.resolve("first"));
        Path second = Files.createDirectory(dir.resolve("second"));
        Path one = new TestAuthority(first, "one").certificate();
        Files.createSymbolicLink(first.resolve("link"), one);
        Files.createSymbolicLink(first.resolve("broken"), dir.resolve("missing"));
        Files.writeString(first.resolve("README"), "not a certificate");
        var _ = new TestAuthority(second, "two");

        assertThat(subjects(dir.resolve("missing"), first + "::" + dir + "/missing:" + second))
                .containsExactly("CN=one", "CN=two");
    }

    @Test
    void aDamagedCertificateDoesNotCostTheRestOfTheBundle() throws IOException {
        Path bundle =
                Files.writeString(
                        dir.resolve("bundle"),
                        "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"
                                + Files.readString(new TestAuthority(dir, "good").certificate()));

        assertThat(subjects(bundle, dir + "/missing")).containsExactly("CN=good");
    }

    private static List<String> subjects(Path bundle, String folders) {
        return SystemAuthorities.ofOperatingSystem(
                        Map.of("SSL_CERT_FILE", bundle.toString(), "SSL_CERT_DIR", folders))
                .stream()
                .map(each -> each.getSubjectX500Principal().getName())
                .toList();
    }
}
