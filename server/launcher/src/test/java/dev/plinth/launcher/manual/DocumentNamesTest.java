package dev.plinth.launcher.manual;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.harness.Checkout;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/**
 * The docs name classes, methods, packages and threads. This test fails if a name no longer exists
 * in the code, so a rename shows which pages need the new name.
 */
class DocumentNamesTest {
    private static final Path TOP = Checkout.TOP;
    private static final Path ARCHITECTURE = TOP.resolve("docs/develop/architecture.md");

    /** {@code `Type`}, {@code `package.Type`} or {@code `Type.member`}. */
    private static final Pattern NAME =
            Pattern.compile(
                    "`((?:[a-z]+\\.)*)([A-Z][A-Za-z0-9]*[a-z][A-Za-z0-9]*)"
                            + "(?:\\.([a-zA-Z]\\w*))?(?:\\(\\))?`");

    private static final Pattern WORD = Pattern.compile("[A-Za-z_]\\w*");
    private static final Pattern QUOTED = Pattern.compile("`([^`]+)`");

    /** The text of each Java file. */
    private static final Map<Path, String> CODE = new HashMap<>();

    private static final Set<String> WORDS = new HashSet<>();

    @BeforeAll
    static void readTheCode() throws IOException {
        for (Path file : Checkout.files(".*/src/.*\\.java")) {
            CODE.put(file, Files.readString(file));
        }
        for (String text : CODE.values()) {
            WORD.matcher(text).results().forEach(word -> WORDS.add(word.group()));
        }
        // The names of alerts look like those of classes.
        String alerts = Files.readString(TOP.resolve("docs/monitoring/alerts.yml"));
        WORD.matcher(alerts).results().forEach(word -> WORDS.add(word.group()));
        assertThat(WORDS).hasSizeGreaterThan(1000);
    }

    @Test
    void everyNameExistsInTheCode() throws IOException {
        List<Path> pages =
                new ArrayList<>(List.of(TOP.resolve("README.md"), TOP.resolve("server/README.md")));
        try (Stream<Path> files = Files.walk(TOP.resolve("docs"))) {
            files.filter(file -> file.toString().endsWith(".md")).forEach(pages::add);
        }
        List<String> gone = new ArrayList<>();
        int names = 0;
        for (Path page : pages) {
            Matcher name = NAME.matcher(Files.readString(page));
            while (name.find()) {
                names++;
                if (!isInTheCode(name.group(1), name.group(2), name.group(3))) {
                    gone.add(TOP.relativize(page) + ": " + name.group());
                }
            }
        }
        assertThat(names).isGreaterThan(150);
        assertThat(gone).isEmpty();
    }

    /** Names from the JDK and other libraries count if the code uses them. */
    private static boolean isInTheCode(String folder, String type, @Nullable String member) {
        if (!WORDS.contains(type)) {
            return false;
        }
        if (member == null && folder.isEmpty()) {
            return true;
        }
        String end = "/" + folder.replace('.', '/') + type + ".java";
        List<String> declarations =
                CODE.entrySet().stream()
                        .filter(file -> file.getKey().toString().endsWith(end))
                        .map(Map.Entry::getValue)
                        .toList();
        if (declarations.isEmpty()) {
            return CODE.values().stream().anyMatch(text -> text.contains(type + "." + member));
        }
        if (member == null) {
            return true;
        }
        // A method, field or enum constant. A name after a dot belongs to another class.
        Pattern declared = Pattern.compile("(?<![.#\\w])" + member + "\\s*[(=;,]");
        return declarations.stream().anyMatch(text -> declared.matcher(text).find());
    }

    @Test
    void serverPackagesAreListed() throws IOException {
        Path sources = TOP.resolve("server/core/src/main/java/dev/plinth/server");
        try (Stream<Path> folders = Files.list(sources)) {
            assertThat(column(1, "| package of `dev.plinth.server` |"))
                    .containsExactlyInAnyOrderElementsOf(
                            folders.filter(Files::isDirectory)
                                    .map(folder -> folder.getFileName().toString())
                                    .toList());
        }
    }

    @Test
    void everyListedThreadExists() throws IOException {
        List<String> threads = column(1, "| thread | number |");
        assertThat(threads).hasSizeGreaterThan(10);
        for (String thread : threads) {
            String name = thread.replaceFirst("-N$", "");
            assertThat(CODE.values())
                    .as("a thread named %s", thread)
                    .anyMatch(text ->
                            text.contains("\"" + name + "\"")
                                    || text.contains("\"" + name + "-\""));
        }
    }

    /**
     * The names in a column of the table in {@code architecture.md} that starts with this text.
     *
     * @param number 1 for the first column
     */
    private static List<String> column(int number, String start) throws IOException {
        String page = Files.readString(ARCHITECTURE);
        int table = page.indexOf(start);
        assertThat(table).as(start).isNotNegative();
        List<String> names = new ArrayList<>();
        page.substring(table)
                .lines()
                .skip(2)
                .takeWhile(line -> line.startsWith("|"))
                .map(line -> line.split("\\|", -1)[number])
                .forEach(cell ->
                        QUOTED.matcher(cell).results().forEach(name -> names.add(name.group(1))));
        return names;
    }
}
