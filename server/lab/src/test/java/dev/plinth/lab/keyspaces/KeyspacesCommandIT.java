package dev.plinth.lab.keyspaces;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.cli.Command;
import dev.plinth.cli.CommandLine;
import dev.plinth.cli.Console;
import dev.plinth.walio.peers.Launcher;
import dev.plinth.walio.peers.Peers;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs all cases at a small size. It does not look at the times. */
class KeyspacesCommandIT {
    private final ByteArrayOutputStream out = new ByteArrayOutputStream();
    private final ByteArrayOutputStream err = new ByteArrayOutputStream();

    @TempDir Path dir;

    private int run(String flags, String... peers) {
        Console console = Console.of(InputStream.nullInputStream(), out, err);
        Command root =
                new Command("bench", "Measures servers").add(KeyspacesCommand.command(console));
        List<String> words = new ArrayList<>(List.of("keyspaces", "--dir=" + dir));
        words.addAll(List.of(flags.split(" ")));
        words.add("--ctl=" + Launcher.program() + " ctl --dial-timeout=30s --command-timeout=2m");
        List.of(peers).forEach(peer -> words.add("--peer=" + peer));
        return new CommandLine(root, console, false).execute(words);
    }

    @Test
    @Timeout(value = 10, unit = TimeUnit.MINUTES)
    void measuresEveryTarget() {
        int exitCode =
                run(
                        "--keyspaces=3 --clusters=2 --many=6 --kills=2 --connections=5 --snapshot-mb=2 --keys=200 --settle-seconds=0 --seconds=2 --neighbour-seconds=1",
                        "etcd=" + Peers.etcd(),
                        "plinth=" + Launcher.program() + " server");
        String tables = out.toString(StandardCharsets.UTF_8);
        System.out.println(tables);
        assertThat(exitCode).as(err.toString(StandardCharsets.UTF_8)).isZero();
        assertThat(tables.lines().filter(line -> line.matches(".*: (met|MISSED)"))).hasSize(32);
        assertThat(tables)
                .containsPattern("disk, MB +[0-7]\\.\\d+ .* at most 8: met")
                .containsPattern("not fully served +0 .*: met")
                .containsPattern("leads [2-6] of 6 keyspaces")
                .doesNotContainPattern("failed .*MISSED");
        assertThat(dir).isEmptyDirectory();
    }

    @Test
    void saysWhichPeerNeedsKeyspaces() {
        assertThat(run("--case=create", "etcd=" + Peers.etcd())).isEqualTo(1);
        assertThat(err.toString(StandardCharsets.UTF_8))
                .contains("the last --peer has no keyspaces");
        assertThat(dir).isEmptyDirectory();
    }
}
