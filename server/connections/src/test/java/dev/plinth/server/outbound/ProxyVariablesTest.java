package dev.plinth.server.outbound;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.server.outbound.ProxyVariables.Proxy;
import java.io.IOException;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The rules alone. They compare texts, and make neither a connection nor a look-up. */
class ProxyVariablesTest {
    private static @Nullable Proxy proxy(boolean isSecure, Map<String, String> environment)
            throws IOException {
        return new ProxyVariables(environment).proxyFor(isSecure, "store.test", 443);
    }

    @Test
    void eachSchemeHasItsOwnVariableAndUpperCaseComesFirst() throws IOException {
        assertThat(proxy(true, Map.of("HTTP_PROXY", "127.0.0.1:1"))).isNull();
        assertThat(proxy(false, Map.of("HTTPS_PROXY", "127.0.0.1:1"))).isNull();
        assertThat(proxy(true, Map.of("HTTPS_PROXY", "127.0.0.1:1", "https_proxy", "127.0.0.1:2")))
                .hasToString("http://127.0.0.1:1 (HTTPS_PROXY)");
        assertThat(proxy(false, Map.of("HTTP_PROXY", "", "http_proxy", "SOCKS5://[::1]/")))
                .hasToString("socks5://[::1]:1080 (http_proxy)");
        assertThat(proxy(true, Map.of("HTTPS_PROXY", "127.0.0.1:1", "no_proxy", "test"))).isNull();
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            textBlock =
                    """
                    ''                     | store.test      | false
                    ''                     | localhost       | true
                    ''                     | 127.0.0.9       | true
                    ''                     | [::1]           | true
                    *                      | store.test      | true
                    ' a.test ,,STORE.test' | store.test      | true
                    store.test             | a.Store.test    | true
                    store.test             | mystore.test    | false
                    .store.test            | a.store.test    | true
                    .store.test            | store.test      | false
                    *.store.test           | a.store.test    | true
                    *.store.test           | store.test      | false
                    store.test:443         | store.test      | true
                    store.test:80          | store.test      | false
                    :443                   | store.test      | false
                    192.0.2.7              | 192.0.2.7       | true
                    192.0.2.7:80           | 192.0.2.7       | false
                    .2.7                   | 192.0.2.7       | false
                    192.0.2.0/25           | 192.0.2.127     | true
                    192.0.2.0/25           | 192.0.2.128     | false
                    192.0.2.7/33           | 192.0.2.7       | false
                    192.0.2.0/24           | store.test      | false
                    ::/0                   | 192.0.2.7       | false
                    2001:db8::/32          | [2001:db8::5]   | true
                    2001:db8:0::5          | [2001:db8::5]   | true
                    [2001:db8::5]:443      | [2001:db8::5]   | true
                    """)
    void exemptions(String noProxy, String host, boolean isDirect) throws IOException {
        ProxyVariables variables =
                new ProxyVariables(Map.of("HTTPS_PROXY", "127.0.0.1:1", "NO_PROXY", noProxy));
        assertThat(variables.proxyFor(true, host, 443) == null).isEqualTo(isDirect);
    }

    @Test
    void passwordIsDecodedAndNeverShown() throws IOException {
        Proxy proxy =
                Objects.requireNonNull(
                        proxy(true, Map.of("HTTPS_PROXY", "http://me:a%40b+c/%@d@127.0.0.1:1")));
        assertThat(proxy.user()).isEqualTo("me");
        assertThat(proxy.password()).isEqualTo("a@b+c/%@d");
        assertThat(proxy).hasToString("http://127.0.0.1:1 (HTTPS_PROXY)");
        assertThatThrownBy(() -> proxy(true, Map.of("HTTPS_PROXY", "ftp://me:sesame@127.0.0.1")))
                .hasMessageStartingWith("HTTPS_PROXY must look like")
                .hasMessageNotContaining("sesame");
    }
}
