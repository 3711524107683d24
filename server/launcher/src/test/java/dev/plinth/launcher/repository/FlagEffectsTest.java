package dev.plinth.launcher.repository;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.config.FlagTable;
import dev.plinth.server.config.GoFlag;
import dev.plinth.server.harness.Checkout;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Every flag must have a visible effect and a test that shows it. Both are listed in {@code
 * surface/effects.tsv}.
 */
class FlagEffectsTest {
    private static final Path TOP = Checkout.TOP;

    private static List<String[]> rows() throws IOException {
        try (InputStream in = FlagEffectsTest.class.getResourceAsStream("/surface/effects.tsv")) {
            return new String(Objects.requireNonNull(in).readAllBytes(), UTF_8)
                    .lines()
                    .map(line -> line.split("\t", -1))
                    .toList();
        }
    }

    private static List<GoFlag> flags() {
        return FlagTable.standard().all().stream()
                .filter(flag -> flag.group() != GoFlag.Group.HIDDEN)
                .toList();
    }

    @Test
    void everyFlagHasAnEffectAndATest() throws IOException {
        assertThat(rows().stream().map(row -> row[0]))
                .containsExactlyInAnyOrderElementsOf(flags().stream().map(GoFlag::name).toList());
        Set<String> unseen = new TreeSet<>();
        rows().stream().filter(row -> row[2].equals("-")).forEach(row -> unseen.add(row[0]));
        flags().stream()
                .filter(flag -> flag.status() instanceof GoFlag.Status.Inert)
                .forEach(flag -> unseen.remove(flag.name()));
        assertThat(unseen).isEmpty();
    }

    @Test
    void listedTestsExist() throws IOException {
        List<Path> tests = Checkout.files(".*/src/test/.*\\.java");
        List<String> missing = new ArrayList<>();
        for (String[] row : rows()) {
            if (!row[2].equals("-") && !exists(row[2], tests)) {
                missing.add(row[2]);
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

    private static String sourcesOfTheSettings() throws IOException {
        StringBuilder sources = new StringBuilder();
        try (Stream<Path> files =
                Files.list(TOP.resolve("server/core/src/main/java/dev/plinth/server/config"))) {
            for (Path file : files.toList()) {
                if (!file.endsWith("FlagTable.java") && !file.endsWith("ConfigFile.java")) {
                    sources.append(Files.readString(file));
                }
            }
        }
        return sources.toString();
    }

    /** A flag that the server never reads has no effect. */
    @Test
    void everyFlagIsRead() throws IOException {
        String sources = sourcesOfTheSettings();
        assertThat(flags())
                .filteredOn(flag -> !(flag.status() instanceof GoFlag.Status.Inert))
                .map(GoFlag::name)
                .allMatch(name -> sources.contains('"' + name + '"'));
    }

    /** A start finds a wrong name only if it reaches the look-up, and some are in a branch. */
    @Test
    void everyLookUpNamesAFlag() throws IOException {
        FlagTable table = FlagTable.standard();
        Pattern lookUp = Pattern.compile("(?:flags|values)[.]\\w+[(]\\s*\"([^\"]*)\"[,)]");
        assertThat(lookUp.matcher(sourcesOfTheSettings()).results().map(found -> found.group(1)))
                .hasSizeGreaterThan(100)
                .allMatch(name -> table.find(name) != null);
    }
}
