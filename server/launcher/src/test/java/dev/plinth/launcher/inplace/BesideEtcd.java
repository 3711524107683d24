package dev.plinth.launcher.inplace;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.testing.TestAuthority;
import dev.plinth.walio.peers.Launcher;
import dev.plinth.walio.peers.Peers;
import dev.plinth.walio.peers.Sizes;
import java.io.IOException;
import java.math.BigInteger;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs each {@link Scenario} with etcd and with Plinth. It must work with etcd. Plinth must print
 * the same, or refuse in one line and leave the files alone.
 *
 * <p>Without {@code -Dplinth.full=true}, it runs one scenario with a member and three others, which
 * {@code -Dplinth.seed} chooses. {@code -Dplinth.only=PATTERN} chooses scenarios by name.
 */
abstract class BesideEtcd {
    private static final int LIMIT_SECONDS = 120;
    private static final int PORTS = 6;
    private static final Path RESOURCES =
            Launcher.ofProject().resolveSibling("server/launcher/src/test/resources/inplace");

    @TempDir private Path root = Path.of("");

    private record Outcome(int code, String output, String errors, String changed) {}

    abstract List<Scenario> scenarios();

    /** Adds to the files that the scripts find in {@code $FILES}. */
    void prepare(Path files) throws IOException {}

    @TestFactory
    Stream<DynamicTest> plinthDoesWhatEtcdDoes() throws Exception {
        Path files = Files.createDirectory(root.resolve("files"));
        TestAuthority authority = new TestAuthority(files, "test");
        var _ = authority.issue("member", "member", "127.0.0.1");
        authority.revoke(files.resolve("revoked.pem"), BigInteger.TEN);
        prepare(files);
        int targetPort = LoopbackPorts.free(PORTS);
        Path folder = Files.createDirectory(root.resolve("target"));
        Process target = start("run_target", /* isPlinth= */ false, folder, targetPort, targetPort);
        return chosen().stream()
                .map(each -> DynamicTest.dynamicTest(each.name(), () -> compare(each, targetPort)))
                .onClose(() -> end(target));
    }

    private List<Scenario> chosen() {
        List<Scenario> all = new ArrayList<>(scenarios());
        String only = System.getProperty("plinth.only");
        if (only != null) {
            all.removeIf(each -> !Pattern.compile(only).matcher(each.name()).find());
        }
        if (only != null || Sizes.isFull()) {
            return all;
        }
        all.removeIf(Scenario::needsMachine);
        Collections.shuffle(all, new Random(Long.getLong("plinth.seed", 1)));
        return Stream.concat(
                        all.stream().filter(Scenario::startsMember).limit(1),
                        all.stream().filter(each -> !each.startsMember()).limit(3))
                .toList();
    }

    private void compare(Scenario scenario, int targetPort) throws Exception {
        assumeTrue(
                !scenario.needsMachine() || "root".equals(System.getProperty("user.name")),
                "needs root");
        Outcome etcd = run(scenario, /* isPlinth= */ false, targetPort);
        assertThat(etcd.code()).as("%s: etcd fails: %s", scenario.name(), etcd).isZero();
        Outcome plinth = run(scenario, /* isPlinth= */ true, targetPort);
        String about = scenario.name() + ": " + plinth;
        assertThat(plinth.errors()).as(about).doesNotContain("\tat ");
        if (scenario.refusal().isEmpty()) {
            assertThat(plinth.code()).as(about).isZero();
            assertThat(plinth.output()).as(about).isEqualTo(etcd.output());
        } else {
            assertThat(plinth.code()).as(about).isNotZero();
            assertThat(plinth.changed()).as(about).isEmpty();
            assertThat(complaints(plinth.errors()))
                    .as(about)
                    .singleElement()
                    .asString()
                    .containsPattern(scenario.refusal());
        }
    }

    /** The shell mentions a deleted directory before the launcher's first line runs. */
    private static Stream<String> complaints(String errors) {
        return errors.lines()
                .filter(line -> !line.contains("\tinfo\t") && !line.contains("getcwd"));
    }

    private Outcome run(Scenario scenario, boolean isPlinth, int targetPort) throws Exception {
        Path folder = Files.createTempDirectory(root, "run");
        String script = "await_target\n" + scenario.script();
        Process shell = start(script, isPlinth, folder, LoopbackPorts.free(PORTS), targetPort);
        boolean hasEnded = shell.waitFor(LIMIT_SECONDS, TimeUnit.SECONDS);
        end(shell);
        String errors = read(folder.resolve("errors"));
        return new Outcome(
                hasEnded ? shell.exitValue() : -1,
                read(folder.resolve("output")),
                errors.replaceAll("(?m)^.\"level\":\"info\".*\n", "")
                        + read(folder.resolve("script-errors")),
                read(folder.resolve("changed")));
    }

    private Process start(String script, boolean isPlinth, Path folder, int port, int targetPort)
            throws IOException {
        Path bin = Files.createDirectory(folder.resolve("bin"));
        for (Path peer : List.of(Peers.etcd(), Peers.etcdctl(), Peers.etcdutl())) {
            Files.createSymbolicLink(
                    bin.resolve(peer.getFileName()), isPlinth ? Launcher.program() : peer);
        }
        Path file =
                Files.writeString(
                        folder.resolve("script"), ". \"$RESOURCES/prelude.sh\"\n" + script);
        ProcessBuilder builder =
                new ProcessBuilder("bash", file.toString())
                        .directory(Files.createDirectory(folder.resolve("work")).toFile())
                        .redirectInput(Path.of("/dev/null").toFile())
                        .redirectOutput(folder.resolve("output").toFile())
                        .redirectError(folder.resolve("script-errors").toFile());
        builder.environment()
                .putAll(
                        Map.of(
                                "OUT", folder.toString(),
                                "FILES", root.resolve("files").toString(),
                                "RESOURCES", RESOURCES.toString(),
                                "CHECKOUT", Launcher.ofProject().resolveSibling("").toString(),
                                "PEERS", Peers.etcd().resolveSibling("").toString(),
                                "PLINTH", isPlinth ? Launcher.program().toString() : "",
                                "JAVA_HOME", System.getProperty("java.home"),
                                "PORT", String.valueOf(port),
                                "TARGET_PORT", String.valueOf(targetPort)));
        return builder.start();
    }

    private static void end(Process shell) {
        List<ProcessHandle> others = shell.descendants().toList();
        shell.destroyForcibly().onExit().join();
        others.forEach(ProcessHandle::destroyForcibly);
    }

    private static String read(Path file) throws IOException {
        return Files.exists(file) ? Files.readString(file, ISO_8859_1) : "";
    }
}
