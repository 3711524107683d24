package dev.plinth.tools.replay;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.walio.peers.Launcher;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The process of {@code plinth ctl} among pipes, terminals and other programs. */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class CtlInAShellIT {
    private static final String ENDPOINT = "127.0.0.1:" + LoopbackPorts.free();
    private static TestServer server;

    private final List<Process> shells = new ArrayList<>();

    @TempDir private Path folder = Path.of("");

    @BeforeAll
    static void startMember(@TempDir Path data) throws Exception {
        server =
                TestServer.plinth(
                        List.of(
                                "--data-dir=data",
                                "--listen-client-urls=http://" + ENDPOINT,
                                "--advertise-client-urls=http://" + ENDPOINT,
                                "--listen-peer-urls=http://127.0.0.1:" + LoopbackPorts.free()),
                        data);
        server.awaitReady();
    }

    @AfterAll
    static void stopMember() {
        server.close();
    }

    @AfterEach
    void endShells() {
        for (Process shell : shells) {
            shell.descendants().forEach(ProcessHandle::destroyForcibly);
            shell.destroyForcibly();
        }
    }

    /** Runs a script that calls {@code "$PLINTH" ctl}. Its two output streams are one. */
    private Process shell(String script) throws IOException {
        ProcessBuilder builder = new ProcessBuilder("sh", "-c", script);
        builder.environment().put("PLINTH", Launcher.program().toString());
        builder.environment().put("ETCDCTL_ENDPOINTS", ENDPOINT);
        Process shell = builder.directory(folder.toFile()).redirectErrorStream(true).start();
        shells.add(shell);
        return shell;
    }

    private static String output(Process shell) throws IOException {
        return new String(shell.getInputStream().readAllBytes(), UTF_8);
    }

    private String keys(String prefix) throws InterruptedException {
        List<String> words = List.of("--endpoints=" + ENDPOINT, "get", "--prefix", prefix);
        ToolRun get = new ToolRun("ctl", words, Map.of(), folder);
        assertThat(get.await(TimeUnit.SECONDS.toNanos(30))).isZero();
        return get.out.text();
    }

    @Test
    void aLockOutlastsTheReaderOfItsOutput() throws Exception {
        // The program writes until that fails, and then looks whether it still has the lock.
        Files.writeString(
                folder.resolve("program"),
                """
                trap '' PIPE
                while echo line 2>/dev/null; do :; done
                "$PLINTH" ctl get --prefix --keys-only piped/ >seen 2>&1
                echo ended >end
                """);
        Process shell = shell("mkfifo end; \"$PLINTH\" ctl lock piped -- sh program | head -1");
        assertThat(shell.inputReader().readLine()).isEqualTo("line");
        assertThat(output(shell("cat end"))).isEqualTo("ended\n");
        assertThat(folder.resolve("seen")).content().startsWith("piped/");
        assertThat(shell.waitFor()).isZero();
        assertThat(keys("piped/")).isEmpty();
    }

    @Test
    void aLockEndsWithItsProgramAlthoughADaemonStays() throws Exception {
        Process shell =
                shell(
                        """
                        mkfifo stop
                        "$PLINTH" ctl lock daemon -- sh -c 'cat stop &'
                        echo released
                        read line
                        echo stopped >stop
                        read line
                        """);
        // The shell must outlive the daemon's line, because Java stops reading when the shell ends.
        try (var input = shell.getOutputStream()) {
            assertThat(shell.inputReader().readLine()).isEqualTo("released");
            assertThat(keys("daemon/")).isEmpty();
            input.write('\n');
            input.flush();
            assertThat(shell.inputReader().readLine()).isEqualTo("stopped");
        }
    }

    @Test
    void aProgramLeavesTheInputToTheScript() throws Exception {
        String script = "echo mine | { \"$PLINTH\" ctl lock input -- wc -c; cat; }";
        assertThat(output(shell(script))).isEqualTo("0\nmine\n");
    }

    @Test
    void aTypedPasswordStaysHiddenIfTheOutputIsRedirected() throws Exception {
        String typed = "\"$PLINTH\" ctl --user=ann put hidden 1 | cat; stty -a";
        Process terminal = shell("SHELL=/bin/sh script -qec '" + typed + "' /dev/null");
        StringBuilder shown = new StringBuilder();
        while (shown.indexOf("Password: ") < 0) {
            int next = terminal.getInputStream().read();
            assertThat(next).as("after %s", shown).isNotNegative();
            shown.append((char) next);
        }
        terminal.getOutputStream().write("secret\n".getBytes(UTF_8));
        terminal.getOutputStream().flush();
        assertThat(output(terminal)).contains("OK", " echo ").doesNotContain("secret");
    }

    @Test
    void savingASnapshotEndsAtTheTimeoutFromTheEnvironment() throws Exception {
        String script =
                "ETCDCTL_COMMAND_TIMEOUT=200ms ETCDCTL_ENDPOINTS=127.0.0.1:%s \"$PLINTH\" ctl snapshot save s.db"
                        .formatted(LoopbackPorts.free());
        assertThat(output(shell(script))).isEqualTo("Error: context deadline exceeded\n");
    }

    /** Reading the hosts from a pipe without a writer hangs like a name server. */
    @Test
    void aCommandEndsAtItsTimeoutAlthoughALookupHangs() throws Exception {
        String script =
                """
                mkfifo hosts
                export PLINTH_JAVA_OPTS=-Djdk.net.hosts.file=hosts ETCDCTL_ENDPOINTS=localhost:%s
                "$PLINTH" ctl --command-timeout=200ms get key
                """
                        .formatted(LoopbackPorts.free());
        assertThat(output(shell(script))).isEqualTo("Error: context deadline exceeded\n");
    }

    @Test
    void whatACommandIgnoresIsNamed() throws Exception {
        assertThat(output(shell("ETCDCTL_COMMAND_TIMEOUT=30 \"$PLINTH\" ctl put key two words")))
                .contains("ETCDCTL_COMMAND_TIMEOUT is ignored", "ignores \"words\"", "OK");
    }
}
