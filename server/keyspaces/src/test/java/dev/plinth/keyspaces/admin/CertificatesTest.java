package dev.plinth.keyspaces.admin;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.boot.WholeMember;
import dev.plinth.server.diagnostics.Diagnosis;
import dev.plinth.server.testing.TestAuthority;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class CertificatesTest {
    private static List<Diagnosis> findings(
            TestAuthority clients, TestAuthority peers, String allowed) {
        return new Certificates(
                        WholeMember.config(
                                List.of(
                                        "--listen-peer-urls=https://127.0.0.1:2380",
                                        "--peer-cert-file=unread",
                                        "--peer-key-file=unread",
                                        "--peer-cert-allowed-cn=" + allowed,
                                        "--trusted-ca-file=" + clients.certificate(),
                                        "--peer-trusted-ca-file=" + peers.certificate())))
                .peerPortFindings(List.of());
    }

    @Test
    void aSharedCaLetsTenantsIntoThePeerPort(@TempDir Path folder) {
        TestAuthority clients = new TestAuthority(folder, "clients");
        assertThat(findings(clients, clients, ""))
                .singleElement()
                .extracting(Diagnosis::level)
                .isEqualTo(Diagnosis.Severity.WARNING);
        assertThat(findings(clients, clients, "member")).isEmpty();
        assertThat(findings(clients, new TestAuthority(folder, "peers"), "")).isEmpty();
    }
}
