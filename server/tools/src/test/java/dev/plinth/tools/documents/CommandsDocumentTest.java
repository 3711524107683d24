package dev.plinth.tools.documents;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.cli.Console;
import dev.plinth.tools.ctl.CtlTool;
import dev.plinth.tools.util.UtilTool;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.io.SystemClock;
import dev.plinth.walio.peers.Peers;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Checks our commands against those of etcdctl and etcdutl 3.7, which {@code surface/commands.txt}
 * lists. The reference says of all others that only Plinth has them.
 */
class CommandsDocumentTest {
    /** What etcdctl 3.5 has and 3.7 has not. */
    private static final Set<String> ENDED = Set.of("snapshot restore", "snapshot status");

    @TempDir private Path folder = Path.of("");

    @Test
    void theToolsHaveEveryCommandOfEtcd() throws IOException {
        assertThat(ours())
                .containsAll(etcds().stream().map(name -> name.replace(' ', '-')).toList());
    }

    @Test
    void nothingOfTheRealEtcdctlIsForgotten() throws Exception {
        Process program = new ProcessBuilder(Peers.etcdctl().toString(), "help").start();
        List<String> help =
                new String(program.getInputStream().readAllBytes(), UTF_8).lines().toList();
        Set<String> real = new TreeSet<>();
        for (String line : help.subList(help.indexOf("COMMANDS:") + 1, help.indexOf("OPTIONS:"))) {
            if (!line.isBlank()) {
                real.add(line.strip().split("\t", 2)[0]);
            }
        }
        assertThat(real).hasSizeGreaterThan(40).contains("user grant-role");
        real.removeAll(ENDED);
        assertThat(etcds()).containsAll(real.stream().map(name -> "etcdctl " + name).toList());
    }

    private static List<String> etcds() throws IOException {
        try (InputStream in =
                CommandsDocumentTest.class.getResourceAsStream("/surface/commands.txt")) {
            return new String(Objects.requireNonNull(in).readAllBytes(), UTF_8).lines().toList();
        }
    }

    /**
     * Titles of the manual pages of commands without subcommands. They begin with etcdctl or
     * etcdutl, because our tools use these names in their help.
     */
    private Set<String> ours() throws IOException {
        Console silent =
                Console.of(
                        InputStream.nullInputStream(),
                        OutputStream.nullOutputStream(),
                        OutputStream.nullOutputStream());
        List<String> words = List.of("man", "--directory=" + folder);
        assertThat(CtlTool.run(silent, Map.of(), folder, _ -> () -> {}, words)).isZero();
        assertThat(UtilTool.run(new LinuxDisk(), new SystemClock(), folder, silent, words))
                .isZero();
        List<Path> pages;
        try (Stream<Path> files = Files.list(folder)) {
            pages = new ArrayList<>(files.toList());
        }
        Set<String> titles = new TreeSet<>();
        for (Path page : pages) {
            if (!Files.readString(page).contains(".SH COMMANDS")) {
                titles.add(page.getFileName().toString().replaceFirst("\\.1$", ""));
            }
        }
        return titles;
    }
}
