package dev.plinth.bolt;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.options.Options;
import dev.plinth.walio.io.LinuxDisk;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class OutputFileTest {
    @TempDir private Path folder = Path.of("");

    private Path database = Path.of("");

    @BeforeEach
    void createDatabase() {
        database = folder.resolve("db");
        Database.open(new LinuxDisk(), database, Options.defaults()).close();
    }

    @ParameterizedTest
    @ValueSource(strings = {"map", "compact"})
    @Timeout(60) // A compaction into its own source would wait for its lock.
    void neverOverwritesTheDatabaseThroughAnotherName(String command) throws IOException {
        byte[] before = Files.readAllBytes(database);
        Files.createSymbolicLink(folder.resolve("symbolic"), database);
        Files.createLink(folder.resolve("hard"), database);
        for (String output : new String[] {"db", "./db", "symbolic", "hard"}) {
            ToolRun run = ToolRun.of(folder, command, "db", "-o", output);
            assertThat(run.exit()).as(output).isEqualTo(1);
            assertThat(run.stderr()).contains("the output is the database file itself");
            assertThat(Files.readAllBytes(database)).as(output).isEqualTo(before);
        }
    }

    @Test
    void aBenchmarkOnlyRemovesAFileThatItHasCreated() {
        for (String path : new String[] {"db", "new"}) {
            assertThat(ToolRun.of(folder, "bench", "--count", "1", "--path", path).exit()).isZero();
        }
        assertThat(database).exists();
        assertThat(folder.resolve("new")).doesNotExist();
    }

    @Test
    void mapsReplaceAnotherFile() throws IOException {
        Path output = folder.resolve("pages.html");
        Files.writeString(output, "old");
        assertThat(ToolRun.of(folder, "map", "db", "-o", "pages.html").exit()).isZero();
        assertThat(output).content().startsWith("<!").endsWith("</html>\n");
    }
}
