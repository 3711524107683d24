package dev.plinth.server.tls;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class HostsFileTest {
    @TempDir Path dir;

    @Test
    void collectsTheNamesOfAllLinesWithTheAddress() throws IOException {
        Path file =
                Files.writeString(
                        dir.resolve("hosts"),
                        """
                        # 10.0.0.1 comment

                        10.0.0.1\ta.test  b.test # c.test
                        10.0.0.2 other.test
                        host.test 10.0.0.1
                          10.0.0.1 d.test
                        2001:db8:0::1 six.test
                        """);
        assertThat(HostsFile.names(file, InetAddress.ofLiteral("10.0.0.1")))
                .containsExactly("a.test", "b.test", "d.test");
        assertThat(HostsFile.names(file, InetAddress.ofLiteral("2001:db8::1")))
                .containsExactly("six.test");
        assertThat(HostsFile.names(file, InetAddress.ofLiteral("10.0.0.3"))).isEmpty();
        assertThat(HostsFile.names(dir.resolve("none"), InetAddress.ofLiteral("10.0.0.1")))
                .isEmpty();
    }
}
