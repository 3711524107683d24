package dev.plinth.tools.util;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.cli.Console;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.options.Options;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.io.SystemClock;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The flags and files that the offline commands accept. */
class UtilInputTest {
    private final LinuxDisk disk = new LinuxDisk();

    @TempDir private Path folder = Path.of("");

    @BeforeEach
    void createDatabase() {
        try (Database database = open()) {
            database.update(change -> change.createBucket(SchemaBucket.KEY.nameBytes()));
        }
    }

    private Database open() {
        return Database.open(disk, folder.resolve("db"), Options.defaults());
    }

    private String run(int code, String... words) {
        ByteArrayOutputStream output = new ByteArrayOutputStream();
        Console console = Console.of(InputStream.nullInputStream(), output, output);
        assertThat(UtilTool.run(disk, new SystemClock(), folder, console, List.of(words)))
                .as("%s", output)
                .isEqualTo(code);
        return output.toString(StandardCharsets.UTF_8);
    }

    private void assertSucceeds(String... words) {
        var _ = run(0, words);
    }

    @Test
    void hashingNamesAFileThatIsNoDatabase() throws IOException {
        Files.writeString(folder.resolve("empty"), "");
        Files.writeString(folder.resolve("text"), "hello");
        Files.createDirectory(folder.resolve("data"));
        assertThat(run(1, "hashkv", "empty")).contains("empty: the file is empty");
        assertThat(run(1, "hashkv", "text")).contains("text: invalid database");
        assertThat(run(1, "hashkv", "data")).contains("data: is a directory");
    }

    @ParameterizedTest
    @ValueSource(strings = {"m=http://127.0.0.1:2380,", "m=http://localhost:2380"})
    void restoreAcceptsTheClustersThatAMemberAccepts(String cluster) {
        assertSucceeds(
                "snapshot",
                "restore",
                "db",
                "--skip-hash-check",
                "--name=m",
                "--initial-advertise-peer-urls=http://127.0.0.1:2380",
                "--initial-cluster=" + cluster);
    }

    /** The folder may be read-only, and a copy there could fill the disk of a running member. */
    @Test
    void hashingALockedDatabaseWritesNothingToItsFolder() throws IOException {
        FileTime before = FileTime.fromMillis(0);
        Files.setLastModifiedTime(folder, before);
        try (Database _ = open()) {
            assertSucceeds("hashkv", "db");
        }
        assertThat(Files.getLastModifiedTime(folder)).isEqualTo(before);
    }
}
