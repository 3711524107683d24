package dev.plinth.server.interop;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.clients.status.HttpRoute;
import dev.plinth.server.config.FlagTable;
import dev.plinth.server.config.GoFlag;
import dev.plinth.server.replication.peer.endpoints.PeerRoute;
import dev.plinth.walio.peers.Launcher;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

/**
 * Checks that the lists that {@link SurfaceIT} tries on a running member are complete, and that
 * docs/compatibility.md names every difference in them.
 */
class CompatibilityDocumentTest {
    @Test
    void everyDifferenceIsOnThePage() throws IOException {
        List<String> different =
                new ArrayList<>(
                        List.of(
                                "--v2-deprecation",
                                "--snapshot-count",
                                "--backend-batch-interval",
                                "--backend-batch-limit",
                                "go_*"));
        rows("gaps.tsv", "\t").forEach(gap -> different.add(gap[0]));
        for (String[] endpoint : rows("endpoints.tsv", "\t")) {
            if (endpoint[3].matches("(different|missing).*")) {
                different.add(endpoint[1].split(" ", -1)[0]);
            }
        }
        for (GoFlag flag : FlagTable.standard().all()) {
            if (flag.group() != GoFlag.Group.HIDDEN
                    && flag.status() instanceof GoFlag.Status.Inert) {
                different.add("--" + flag.name());
            }
        }
        assertThat(Files.readString(Launcher.ofProject().resolveSibling("docs/compatibility.md")))
                .contains(different.stream().map(name -> "`" + name + "`").toList());
    }

    /** {@link EndpointsIT} compares the descriptions with the real etcd. */
    @Test
    void everyEndpointIsListed() {
        Set<String> served = new TreeSet<>();
        for (HttpRoute route : HttpRoute.values()) {
            route.route().paths().forEach(path -> served.add("client " + path));
        }
        for (PeerRoute route : PeerRoute.values()) {
            route.route().paths().forEach(path -> served.add("peer " + path));
        }
        Set<String> listed = new TreeSet<>();
        for (String[] endpoint : rows("endpoints.tsv", "\t")) {
            if (!endpoint[3].startsWith("missing")) {
                for (String path : endpoint[1].split(" ", -1)) {
                    listed.add(endpoint[0] + " " + path);
                }
            }
        }
        assertThat(listed).isEqualTo(served);
    }

    static List<String[]> rows(String resource, String separator) {
        try (InputStream in =
                CompatibilityDocumentTest.class.getResourceAsStream("/surface/" + resource)) {
            return new String(Objects.requireNonNull(in).readAllBytes(), UTF_8)
                    .lines()
                    .map(line -> line.split(separator, -1))
                    .toList();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
