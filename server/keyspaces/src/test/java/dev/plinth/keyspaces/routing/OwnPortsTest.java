package dev.plinth.keyspaces.routing;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.config.ListenUrl;
import dev.plinth.server.testing.CapturedLog;
import java.io.IOException;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class OwnPortsTest {
    private final Set<String> open = new TreeSet<>();
    private final CapturedLog log = new CapturedLog();
    private int takenPort;

    private OwnPorts ports(String clientUrls) {
        return new OwnPorts(
                ListenUrl.parseList(clientUrls),
                url -> {
                    if (url.port() == takenPort) {
                        throw new IOException("address already in use");
                    }
                    assertThat(open.add(url.text())).isTrue();
                    return () -> open.remove(url.text());
                },
                log.log());
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            textBlock =
                    """
                    http://127.0.0.1:1,https://10.0.0.1:1  | http://127.0.0.1:7,https://10.0.0.1:7
                    http://10.0.0.1:1,https://10.0.0.1:2   | https://10.0.0.1:7
                    http://127.0.0.1:1,https://0.0.0.0:2   | https://0.0.0.0:7
                    http://0.0.0.0:1,https://10.0.0.1:2    | https://10.0.0.1:7
                    https://10.0.0.1:1,https://[::]:2      | https://[::]:7
                    http://127.0.0.1:1,http://localhost:2  | http://127.0.0.1:7
                    unix://socket,http://[::1]:1           | http://[::1]:7
                    """)
    void listensOnTheHostsOfTheClientUrls(String clientUrls, String expected) {
        assertThat(ports(clientUrls).openExactly(Set.of(7))).isTrue();
        assertThat(String.join(",", open)).isEqualTo(expected);
    }

    @Test
    void takenPortIsReportedOnceAndTriedAgain() {
        OwnPorts ports = ports("http://127.0.0.1:1");
        takenPort = 7;
        assertThat(ports.openExactly(Set.of(7, 8))).isFalse();
        assertThat(ports.openExactly(Set.of(7, 8))).isFalse();
        assertThat(ports.whyNotOpen(7)).isEqualTo("address already in use");
        assertThat(log.text()).containsOnlyOnce("cannot open the port");
        assertThat(open).containsExactly("http://127.0.0.1:8");

        takenPort = 0;
        assertThat(ports.openExactly(Set.of(7))).isTrue();
        assertThat(ports.whyNotOpen(7)).isNull();
        assertThat(open).containsExactly("http://127.0.0.1:7");
    }
}
