package dev.plinth.tools.ctl;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.cli.Console;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class CtlCommandLineTest {
    private final ByteArrayOutputStream out = new ByteArrayOutputStream();
    private final ByteArrayOutputStream err = new ByteArrayOutputStream();
    private final Console console = Console.of(InputStream.nullInputStream(), out, err);

    /** The condition is the exact command that must precede the word. */
    @Test
    void fishOffersEachCommandInItsPlaceOnly() {
        CtlTool.run(console, Map.of(), Path.of(""), _ -> () -> {}, List.of("completion", "fish"));
        assertThat(out.toString(UTF_8).lines())
                .filteredOn(line -> line.contains(" -f -a add "))
                .extracting(line -> line.substring(0, line.indexOf(" -f")))
                .containsExactly(
                        "complete -c etcdctl -n '__etcdctl_at \" member\"'",
                        "complete -c etcdctl -n '__etcdctl_at \" user\"'",
                        "complete -c etcdctl -n '__etcdctl_at \" role\"'");
        assertThat(out.toString(UTF_8)).contains("test \"$path\" = \"$argv\"");
    }

    /** A script must not believe that it has checked a backup. */
    @Test
    void removedCommandsFailAndNameTheReplacement() {
        for (List<String> words :
                List.of(
                        List.of("snapshot", "status", "s.db", "-w", "json"),
                        List.of("snapshot", "restore", "s.db", "--data-dir", "d"))) {
            err.reset();
            assertThat(CtlTool.run(console, Map.of(), Path.of(""), _ -> () -> {}, words))
                    .isEqualTo(128);
            assertThat(err.toString(UTF_8))
                    .contains("use \"etcdutl snapshot " + words.get(1) + "\"");
        }
        assertThat(CtlTool.run(console, Map.of(), Path.of(""), _ -> () -> {}, List.of("snapshot")))
                .isZero();
        assertThat(out.toString(UTF_8)).contains("save").doesNotContain("restore", "status");
    }
}
