package dev.plinth.tools.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.client.PlinthClient;
import dev.plinth.client.TlsConfig;
import dev.plinth.client.engine.TlsFiles;
import dev.plinth.server.harness.LoopbackPorts;
import java.io.IOException;
import java.net.URISyntaxException;
import java.net.URL;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Keys as openssl, kubeadm and cfssl write them. */
class TlsFlagsTest {
    private static TlsFiles of(String certificate, String key) {
        return TlsFlags.files(file(certificate + ".crt"), file(key + ".key"), "", true);
    }

    private static String file(String name) {
        URL found = TlsFlagsTest.class.getResource("/keys/" + name);
        try {
            return Path.of(Objects.requireNonNull(found, name).toURI()).toString();
        } catch (URISyntaxException e) {
            throw new IllegalStateException(e);
        }
    }

    /** PKCS #1, SEC 1 behind its parameters, and PKCS #8. */
    @ParameterizedTest
    @ValueSource(strings = {"rsa", "ec", "ed25519"})
    void eachCommonFormatIsRead(String kind) throws IOException, GeneralSecurityException {
        assertThat(of(kind, kind).grpcContext().isClient()).isTrue();
    }

    @ParameterizedTest
    @ValueSource(strings = {"rsa", "ec", "ed25519"})
    void theJavaClientReadsThemToo(String kind) {
        javaClient(kind, kind).close();
    }

    @Test
    void theJavaClientSaysWhatIsWrongWithAKey() {
        assertThatThrownBy(() -> javaClient("rsa", "encrypted").close())
                .hasMessageContaining("encrypted.key: the private key is encrypted");
        assertThatThrownBy(() -> javaClient("rsa", "ec").close())
                .hasMessageContaining("ec.key: not a valid RSA private key");
        assertThatThrownBy(() -> javaClient("pss", "pss").close())
                .hasMessageContaining("pss.key: keys of type RSASSA-PSS are not supported");
    }

    /** Nothing is connected before the first call. */
    private static PlinthClient javaClient(String certificate, String key) {
        TlsConfig tls =
                TlsConfig.trusting(Path.of(file("rsa.crt")))
                        .identifiedBy(
                                Path.of(file(certificate + ".crt")), Path.of(file(key + ".key")));
        return PlinthClient.builder(ownAddress()).tls(tls).build();
    }

    @Test
    void missingFileIsReported() {
        TlsFiles files = TlsFlags.files("", "", "none.pem", false);
        assertThatThrownBy(files::grpcContext)
                .isInstanceOfSatisfying(
                        IOException.class,
                        refusal ->
                                assertThat(TlsFlags.errorText(refusal))
                                        .isEqualTo("open none.pem: no such file or directory"));
        TlsConfig config = TlsConfig.trusting(Path.of("none.pem"));
        assertThatThrownBy(() -> PlinthClient.builder(ownAddress()).tls(config).build().close())
                .hasMessageContaining("none.pem does not exist");
    }

    private static String ownAddress() {
        return "https://127.0.0.1:" + LoopbackPorts.free();
    }

    @Test
    void anEncryptedKeyIsCalledThat() {
        assertThatThrownBy(() -> of("rsa", "encrypted").grpcContext())
                .hasMessageContaining("the private key is encrypted");
    }
}
