package dev.plinth.launcher;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.walio.peers.Launcher;
import java.io.BufferedReader;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The first commands in a checkout where nothing is built, with stand-ins for Maven and Java. */
@Timeout(60)
class NewCheckoutTest {
    private static final String BUILDS = "the project is not built yet";
    private static final String WAITS = "another plinth command is building";

    private static final String PROGRESS = "plinth: [2/14] walio";
    private static final String SCRIPTS = "server/launcher/src/main/sh";
    private static final String SOURCE = "raft/src/main/Log.java";
    private static final String CACHED = "uses the cache";

    /** Tells that it runs, then builds when the test has written to the pipe. */
    private static final String MAVEN =
            """
            #!/bin/sh
            read -r outcome <go
            for folder in classpath modules tools; do
              mkdir -p "target/dist/lib/$folder"
              : >"target/dist/lib/$folder/some.jar"
            done
            echo '[INFO] Building Plinth walio: system calls 1.0    [2/14]'
            [ "$outcome" = 0 ] || { echo '[ERROR] a mistake'; exit 1; }
            : >target/dist/built
            """;

    /** Stands in for the training in the background, which would outlive a test. */
    private static final String NICE =
            """
            #!/bin/sh
            echo "$2" >trained
            """;

    /** In a training run, writes its environment in place of the cache. */
    private static final String JAVA =
            """
            #!/bin/sh
            for word; do
              case "$word" in
                -XX:AOTCacheOutput=*) env >"${word#*=}" ;;
                -XX:+IgnoreUnrecognizedVMOptions) echo "skips unknown flags" ;;
                -XX:AOTCache=*) echo "uses the cache" ;;
              esac
            done
            echo started
            """;

    @TempDir private Path checkout = Path.of("");

    @BeforeEach
    void makeCheckout() throws IOException, InterruptedException {
        Files.copy(Launcher.ofProject(), checkout.resolve("plinth"));
        Path scripts = Files.createDirectories(checkout.resolve(SCRIPTS));
        try (DirectoryStream<Path> all =
                Files.newDirectoryStream(Launcher.ofProject().resolveSibling(SCRIPTS))) {
            for (Path source : all) {
                Files.copy(source, scripts.resolve(source.getFileName()));
            }
        }
        Files.createDirectories(checkout.resolve(SOURCE).getParent());
        Files.createFile(checkout.resolve(SOURCE));
        Path java = Files.createDirectories(checkout.resolve("jdk/bin"));
        Files.writeString(checkout.resolve("jdk/release"), "JAVA_VERSION=\"25.0.1\"\n");
        script(java.resolve("java"), JAVA);
        script(Files.createDirectory(checkout.resolve("tools")).resolve("mvn"), MAVEN);
        script(checkout.resolve("tools/nice"), NICE);
        Process pipe =
                new ProcessBuilder("mkfifo", "go", "trained").directory(checkout.toFile()).start();
        assertThat(pipe.waitFor()).isZero();
    }

    private static void script(Path file, String text) throws IOException {
        Files.writeString(file, text);
        assertThat(file.toFile().setExecutable(true)).isTrue();
    }

    private Process start() throws IOException {
        return start("version", Map.of());
    }

    private Process start(String word, Map<String, String> variables) throws IOException {
        ProcessBuilder command =
                new ProcessBuilder(checkout.resolve("plinth").toString(), word)
                        .redirectErrorStream(true);
        command.environment().remove("PLINTH_BUILD");
        command.environment().putAll(variables);
        command.environment().put("JAVA_HOME", checkout.resolve("jdk").toString());
        command.environment()
                .merge(
                        "PATH",
                        checkout.resolve("tools").toString(),
                        (old, ours) -> ours + ":" + old);
        return command.start();
    }

    private void endBuild(int code) throws IOException {
        Files.writeString(checkout.resolve("go"), code + "\n");
        if (code == 0) {
            assertThat(Files.readAllLines(checkout.resolve("trained"))).containsExactly("train");
        }
    }

    private static List<String> rest(BufferedReader output, Process command)
            throws InterruptedException {
        List<String> lines = new ArrayList<>(output.lines().toList());
        assertThat(command.waitFor(10, TimeUnit.SECONDS)).isTrue();
        return lines;
    }

    @Test
    void twoCommandsBuildOnce() throws IOException, InterruptedException {
        Process first = start();
        BufferedReader firstOutput = first.inputReader();
        assertThat(firstOutput.readLine()).contains(BUILDS);
        Process second = start();
        BufferedReader secondOutput = second.inputReader();
        assertThat(secondOutput.readLine()).contains(WAITS);
        endBuild(0);
        assertThat(rest(firstOutput, first)).containsExactly(PROGRESS, "started");
        assertThat(rest(secondOutput, second)).containsExactly("started");
        assertThat(first.exitValue() + second.exitValue()).isZero();
    }

    @Test
    void trainStartsNoSecondTrainingAfterItsBuild() throws IOException, InterruptedException {
        // Nobody reads this pipe here, so a second training would wait for ever.
        Files.delete(checkout.resolve("trained"));
        Process command = start("train", Map.of());
        Files.writeString(checkout.resolve("go"), "0\n");
        assertThat(rest(command.inputReader(), command)).contains(PROGRESS);
        assertThat(checkout.resolve("target/dist/lib/server.aot")).exists();
        assertThat(checkout.resolve("target/training.log")).doesNotExist();
    }

    @Test
    void aBuildThatFailedIsDoneAgain() throws IOException, InterruptedException {
        Process failed = start();
        BufferedReader output = failed.inputReader();
        assertThat(output.readLine()).contains(BUILDS);
        endBuild(1);
        assertThat(rest(output, failed))
                .containsExactly(
                        PROGRESS,
                        "[ERROR] a mistake",
                        "plinth: the build failed; see "
                                + checkout.toRealPath().resolve("target/build.log"));
        assertThat(failed.exitValue()).isEqualTo(1);

        Process next = start();
        output = next.inputReader();
        assertThat(output.readLine()).as("a half-filled target/dist is there").contains(BUILDS);
        endBuild(0);
        assertThat(rest(output, next)).containsExactly(PROGRESS, "started");
    }

    @Test
    void changedSourceIsBuiltBeforeItRuns() throws IOException, InterruptedException {
        build();
        backdateBuild();
        assertThat(run("version", Map.of())).containsExactly("started");

        Files.writeString(checkout.resolve(SOURCE), "changed");
        assertThat(run("version", Map.of("PLINTH_BUILD", "off"))).containsExactly("started");
        Files.createFile(lib("classpath/old-version.jar"));
        assertBuildsAgain(SOURCE);
        assertThat(lib("classpath/old-version.jar")).doesNotExist();
    }

    @Test
    void deletedSourceCountsAsAChange() throws IOException, InterruptedException {
        build();
        backdateBuild();
        Files.delete(checkout.resolve(SOURCE));
        assertBuildsAgain("raft/src/main");
    }

    /** A change within the same tick of the file system's clock would not be newer. */
    private void backdateBuild() throws IOException {
        for (String top :
                List.of("raft/src/main", "server/launcher/src/main", "target/dist/built")) {
            try (Stream<Path> files = Files.walk(checkout.resolve(top))) {
                for (Path file : files.toList()) {
                    Files.setLastModifiedTime(file, FileTime.fromMillis(0));
                }
            }
        }
    }

    private void assertBuildsAgain(String changed) throws IOException, InterruptedException {
        Process next = start();
        BufferedReader output = next.inputReader();
        assertThat(output.readLine())
                .isEqualTo("plinth: " + changed + " has changed; building again");
        endBuild(0);
        assertThat(rest(output, next)).containsExactly(PROGRESS, "started");
    }

    /** The virtual machine would take the old classes from the cache. */
    @Test
    void changedLibrariesAreNotRunFromTheCache() throws IOException, InterruptedException {
        buildAndTrain(Map.of());
        Files.writeString(lib("classpath/some.jar"), "changed");
        Process next = start();
        assertThat(rest(next.inputReader(), next)).containsExactly("started");
    }

    @Test
    void aLaterJavaRunsWithoutTheCacheOfAnother() throws IOException, InterruptedException {
        buildAndTrain(Map.of());
        Files.writeString(checkout.resolve("jdk/release"), "A=\"b\"\nJAVA_VERSION=\"28-ea\"");
        assertThat(run("version", Map.of())).containsExactly("skips unknown flags", "started");
    }

    /** Container engines link equal files, and report other owners, modes and block counts. */
    @Test
    void cacheSurvivesAnotherWayOfStoringTheLibraries() throws IOException, InterruptedException {
        buildAndTrain(Map.of());
        Files.createLink(checkout.resolve("same.jar"), lib("classpath/some.jar"));
        assertThat(lib("tools/some.jar").toFile().setReadOnly()).isTrue();
        Process next = start();
        assertThat(rest(next.inputReader(), next)).containsExactly(CACHED, "started");
    }

    /** With these, a member of the training would open the files of the user's member. */
    @Test
    void trainingDoesNotSeeTheSettingsOfARealMember() throws IOException, InterruptedException {
        buildAndTrain(
                Map.of(
                        "ETCD_CONFIG_FILE", "real.yaml",
                        "ETCD_WAL_DIR", "real wal",
                        "ETCDCTL_USER", "root:secret",
                        "NOTIFY_SOCKET", "@systemd"));
        for (String cache : List.of("server.aot", "ctl.aot")) {
            assertThat(Files.readAllLines(lib(cache)).stream().map(line -> line.split("=", 2)[0]))
                    .contains("PATH")
                    .doesNotContain(
                            "ETCD_CONFIG_FILE", "ETCD_WAL_DIR", "ETCDCTL_USER", "NOTIFY_SOCKET");
        }
    }

    private void build() throws IOException, InterruptedException {
        Process first = start();
        BufferedReader output = first.inputReader();
        assertThat(output.readLine()).contains(BUILDS);
        endBuild(0);
        assertThat(rest(output, first)).containsExactly(PROGRESS, "started");
    }

    private void buildAndTrain(Map<String, String> variables)
            throws IOException, InterruptedException {
        build();
        assertThat(run("train", variables)).isEmpty();
        assertThat(run("version", Map.of())).containsExactly(CACHED, "started");
    }

    private List<String> run(String word, Map<String, String> variables)
            throws IOException, InterruptedException {
        Process command = start(word, variables);
        return rest(command.inputReader(), command);
    }

    private Path lib(String name) {
        return checkout.resolve("target/dist/lib").resolve(name);
    }
}
