package dev.plinth.server.interop;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.config.FlagTable;
import dev.plinth.server.config.GoFlag;
import dev.plinth.server.gateway.HttpRoute;
import dev.plinth.server.peer.PeerRoute;
import dev.plinth.walio.peers.Launcher;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

/**
 * Checks that the tables in docs/compatibility-list.md match the lists that {@link SurfaceIT}
 * checks against a running member. {@code -Dtest.args=-Dplinth.docs.rewrite=true} regenerates them.
 */
class CompatibilityDocumentTest {
    private static final String BEGIN = "<!-- made by CompatibilityDocumentTest: begin -->\n";
    private static final String END = "<!-- made by CompatibilityDocumentTest: end -->\n";

    @Test
    void tablesMatchTheTestedLists() throws IOException {
        Path document = Launcher.ofProject().resolveSibling("docs/compatibility-list.md");
        String text = Files.readString(document);
        assertThat(text).contains(BEGIN).contains(END);
        String before = text.substring(0, text.indexOf(BEGIN) + BEGIN.length());
        String after = text.substring(text.indexOf(END));
        String expected = before + tables() + after;
        if (Boolean.getBoolean("plinth.docs.rewrite")) {
            Files.writeString(document, expected);
        } else {
            assertThat(text).isEqualTo(expected);
        }
    }

    @Test
    void everyDifferenceIsOnTheShortPage() throws IOException {
        List<String> different =
                tables().lines()
                        .filter(row -> row.contains("| different") || row.contains("| missing"))
                        .map(row -> "`" + row.split("`", -1)[1] + "`")
                        .toList();
        assertThat(Files.readString(Launcher.ofProject().resolveSibling("docs/compatibility.md")))
                .contains(different);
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

    private static String tables() {
        Map<String, String> gaps = new HashMap<>();
        rows("gaps.tsv", "\t").forEach(gap -> gaps.put(gap[0], gap[1]));
        StringBuilder text = new StringBuilder("\n");
        text.append("### Calls\n\n| call | JSON | |\n|---|---|---|\n");
        for (String[] call : rows("calls.tsv", "\t")) {
            row(
                    text,
                    code(call[0]),
                    call[1].equals("-") ? "none" : code(call[1].replace(" ", "`, `")),
                    verdict(gaps, call[0]));
        }
        Map<String, String> effects = new HashMap<>();
        rows("effects.tsv", "\t").forEach(row -> effects.put(row[0], row[1]));
        text.append("\n### Endpoints\n\n| port | path | |\n|---|---|---|\n");
        for (String[] endpoint : rows("endpoints.tsv", "\t")) {
            row(text, endpoint[0], code(endpoint[1].replace(" ", "`, `")), endpoint[3]);
        }
        text.append("\n### Flags of the server\n\n");
        text.append("| flag | default | effect | |\n|---|---|---|---|\n");
        for (GoFlag flag : FlagTable.standard().all()) {
            if (flag.group() != GoFlag.Group.HIDDEN) {
                row(
                        text,
                        code("--" + flag.name()),
                        code(flag.defaultText()),
                        Objects.requireNonNull(effects.get(flag.name()), flag.name()),
                        verdict(gaps, flag));
            }
        }
        text.append("\n### Metrics\n\n| metric | kind | |\n|---|---|---|\n");
        for (String[] metric : rows("metrics.tsv", "\t")) {
            row(text, code(metric[0]), metric[1], verdict(gaps, metric[0]));
        }
        return text.append('\n').toString();
    }

    private static String verdict(Map<String, String> gaps, GoFlag flag) {
        if (flag.group() == GoFlag.Group.PLINTH) {
            return "beyond";
        }
        if (flag.name().equals("v2-deprecation")) {
            return "different: etcd 3.7 ignores it";
        }
        return flag.standing() instanceof GoFlag.Standing.Inert(String instead)
                ? "different: accepted, but " + instead
                : verdict(gaps, "--" + flag.name());
    }

    private static String verdict(Map<String, String> gaps, String item) {
        String gap = gaps.get(item);
        return gap == null ? "same" : "missing: " + gap;
    }

    private static String code(String text) {
        return text.isEmpty() ? "" : "`" + text + "`";
    }

    private static void row(StringBuilder text, String... cells) {
        text.append("| ").append(String.join(" | ", cells)).append(" |\n");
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
