package dev.plinth.launcher.repository;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.walio.peers.Launcher;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Checks that the gate ({@code .ci/run}) tests what the manual promises. */
class GateTest {
    private static final Path TOP = Launcher.ofProject().resolveSibling("");
    private static final String GUARANTEES = "| guarantee | tested by |";
    private static final Pattern TEST_NAME = Pattern.compile("`(\\w+(?:Test|IT))`");
    private static final Pattern GATE_TAG = Pattern.compile("@Tag\\(\"(main|gate)\"\\)");
    private static final Pattern CLASS_OFF =
            Pattern.compile("(?m)^@(EnabledIf|Disabled|Tag\\(\"slow\"\\))");

    /** The test sources of the modules that every build has. */
    private static List<Path> tests = List.of();

    @BeforeAll
    static void findTests() throws IOException {
        List<Path> found = new ArrayList<>();
        for (Path parent : List.of(TOP, TOP.resolve("server"))) {
            try (Stream<Path> modules = Files.list(parent)) {
                for (Path module : modules.toList()) {
                    found.addAll(filesIn(module.resolve("src/test/java"), ".java"));
                }
            }
        }
        tests = found;
    }

    @Test
    void everyGuaranteeNamesATestThatTheGateRuns() throws IOException {
        List<String> rows = new ArrayList<>();
        for (Path page : filesIn(TOP.resolve("docs"), ".md")) {
            text(page)
                    .lines()
                    .dropWhile(line -> !line.endsWith(GUARANTEES))
                    .takeWhile(line -> line.startsWith("|"))
                    .skip(2)
                    .forEach(rows::add);
        }
        assertThat(rows)
                .as("rows of the table with the heads %s", GUARANTEES)
                .hasSizeGreaterThan(10);
        assertThat(rows)
                .as("guarantees without a unit test, or a process test with the tag main or gate")
                .allMatch(row ->
                        TEST_NAME
                                .matcher(row)
                                .results()
                                .anyMatch(name -> isInTheGate(name.group(1))));
    }

    private static boolean isInTheGate(String name) {
        return tests.stream()
                .filter(file -> file.endsWith(name + ".java"))
                .map(GateTest::text)
                .filter(code -> !CLASS_OFF.matcher(code).find())
                .anyMatch(code -> name.endsWith("Test") || GATE_TAG.matcher(code).find());
    }

    /**
     * Without {@code OnlyTimeoutsRepeat}, Maven would accept any test that passes a second time.
     */
    @Test
    void everyModuleWithProcessTestsHasWaliosTestJar() {
        Pattern testJar =
                Pattern.compile("plinth-walio</artifactId>\\s*(<version>.*\\s*)?<type>test-jar");
        assertThat(
                        tests.stream()
                                .map(Path::toString)
                                .filter(file -> file.endsWith("IT.java"))
                                .map(file -> file.substring(0, file.lastIndexOf("/src/test/java/")))
                                .distinct())
                .isNotEmpty()
                .allMatch(module -> testJar.matcher(text(Path.of(module, "pom.xml"))).find());
    }

    private static List<Path> filesIn(Path folder, String ending) throws IOException {
        if (!Files.isDirectory(folder)) {
            return List.of();
        }
        try (Stream<Path> files = Files.walk(folder)) {
            return files.filter(file -> file.toString().endsWith(ending)).toList();
        }
    }

    private static String text(Path file) {
        try {
            return Files.readString(file);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
