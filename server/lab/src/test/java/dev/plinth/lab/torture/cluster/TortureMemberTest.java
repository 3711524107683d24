package dev.plinth.lab.torture.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import dev.plinth.server.harness.LoopbackPorts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * A member that exits on its own. Its program is a shell that waits until the test opens a pipe,
 * complains about a full disk, prints a long stack trace as etcd does, and exits. It refuses a
 * take-over, unless the test has written the lines of another one into a file.
 */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class TortureMemberTest {
    private static final String SCRIPT =
            """
            case "$*" in *--take-over*) [ -f "$0.sh" ] || { echo take-over: refused; exit 1; }; . "$0.sh" ;; esac
            read line <"$0"; echo no space left on device; seq 100; : >"$0.done"; exit 1
            """;

    @TempDir private Path folder = Path.of("");

    private final CompletableFuture<String> death = new CompletableFuture<>();
    private Path pipe = Path.of("");
    private ProcessReaper reaper;
    private TortureMember member;

    @BeforeEach
    void start() throws IOException, InterruptedException {
        pipe = folder.resolve("pipe");
        assertThat(new ProcessBuilder("mkfifo", pipe + "", pipe + ".done").start().waitFor())
                .isZero();
        MemberProgram program =
                new MemberProgram(
                        "shell", List.of("/bin/sh", "-c", SCRIPT, pipe.toString()), "", "");
        reaper = new ProcessReaper();
        int port = LoopbackPorts.free(4);
        member =
                new TortureMember(
                        "m1",
                        folder,
                        "127.0.0.1",
                        port,
                        program,
                        reaper,
                        null,
                        null,
                        death::complete);
        member.start(List.of(member), "new", List.of());
    }

    @AfterEach
    void stop() throws IOException {
        member.close();
        reaper.close();
    }

    /** Lets the waiting process continue, and returns when it has written its last line. */
    private void letProcessExit() throws IOException {
        Files.newOutputStream(pipe).close();
        Files.newInputStream(Path.of(pipe + ".done")).close();
    }

    @Test
    void isRestartedIfItExitsWhenTheDiskHasSpaceAgain() throws IOException {
        member.fillDisk();
        member.freeDiskSpace();
        member.recoverFromFullDisk();
        letProcessExit();
        // Only a second process can open the pipe now. Its disk has never been full.
        letProcessExit();
        assertThat(death.join()).contains("exit code 1", "100");
    }

    @Test
    void isRestartedIfItIsKilledJustAfterARefusal() throws IOException {
        assertThatIOException().isThrownBy(() -> member.takeOver(null));
        ProcessHandle old = ProcessHandle.of(member.pid()).orElseThrow();
        assertThat(old.destroyForcibly()).isTrue();
        var _ = old.onExit().join();
        letProcessExit();
        assertThat(death.join()).contains("exit code 1", "100");
    }

    @ParameterizedTest
    @ValueSource(strings = {"complete", "failed, and the old process has ended; going on"})
    void keepsANewProcessThatHasKilledTheOldOne(String outcome) throws IOException {
        long oldPid = member.pid();
        Files.writeString(
                Path.of(pipe + ".sh"),
                """
                kill -9 %d
                echo 'take-over: the old process has not stopped in time, and was killed'
                echo 'take-over: %s'
                """
                        .formatted(oldPid, outcome));

        assertThatIOException().isThrownBy(() -> member.takeOver(null));
        assertThat(member.pid()).isNotEqualTo(oldPid);
        assertThat(ProcessHandle.of(member.pid()).map(ProcessHandle::isAlive)).contains(true);
        assertThat(death).isNotDone();
    }

    @Test
    void isRestartedWhenTheDiskHasSpaceAgain() throws IOException, InterruptedException {
        member.fillDisk();
        letProcessExit();
        member.freeDiskSpace();
        member.recoverFromFullDisk();
        assertThat(member.isRunning()).isTrue();
        assertThat(member.stop(Duration.ofMinutes(1))).isTrue();
        assertThat(death).isNotDone();
    }
}
