package dev.plinth.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.testing.LimitTable;
import dev.plinth.server.testing.LimitTable.Limit;
import dev.plinth.walio.peers.Launcher;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Checks that the table of limits matches the code, that the documentation matches the table, and
 * that the tests named in the table exist. {@code -Dlimits.rewrite=true} regenerates {@code
 * docs/limits.md}.
 */
class LimitsTest {
    private static final Path TOP = Launcher.ofProject().resolveSibling("");
    private static final Path DOCUMENT = TOP.resolve("docs/limits.md");
    private static final String HEAD =
            "| limit | default | set by | beyond the limit |\n|---|---|---|---|\n";
    private static final Pattern TABLE = Pattern.compile(Pattern.quote(HEAD) + "(?:\\|.*\n)*");

    /** The limits that ordinary use can hit. They lead the page, in this order. */
    private static final List<String> MAIN =
            List.of(
                    "ConfigRules.DEFAULT_QUOTA_BYTES",
                    "--max-request-bytes",
                    "--max-txn-ops",
                    "ConsensusMember.APPLY_GAP_MAX",
                    "MemoryPlan.HEAP_BYTES_PER_STREAM",
                    "ClientPort.RESERVED_FILES",
                    "--grpc-keepalive-min-time",
                    "HeldRevisions.WAIT_NANOS_MAX",
                    "--auth-token-ttl",
                    "Passwords.PASSWORD_BYTES_MAX",
                    "--max-learners",
                    "--snapshot-catchup-entries");

    @Test
    void tableMatchesTheCode() {
        List<String> wrong = new ArrayList<>();
        for (Limit limit : LimitTable.all()) {
            if (!limit.found().equals(limit.value())) {
                wrong.add(limit + ": " + limit.found());
            }
        }
        assertThat(wrong).isEmpty();
    }

    @Test
    void documentMatchesTheTable() throws IOException {
        List<Limit> main =
                LimitTable.all().stream()
                        .filter(limit -> MAIN.contains(source(limit)))
                        .sorted(Comparator.comparingInt(limit -> MAIN.indexOf(source(limit))))
                        .toList();
        assertThat(main).extracting(LimitsTest::source).isEqualTo(MAIN);
        List<Limit> others = new ArrayList<>(LimitTable.all());
        others.removeAll(main);

        String text = Files.readString(DOCUMENT);
        String[] prose = TABLE.split(text, -1);
        assertThat(prose).as("the text around two tables that begin with %s", HEAD).hasSize(3);
        String expected = prose[0] + table(main) + prose[1] + table(others) + prose[2];
        if (Boolean.getBoolean("limits.rewrite")) {
            Files.writeString(DOCUMENT, expected);
        } else {
            assertThat(text).isEqualTo(expected);
        }
    }

    private static String table(List<Limit> limits) {
        StringBuilder text = new StringBuilder(HEAD);
        for (Limit limit : limits) {
            text.append(
                    "| %s | %s | `%s` | %s |\n"
                            .formatted(
                                    limit.name(), limit.readable(), source(limit), limit.beyond()));
        }
        return text.toString();
    }

    /** The flag, or the constant without its package. */
    private static String source(Limit limit) {
        return limit.source().substring(limit.source().lastIndexOf('.') + 1).replace('#', '.');
    }

    @Test
    void testsNamedInTheTableExist() throws IOException {
        List<String> missing = new ArrayList<>();
        try (Stream<Path> files = Files.walk(TOP)) {
            List<Path> tests =
                    files.filter(file -> file.toString().endsWith(".java"))
                            .filter(file -> file.toString().contains("src/test/"))
                            .toList();
            for (Limit limit : LimitTable.all()) {
                if (!limit.test().isEmpty() && !exists(limit.test(), tests)) {
                    missing.add(limit.test());
                }
            }
        }
        assertThat(missing).isEmpty();
    }

    private static boolean exists(String test, List<Path> tests) throws IOException {
        String[] parts = test.split("#", 2);
        for (Path file : tests) {
            if (file.getFileName().toString().equals(parts[0] + ".java")
                    && (parts.length == 1
                            || Files.readString(file).contains("void " + parts[1] + "("))) {
                return true;
            }
        }
        return false;
    }
}
