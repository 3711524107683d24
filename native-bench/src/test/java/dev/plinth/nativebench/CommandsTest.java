package dev.plinth.nativebench;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.plinth.cli.Console;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(60)
class CommandsTest {
    @TempDir Path directory;

    private final ByteArrayOutputStream out = new ByteArrayOutputStream();
    private final ByteArrayOutputStream errors = new ByteArrayOutputStream();

    private int run(String... arguments) {
        Console console = Console.of(InputStream.nullInputStream(), out, errors);
        return DiskMain.run(console, List.of(arguments));
    }

    private String out() {
        return out.toString(StandardCharsets.UTF_8);
    }

    private String errors() {
        return errors.toString(StandardCharsets.UTF_8);
    }

    @Test
    void checkDescribesTheStorage() {
        run("check", directory.toString());
        assertThat(out()).contains("file system").contains("kernel").contains("space");
        assertThat(errors()).isEmpty();
    }

    @Test
    void checkRefusesAMissingFolder() {
        String missing = directory.resolve("nosuch").toString();
        assertThat(run("check", missing)).isEqualTo(6);
        assertThat(out()).isEmpty();
        assertThat(errors()).contains(missing + " does not exist");
    }

    @Test
    void checkFailsOnAMemoryFileSystem() throws IOException {
        Path memory = Path.of("/dev/shm");
        assumeTrue(
                Files.isDirectory(memory) && Files.getFileStore(memory).type().equals("tmpfs"),
                "no tmpfs at hand");
        assertThat(run("check", memory.toString(), "-w", "json")).isEqualTo(1);
        assertThat(out())
                .contains("\"worst\": \"error\"")
                .contains("\"check\": \"memory-file-system\"");
    }

    @Test
    void benchWritesAReport() {
        Path html = directory.resolve("report.html");
        int exit =
                run(
                        "bench",
                        directory.toString(),
                        "--seconds=1",
                        "--size=4096",
                        "--depth=1",
                        "--interfere=none",
                        "--file-size=4",
                        "--path=direct-dsync,buffered-dsync,fallocate",
                        "--html=" + html,
                        "-w",
                        "json");
        assertThat(exit).isBetween(0, 3);
        assertThat(out()).startsWith("{").contains("\"path\": \"fallocate\"");
        assertThat(html).content().contains("</html>");
        assertThat(directory).isDirectoryNotContaining("glob:**bench*");
    }

    @Test
    void reportsWrongOptions() {
        assertThat(run("bench", directory.toString(), "--size", "1000")).isEqualTo(2);
        assertThat(errors()).contains("size 1000 is not a multiple of 512");
        assertThat(run("bench", directory.toString(), "--interfere", "loud")).isEqualTo(2);
        assertThat(errors()).contains("expected one of none, database, append, fill");
        assertThat(run("bench", directory.toString(), "--path", "fast")).isEqualTo(2);
        assertThat(errors()).contains("expected one of direct-dsync, direct-fdatasync");
        assertThat(run()).isEqualTo(2);
        assertThat(errors()).contains("a command is missing");
    }

    @Test
    void helpHasExamples() {
        assertThat(run("--help")).isZero();
        assertThat(out()).contains("check").contains("plinth disk bench /var/lib/plinth");
    }
}
