package dev.plinth.tools.ctl;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.cli.Console;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ChildProcessTest {
    private final ByteArrayOutputStream out = new ByteArrayOutputStream();
    private final ByteArrayOutputStream err = new ByteArrayOutputStream();

    private ChildProcess.ExitStatus run(String... words) throws IOException {
        Console console = Console.of(InputStream.nullInputStream(), out, err);
        return new ChildProcess(List.of(words), Map.of("ETCD_LOCK_KEY", "a/é", "HOME", "/else"))
                .run(console);
    }

    /** A shell itself exits with 128 plus the signal's number after a signal ended its command. */
    @ParameterizedTest
    @CsvSource({
        "exit 0, false, exit status 0",
        "exit 3, false, exit status 3",
        "exit 130, false, exit status 130",
        "exit 255, false, exit status 255",
        "kill -9 $$, true, signal: killed",
        "kill -31 $$, true, signal: bad system call",
        "kill -3 $$, true, signal: quit"
    })
    void tellsExitCodesFromSignals(String script, boolean isSignalled, String text)
            throws IOException {
        ChildProcess.ExitStatus end = run("sh", "-c", script);
        assertThat(end.isSignalled()).isEqualTo(isSignalled);
        assertThat(end.text()).isEqualTo(text);
    }

    @Test
    void passesOnVariablesAndOutput() throws IOException {
        assertThat(
                        run(
                                "sh",
                                "-c",
                                "echo \"$ETCD_LOCK_KEY $HOME $1\"; echo ${PATH:+set} >&2",
                                "",
                                "ü"))
                .matches(ChildProcess.ExitStatus::isSuccess);
        assertThat(out.toString(StandardCharsets.UTF_8)).isEqualTo("a/é /else ü\n");
        assertThat(err.toString(StandardCharsets.UTF_8)).isEqualTo("set\n");
    }

    @Test
    void saysWhyAProgramDoesNotStart(@TempDir Path folder) {
        assertThatThrownBy(() -> run(folder.toString()))
                .hasMessage("fork/exec " + folder + ": permission denied");
        assertThatThrownBy(() -> run("./none"))
                .hasMessage("fork/exec ./none: no such file or directory");
        assertThatThrownBy(() -> run("no-such-program"))
                .hasMessage("exec: \"no-such-program\": executable file not found in $PATH");
    }

    @Test
    void runsScriptsThatNameNoInterpreter(@TempDir Path folder) throws IOException {
        Path script = folder.resolve("script");
        Files.writeString(script, "echo $1; exit 200");
        Files.setPosixFilePermissions(script, PosixFilePermissions.fromString("rwx------"));
        assertThat(run(script.toString(), "x").text()).isEqualTo("exit status 200");
        assertThat(out.toString(StandardCharsets.UTF_8)).isEqualTo("x\n");
    }
}
