package dev.plinth.launcher.repository;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.harness.Checkout;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Checks house rules that the compiler cannot check, in the sources of all modules. */
class TidyTest {
    private static final long FILE_BYTES_MAX = 1 << 20;
    private static final Pattern LINK = Pattern.compile("\\]\\(([^)#\\s]*)(#[^)\\s]+)?[^)]*\\)");
    private static final Pattern HEADING = Pattern.compile("(?m)^#+ (.*)$");
    private static final Pattern PUBLIC_TYPE =
            Pattern.compile(
                    "(?m)^ *public (?:(?:static|final|sealed|non-sealed|abstract) )*"
                            + "(?:class|record|enum|interface|@interface) (\\w+)");

    private static final String LITERAL = "\"(?:[^\"\\\\\n]|\\\\.)*+\"";

    /** Finds {@code "…".formatted(}, also for concatenated strings, and {@code String.format("}. */
    private static final Pattern FORMAT_BY_LOCALE =
            Pattern.compile(
                    LITERAL
                            + "(?:\\s*\\+\\s*"
                            + LITERAL
                            + ")*+\\s*\\)?\\s*\\.formatted\\(|(?:String\\.format|\\.printf)\\(\\s*\"");

    /** Finds a format specifier for numbers, or the start of a call that may contain one. */
    private static final Pattern NUMBER =
            Pattern.compile("%[-+ 0,(#]*[0-9]*(?:\\.[0-9]+)?[dfeEgG]|(?:format|printf)\\(\\s*\"$");

    private static final Path TOP = Checkout.TOP;
    private static List<Path> sources = List.of();

    @BeforeAll
    static void findSources() throws IOException {
        sources =
                Checkout.files(".*").stream()
                        .filter(Files::isRegularFile)
                        .filter(file -> !TOP.relativize(file).toString().contains(".etcd/"))
                        .toList();
        assertThat(sources).as("sources below %s", TOP).hasSizeGreaterThan(100);
    }

    /** The product's source files. Samples are excluded, because they look like users' code. */
    private static List<Path> java(String part) {
        return sources.stream()
                .filter(file -> !file.startsWith(TOP.resolve("server/testing/samples")))
                .filter(file -> file.toString().endsWith(".java"))
                .filter(file -> file.toString().contains(part))
                .toList();
    }

    private static String text(Path file) {
        try {
            return Files.readString(file, StandardCharsets.UTF_8);
        } catch (IOException e) {
            throw new AssertionError(file.toString(), e);
        }
    }

    private static List<String> linesWith(List<Path> files, Pattern pattern) {
        List<String> found = new ArrayList<>();
        for (Path file : files) {
            int number = 0;
            for (String line : text(file).split("\n", -1)) {
                number++;
                if (pattern.matcher(line).find()) {
                    found.add(TOP.relativize(file) + ":" + number + ": " + line.strip());
                }
            }
        }
        return found;
    }

    @Test
    void everyPackageHasADescription() {
        Set<Path> missing = new TreeSet<>();
        for (Path file : java("/src/main/java/")) {
            if (!file.endsWith("module-info.java")
                    && !Files.exists(file.resolveSibling("package-info.java"))) {
                missing.add(TOP.relativize(file));
            }
        }
        assertThat(missing).isEmpty();
    }

    @Test
    void sourcesHaveNoTabsOrTodos() {
        assertThat(linesWith(java("/src/main/"), Pattern.compile("\t"))).isEmpty();
        assertThat(linesWith(java("/src/main/"), Pattern.compile("\\b(TODO|FIXME|XXX)\\b")))
                .isEmpty();
    }

    @Test
    void onlyCommandLineToolsWriteToStandardOutput() {
        List<Path> rest =
                java("/src/main/java/").stream()
                        .filter(file ->
                                !file.toString().matches(".*/(boot|training|nativebench|jmh)/.*"))
                        .toList();
        assertThat(linesWith(rest, Pattern.compile("System\\.(out|err)\\b"))).isEmpty();
    }

    @Test
    void filesAreNotTooLong() throws IOException {
        List<String> huge = new ArrayList<>();
        for (Path file : sources) {
            if (Files.size(file) > FILE_BYTES_MAX) {
                huge.add(TOP.relativize(file) + " " + Files.size(file));
            }
        }
        assertThat(huge).isEmpty();
    }

    @Test
    void linksInDocumentsWork() {
        List<String> dead = new ArrayList<>();
        for (Path file : sources) {
            if (!file.toString().endsWith(".md")) {
                continue;
            }
            Matcher links = LINK.matcher(text(file));
            while (links.find()) {
                String target = links.group(1);
                String place = links.group(2);
                if (target.contains("://")) {
                    continue;
                }
                Path meant = target.isEmpty() ? file : file.resolveSibling(target);
                if (!Files.exists(meant)
                        || (place != null && !anchors(meant).contains(place.substring(1)))) {
                    dead.add(TOP.relativize(file) + ": " + links.group());
                }
            }
        }
        assertThat(dead).isEmpty();
    }

    /** The anchors of a document's headings. */
    private static Set<String> anchors(Path document) {
        Set<String> anchors = new TreeSet<>();
        Matcher headings = HEADING.matcher(text(document));
        while (headings.find()) {
            anchors.add(
                    headings.group(1)
                            .toLowerCase(Locale.ROOT)
                            .replaceAll("[^\\p{L}\\p{N} _-]", "")
                            .replace(' ', '-'));
        }
        return anchors;
    }

    @Test
    void everyPublicTypeIsDocumented() {
        List<String> bare = new ArrayList<>();
        int types = 0;
        for (Path file : java("/src/main/java/")) {
            String text = text(file);
            Matcher declared = PUBLIC_TYPE.matcher(text);
            while (declared.find()) {
                types++;
                String before = text.substring(0, declared.start());
                String between = before.substring(before.lastIndexOf("*/") + 2).strip();
                // Only annotations may come between the comment and the type.
                boolean isDocumented =
                        before.contains("/**")
                                && (between.isEmpty()
                                        || (between.startsWith("@") && !between.contains(";")));
                if (!isDocumented) {
                    bare.add(TOP.relativize(file) + ": " + declared.group(1));
                }
            }
        }
        assertThat(types).isGreaterThan(500);
        assertThat(bare).isEmpty();
    }

    /**
     * Our launcher sets the locale, but the client and embedded members run in other people's
     * processes. There, "%d" may write Arabic digits, even into keys and files.
     */
    @Test
    void numberFormatsIgnoreTheLocale() {
        List<String> found = new ArrayList<>();
        for (Path file : java("/src/main/java/")) {
            if (file.startsWith(TOP.resolve("jmh"))) {
                continue;
            }
            Matcher formats = FORMAT_BY_LOCALE.matcher(text(file));
            while (formats.find()) {
                if (NUMBER.matcher(formats.group()).find()) {
                    found.add(TOP.relativize(file) + ": " + formats.group());
                }
            }
        }
        assertThat(found).as("use String.format(Locale.ROOT, ...)").isEmpty();
    }

    @Test
    void codeContainsNoTemporaryOrHomeFolders() {
        assertThat(
                        linesWith(
                                java("/src/main/java/"),
                                Pattern.compile("\"/(tmp|root|home|work)(/|\")")))
                .isEmpty();
    }
}
