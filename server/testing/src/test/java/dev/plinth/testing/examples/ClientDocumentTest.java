package dev.plinth.testing.examples;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.pagestore.Database;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.peers.Launcher;
import java.io.IOException;
import java.net.URISyntaxException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** What the pages on the libraries show compiles and runs, since it is part of an example. */
@Tag("slow")
class ClientDocumentTest {
    private static final Pattern BLOCK = Pattern.compile("(?s)```java\n(.*?)```");

    private static String plain(String code) {
        return code.lines()
                .map(String::strip)
                .filter(line -> !line.isEmpty())
                .collect(Collectors.joining("\n"));
    }

    @ParameterizedTest
    @CsvSource({"client.md, 9", "testing.md, 2", "raft.md, 3"})
    void everySnippetIsInAnExample(String page, int snippetsMin) throws IOException {
        Path top = Launcher.ofProject().resolveSibling("");
        List<String> examples;
        try (Stream<Path> files =
                Files.list(
                        top.resolve("server/testing/src/test/java/dev/plinth/testing/examples"))) {
            examples = files.map(ClientDocumentTest::read).map(ClientDocumentTest::plain).toList();
        }
        Matcher blocks = BLOCK.matcher(read(top.resolve("docs/libraries").resolve(page)));
        int count = 0;
        while (blocks.find()) {
            count++;
            String snippet = plain(blocks.group(1));
            assertThat(examples).as(snippet).anyMatch(example -> example.contains(snippet));
        }
        assertThat(count).isGreaterThanOrEqualTo(snippetsMin);
    }

    /** That page shows whole programs, so they run as they are printed. */
    @Test
    void pageStoreExamplesPrintWhatThePageShows() throws Exception {
        Path script = Launcher.ofProject().resolveSibling(".ci/maven/pagestore-examples");
        ProcessBuilder command =
                new ProcessBuilder(script.toString(), jarOf(Database.class), jarOf(Disk.class));
        command.environment().put("JAVA_HOME", System.getProperty("java.home"));
        Process check = command.redirectErrorStream(true).start();
        String output = new String(check.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(check.waitFor()).as(output).isZero();
    }

    private static String jarOf(Class<?> type) throws URISyntaxException {
        return Path.of(type.getProtectionDomain().getCodeSource().getLocation().toURI()).toString();
    }

    private static String read(Path file) {
        try {
            return Files.readString(file);
        } catch (IOException e) {
            throw new AssertionError(file.toString(), e);
        }
    }
}
