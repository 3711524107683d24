package dev.plinth.tools.diagnostics;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class DoctorTest {
    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            textBlock =
                    """
                    context deadline exceeded | Start it
                    TLS with m1:2379 failed: the connection was closed during the handshake | It runs
                    remote error: tls: unknown certificate authority | It runs
                    x509: certificate is valid for m2, not m1 | It runs
                    """)
    void memberThatHasFailedAHandshakeNeedsNoStart(String failure, String remedy) {
        EndpointFindings result =
                new EndpointFindings(
                        "m1:2379",
                        /* memberFindings= */ null,
                        failure,
                        /* isRefused= */ false,
                        List.of());
        assertThat(Doctor.remedy(result, /* keyspace= */ "")).startsWith(remedy);
    }
}
