package dev.plinth.lab.torture;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import dev.plinth.lab.torture.cluster.Eventually;
import dev.plinth.walio.peers.Launcher;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs the command as a user types it: a short round, a wrong flag, and a kill in the middle. */
class TortureIT {
    private static final long LIMIT_SECONDS = 400;

    @TempDir private Path folder = Path.of("");

    private Process start(String... words) throws IOException {
        List<String> command =
                new ArrayList<>(List.of(Launcher.program().toString(), "torture", "--dir=."));
        command.addAll(List.of(words));
        return new ProcessBuilder(command)
                .directory(folder.toFile())
                .redirectErrorStream(true)
                .start();
    }

    private static String output(Process process) throws IOException {
        return new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    }

    @Test
    @Timeout(value = LIMIT_SECONDS, unit = TimeUnit.SECONDS)
    void aMemberSurvivesKillsDuringItsTakeOver() throws IOException, InterruptedException {
        Process process =
                start(
                        "--seed=169",
                        "--round-time=10s",
                        "--duration=10s",
                        "--members=1",
                        "--traffic=counters",
                        "--rate=20",
                        "--faults=killed-take-over");
        try {
            String output = output(process);
            assertThat(process.waitFor()).as(output).isZero();
            assertThat(output).contains("killed-take-over: m1 (the ", "no promise was broken");
        } finally {
            process.destroyForcibly();
        }
    }

    @Test
    @Timeout(value = LIMIT_SECONDS, unit = TimeUnit.SECONDS)
    void threeMembersKeepAllPromises() throws IOException, InterruptedException {
        // The first two faults of this seed hit fixed members, so both happen whoever leads.
        Process process =
                start(
                        "--seed=169",
                        "--round-time=6s",
                        "--duration=6s",
                        "--members=3",
                        "--traffic=counters",
                        "--faults=kill,partition");
        try {
            String output = output(process);
            assertThat(process.waitFor()).as(output).isZero();
            assertThat(output)
                    .contains(
                            "3 members, 6 s;",
                            "kill: m",
                            "partition: m",
                            "\n1 rounds",
                            "no promise was broken");
        } finally {
            process.destroyForcibly();
        }
    }

    @Test
    @Timeout(value = LIMIT_SECONDS, unit = TimeUnit.SECONDS)
    void membersWithTlsKeepAllPromisesWhileConnectionsAreReset()
            throws IOException, InterruptedException {
        Process process =
                start(
                        "--seed=169",
                        "--duration=17s",
                        "--members=3",
                        "--traffic=leases",
                        "--faults=reset",
                        "--tls");
        try {
            String output = output(process);
            assertThat(process.waitFor()).as(output).isZero();
            assertThat(output).contains("reset: m", "no promise was broken");
        } finally {
            process.destroyForcibly();
        }
    }

    @Test
    @Timeout(value = LIMIT_SECONDS, unit = TimeUnit.SECONDS)
    void keyspacesComeAndGoWhileOneIsDamaged() throws IOException, InterruptedException {
        Process process =
                start(
                        "--seed=169",
                        "--round-time=6s",
                        "--duration=6s",
                        "--members=3",
                        "--traffic=counters",
                        "--faults=damage",
                        "--keyspaces=1",
                        "--tls");
        try {
            String output = output(process);
            assertThat(process.waitFor()).as(output).isZero();
            assertThat(output)
                    .contains("of keyspace lasting1)", " create", "no promise was broken");
        } finally {
            process.destroyForcibly();
        }
    }

    @Test
    @Timeout(value = LIMIT_SECONDS, unit = TimeUnit.SECONDS)
    void reportsTheShareOfCallsServedOnSlowLinks() throws IOException, InterruptedException {
        Process process =
                start(
                        "--seed=169",
                        "--rounds=1",
                        "--round-time=6s",
                        "--rate=20",
                        "--members=3",
                        "--traffic=counters",
                        "--faults=slow-link,slow-network");
        try {
            String output = output(process);
            assertThat(process.waitFor()).as(output).isZero();
            // Six kinds of calls go to three members once a second, however they fare.
            assertThat(output)
                    .contains(" KiB/s)", " of 108 calls (0 more did not count)", "around slow-")
                    .containsPattern("(?m)^  all +108 +\\d+ +[1-9]");
        } finally {
            process.destroyForcibly();
        }
    }

    /** A member that waits for a frozen disk cannot even be killed, so the disk must thaw. */
    @Test
    @Timeout(value = LIMIT_SECONDS, unit = TimeUnit.SECONDS)
    void aHungDiskThawsIfTheCommandIsKilled() throws IOException, InterruptedException {
        Process process =
                start(
                        "--seed=169",
                        "--rate=20",
                        "--members=3",
                        "--traffic=counters",
                        "--faults=hung-disk");
        try (BufferedReader lines = process.inputReader(StandardCharsets.UTF_8)) {
            String line;
            do {
                line = Objects.requireNonNull(lines.readLine(), "the command has ended");
                assumeFalse(line.startsWith("skipping hung-disk"), line);
            } while (!line.contains("hung-disk: m"));
            List<ProcessHandle> members = members();
            assertThat(members).hasSize(3);
            assertThat(
                            Eventually.awaitNoProblem(
                                    () -> waitsForFrozenDisk(members) ? null : "no write hangs"))
                    .isNull();
            process.destroyForcibly();
            for (ProcessHandle member : members) {
                member.onExit().join();
            }
        } finally {
            process.destroyForcibly();
        }
    }

    private static boolean waitsForFrozenDisk(List<ProcessHandle> members) throws IOException {
        for (ProcessHandle member : members) {
            try (Stream<Path> threads = Files.list(Path.of("/proc/" + member.pid() + "/task"))) {
                for (Path thread : threads.toList()) {
                    // Linux lets writers wait for a thaw on a lock of this kind.
                    if (Files.readString(thread.resolve("wchan")).startsWith("percpu_rwsem")) {
                        return true;
                    }
                }
            }
        }
        return false;
    }

    @Test
    void explainsAWrongFlagValue() throws IOException, InterruptedException {
        Process process = start("--traffic=rain");
        assertThat(output(process)).contains("unknown value \"rain\"", "counters");
        assertThat(process.waitFor()).isOne();
    }

    /** A killed process cannot clean up, so its reaper does. */
    @Test
    @Timeout(value = LIMIT_SECONDS, unit = TimeUnit.SECONDS)
    void noMemberSurvivesTheCommand() throws IOException, InterruptedException {
        Process process =
                start("--duration=5m", "--members=1", "--traffic=counters", "--faults=pause");
        try (BufferedReader lines =
                new BufferedReader(
                        new InputStreamReader(process.getInputStream(), StandardCharsets.UTF_8))) {
            List<ProcessHandle> members = List.of();
            while (members.isEmpty()) {
                assertThat(lines.readLine()).as("a line before any member runs").isNotNull();
                // The first fault is printed when the members serve.
                members = members();
            }
            process.destroyForcibly();
            for (ProcessHandle member : members) {
                member.onExit().join();
            }
            assertThat(members()).isEmpty();
        } finally {
            process.destroyForcibly();
        }
    }

    /** Processes whose data is in the folder of this test. */
    private List<ProcessHandle> members() {
        try (Stream<ProcessHandle> all = ProcessHandle.allProcesses()) {
            return all.filter(
                            process -> {
                                try {
                                    return Files.readString(
                                                    Path.of("/proc/" + process.pid() + "/cmdline"),
                                                    StandardCharsets.ISO_8859_1)
                                            .contains("--data-dir=" + folder.toAbsolutePath());
                                } catch (IOException _) {
                                    return false;
                                }
                            })
                    .toList();
        }
    }
}
