package dev.plinth.lab.torture.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.abort;

import dev.plinth.server.harness.LoopbackPorts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A shell plays a member that writes to its disk all the time. */
@Timeout(value = 5, unit = TimeUnit.MINUTES)
class FrozenDiskIT {
    private static final String SCRIPT = "while :; do echo >\"$0/file\"; sleep 0.01; done";

    @TempDir private Path folder = Path.of("");

    private FreezableDisk disk;
    private ProcessReaper reaper;
    private TortureMember member;

    @BeforeEach
    void start() throws IOException {
        try {
            disk = new FreezableDisk(folder.resolve("disk"));
        } catch (IOException e) {
            disk = abort(e.getMessage());
        }
        List<String> shell = List.of("/bin/sh", "-c", SCRIPT, disk.mountPoint().toString());
        reaper = new ProcessReaper();
        member =
                new TortureMember(
                        "m1",
                        folder,
                        "127.0.0.1",
                        LoopbackPorts.free(4),
                        new MemberProgram("shell", shell, "", ""),
                        reaper,
                        disk,
                        null,
                        _ -> {});
        member.start(List.of(member), "new", List.of());
    }

    @AfterEach
    void stop() throws IOException {
        if (disk != null) {
            disk.close();
            member.close();
            reaper.close();
        }
    }

    private void awaitHangingWrite() throws InterruptedException {
        Path waitsIn = Path.of("/proc/" + member.pid() + "/wchan");
        // Linux lets writers wait for a thaw on a lock of this kind.
        assertThat(
                        Eventually.awaitNoProblem(() ->
                                Files.readString(waitsIn).startsWith("percpu_rwsem")
                                        ? null
                                        : "no write hangs"))
                .isNull();
    }

    @Test
    void aKillEndsAProcessThatWaitsForTheDisk() throws IOException, InterruptedException {
        try (var _ = member.freezeDisk()) {
            awaitHangingWrite();
            member.kill();
            assertThat(ProcessHandle.of(member.pid()).filter(ProcessHandle::isAlive)).isEmpty();
        }
    }

    @Test
    void theDiskStaysFrozenUntilTheLastFreezeEnds() throws IOException, InterruptedException {
        FreezableDisk.Freeze first = member.freezeDisk();
        try (var _ = member.freezeDisk()) {
            first.close();
            awaitHangingWrite();
        }
        Files.writeString(disk.seenFromOutside(disk.mountPoint()).resolve("other"), "thawed");
    }
}
