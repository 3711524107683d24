package dev.plinth.server.boot;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.config.ListenUrl;
import dev.plinth.server.testing.CapturedLog;
import java.util.List;
import org.junit.jupiter.api.Test;

class PeerPortTest {
    private static String warnings(String peerUrls, String listenUrls) {
        CapturedLog log = new CapturedLog();
        PeerPort.warnIfNoPortMatches(
                List.of(peerUrls.split(",")), ListenUrl.parseList(listenUrls), log.log());
        return log.text();
    }

    @Test
    void warnsOnlyIfTheMemberListensOnNoPortOfItsPeerUrls() {
        assertThat(warnings("https://m1:2380", "https://0.0.0.0:2389"))
                .contains("lacks the port", "https://m1:2380", "proxy");
        assertThat(warnings("http://m1:1,http://m1:2380", "http://0.0.0.0:2,http://0.0.0.0:2380"))
                .isEmpty();
        assertThat(warnings("unix://m1:2380", "unix://m1:2380")).isEmpty();
    }
}
