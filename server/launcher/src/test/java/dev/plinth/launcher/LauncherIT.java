package dev.plinth.launcher;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.tools.replay.TestServer;
import dev.plinth.walio.peers.Launcher;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Every command of the server once (the disk laboratory has its own tests), as the launcher starts
 * it: with its own flags, on the module path or the class path that a user gets. What runs in a
 * test's virtual machine, where all is one class path, can still fail there.
 */
@Tag("archive")
class LauncherIT {
    private static final int LIMIT_SECONDS = 60;

    @TempDir private Path folder = Path.of("");

    private record Ended(int code, String output) {}

    private Ended run(String... words) throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(List.of(Launcher.program().toString()));
        command.addAll(List.of(words));
        return run(command, Map.of());
    }

    private Ended run(List<String> command, Map<String, String> variables)
            throws IOException, InterruptedException {
        ProcessBuilder builder =
                new ProcessBuilder(command)
                        .directory(folder.toFile())
                        .redirectErrorStream(true)
                        .redirectInput(ProcessBuilder.Redirect.from(Path.of("/dev/null").toFile()));
        builder.environment().putAll(variables);
        Process process = builder.start();
        try {
            String output =
                    new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
            assertThat(process.waitFor(LIMIT_SECONDS, TimeUnit.SECONDS)).as(output).isTrue();
            return new Ended(process.exitValue(), output);
        } finally {
            process.destroyForcibly();
        }
    }

    private String done(String... words) throws IOException, InterruptedException {
        Ended ended = run(words);
        assertThat(ended.code()).as("%s\n%s", String.join(" ", words), ended.output()).isZero();
        return ended.output();
    }

    private static String address() {
        return "127.0.0.1:" + LoopbackPorts.free();
    }

    @Test
    void everyCommandExplainsItself() throws IOException, InterruptedException {
        for (String command :
                List.of(
                        "server",
                        "ctl",
                        "util",
                        "cluster",
                        "bolt",
                        "bench",
                        "torture",
                        "dump-db",
                        "dump-logs")) {
            assertThat(done(command, "--help")).as(command).containsIgnoringCase("usage");
        }
        assertThat(done("--help")).contains("server", "ctl", "util", "bolt", "bench");
        assertThat(done("version")).contains("3.7");
        assertThat(run("frobnicate").code()).isEqualTo(2);
    }

    /** {@code mvn verify} makes the archives, as does {@code ./plinth --archive-classes}. */
    @Test
    void serverAndCtlStartFromArchivesOfClasses() throws IOException, InterruptedException {
        assertLoadsFromArchive("version", "dev.plinth.server.boot.Main", "");
        assertLoadsFromArchive("version", "dev.plinth.server.boot.Main", "-XX:MaxRAM=512g");
        assertLoadsFromArchive("ctl version", "dev.plinth.tools.ctl.CtlTool", "");
    }

    private void assertLoadsFromArchive(String command, String className, String flags)
            throws IOException, InterruptedException {
        String options = "-Xlog:class+load " + flags;
        Ended ended = typed("\"$1\" " + command, Map.of("PLINTH_JAVA_OPTS", options));
        assertThat(ended.output().lines().filter(line -> line.contains(className + " source:")))
                .as("%s %s", command, flags)
                .singleElement()
                .asString()
                .contains("source: shared objects file");
    }

    @Test
    @Tag("main")
    void serverStartsWithoutToolsAndLaboratory() throws IOException, InterruptedException {
        Map<String, String> options = Map.of("PLINTH_TOOL_OPTS", "-XshowSettings:properties");
        assertThat(typed("\"$1\" server --version", options).output())
                .contains("plinth-server-core")
                .doesNotContain("plinth-server-tools", "plinth-proxy", "plinth-lab");
    }

    @Test
    void usersHeapMayBeLargerThanTheArchivesAllow() throws IOException, InterruptedException {
        for (String heap : List.of("-Xmx64g", "-XX:MaxRAM=128g -XX:MaxRAMPercentage=50")) {
            Map<String, String> options =
                    Map.of("PLINTH_JAVA_OPTS", heap, "PLINTH_TOOL_OPTS", "-Xlog:gc+init");
            assertThat(typed("\"$1\" version", options).output())
                    .contains("Heap Max Capacity: 64G")
                    .doesNotContain("warning");
        }
    }

    @Test
    void usersMayChooseTheCollectorAndASmallHeap() throws IOException, InterruptedException {
        for (String variable :
                List.of("PLINTH_JAVA_OPTS", "JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS")) {
            Map<String, String> options =
                    Map.of(
                            variable,
                            "-XX:+UseParallelGC -Xmx64m",
                            "PLINTH_TOOL_OPTS",
                            "-Xlog:gc,gc+init");
            for (String command : List.of("version", "ctl version", "util version")) {
                assertThat(typed("\"$1\" " + command, options).output())
                        .contains("Using Parallel", "Heap Max Capacity: 64M", "3.7")
                        .doesNotContain("warning");
            }
        }
    }

    @Test
    void theServersProcessHasTheNameThatStartedIt() throws IOException, InterruptedException {
        for (String name : List.of("etcd", "plinth")) {
            Path link = Files.createSymbolicLink(folder.resolve(name), Launcher.program());
            String client = "http://" + address();
            List<String> command = new ArrayList<>(List.of(link.toString()));
            command.addAll(name.equals("etcd") ? List.of() : List.of("server"));
            command.add("--data-dir=" + folder.resolve("data"));
            command.add("--listen-client-urls=" + client);
            command.add("--advertise-client-urls=" + client);
            command.add("--listen-peer-urls=http://" + address());
            try (TestServer server = TestServer.start(command, folder)) {
                server.awaitReady();
                assertThat(ProcessHandle.current().children().map(ProcessHandle::pid))
                        .map(pid -> Files.readString(Path.of("/proc/" + pid + "/comm")))
                        .contains(name + "\n");
                if (name.equals("etcd")) {
                    // The tests of a release use a wrapper, which starts it through another link.
                    boolean isWrapped = !Launcher.program().equals(Launcher.ofProject());
                    String path = isWrapped ? "/etcd" : link.toString();
                    assertThat(ProcessHandle.current().children().map(ProcessHandle::pid))
                            .map(pid -> Files.readString(Path.of("/proc/" + pid + "/cmdline")))
                            .anyMatch(line ->
                                    line.startsWith("etcd\0") && line.contains(path + "\0"));
                }
            }
        }
    }

    @Test
    void folderNameMayHaveBlanksAndPatterns() throws IOException, InterruptedException {
        Path home = Files.createDirectories(folder.resolve("my [new] plinth*"));
        Path program = Files.createDirectory(home.resolve("bin")).resolve("plinth");
        Files.copy(Launcher.ofProject(), program);
        Path libraries = Launcher.ofProject().resolveSibling("target/dist/lib");
        Files.createSymbolicLink(home.resolve("lib"), libraries);
        for (List<String> command : List.of(List.of("version"), List.of("ctl", "version"))) {
            List<String> words = new ArrayList<>(List.of(program.toString()));
            words.addAll(command);
            assertThat(run(words, Map.of()).output()).as("%s", command).contains("3.7");
        }
    }

    @Test
    void theStoreIsMeasuredByItself() throws IOException, InterruptedException {
        assertThat(done("bench", "mvcc", "put", "--total=200"))
                .contains("Summary:", "Requests/sec:");
        assertThat(done("bench", "compare", "--help")).contains("--members", "--fresh");
    }

    /** The shell types the words: this virtual machine may itself run without UTF-8. */
    private Ended typed(String line, Map<String, String> variables)
            throws IOException, InterruptedException {
        Path script = Files.writeString(folder.resolve("typed.sh"), line);
        return run(List.of("/bin/sh", script.toString(), Launcher.program().toString()), variables);
    }

    @Test
    void wordsVariablesAndPathsAreUtf8InAnyLocale() throws IOException, InterruptedException {
        Map<String, String> noLocale = Map.of("LC_ALL", "C");
        assertThat(typed("\"$1\" util snapshot status größe.db", noLocale).output())
                .isEqualTo("Error: stat größe.db: no such file or directory\n");
        String get = " \"$1\" ctl get k --endpoints=https://" + address();
        assertThat(typed("ETCDCTL_CACERT=größe.pem" + get, noLocale).output())
                .contains("größe.pem");
        assertThat(typed("\"$1\" server --heartbeat-interval=größe", noLocale).output())
                .startsWith("invalid value \"größe\" for flag -heartbeat-interval");
        assertThat(typed("\"$1\" dump-db list-bucket größe", noLocale).output())
                .contains("\"größe/member/snap/db\" does not exist");
    }

    /** Runs a command line on a terminal of its own; what it writes to it. */
    private String onTerminal(String... words) throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(List.of(Launcher.program().toString()));
        command.addAll(List.of(words));
        Process process =
                new ProcessBuilder("script", "-qec", String.join(" ", command), "/dev/null")
                        .directory(folder.toFile())
                        .redirectErrorStream(true)
                        .redirectInput(ProcessBuilder.Redirect.from(Path.of("/dev/null").toFile()))
                        .start();
        try {
            String output =
                    new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
            assertThat(process.waitFor(LIMIT_SECONDS, TimeUnit.SECONDS)).as(output).isTrue();
            assertThat(process.exitValue()).as(output).isZero();
            return output;
        } finally {
            process.destroyForcibly();
        }
    }

    /** The JVM would wait 300 ms for the poller of virtual threads when the command ends. */
    private void assertStartsNoPoller(String command) throws IOException, InterruptedException {
        assertThat(
                        typed("\"$1\" " + command, Map.of("PLINTH_TOOL_OPTS", "-Xlog:class+init"))
                                .output())
                .contains("Initializing 'dev/plinth/tools/ctl/CtlTool'")
                .doesNotContain("Initializing 'sun/nio/ch/Poller'");
    }

    private static String bar(String title) {
        return "\r\u001B\\[K[█░]{30} +\\d+%.* left  " + title + " ";
    }

    @Test
    void aSessionWithTheFilesOfOneMember() throws IOException, InterruptedException {
        String client = address();
        String peer = address();
        Path data = folder.resolve("data");
        try (TestServer server =
                TestServer.start(
                        List.of(
                                Launcher.program().toString(),
                                "server",
                                "--data-dir=" + data,
                                "--listen-client-urls=http://" + client,
                                "--advertise-client-urls=http://" + client,
                                "--listen-peer-urls=http://" + peer,
                                "--initial-advertise-peer-urls=http://" + peer,
                                "--initial-cluster=default=http://" + peer),
                        folder)) {
            server.awaitReady();
            String endpoint = "--endpoints=" + client;
            assertThat(done("ctl", endpoint, "put", "greeting", "hello")).isEqualTo("OK\n");
            assertThat(done("ctl", endpoint, "get", "greeting")).isEqualTo("greeting\nhello\n");
            assertStartsNoPoller("ctl " + endpoint + " endpoint health");
            assertThat(typed("\"$1\" ctl " + endpoint + " put closed <&-", Map.of()))
                    .isEqualTo(
                            new Ended(
                                    128,
                                    "Error: put command needs 1 argument and input from stdin or 2"
                                            + " arguments\n"));
            String child = " lock l -- sh -c 'echo \"<$LC_ALL$PLINTH_USER_LC_ALL>\"'";
            assertThat(typed("\"$1\" ctl " + endpoint + child, Map.of("LC_ALL", "C")).output())
                    .as("the user's programs run in the user's locale")
                    .contains("<C>");
            assertThat(done("ctl", endpoint, "snapshot", "save", "backup.db"))
                    .doesNotContain("\r", "\u001B");
            assertThat(onTerminal("ctl", endpoint, "snapshot", "save", "second.db"))
                    .containsPattern(bar("snapshot"));
            assertThat(onTerminal("bench", endpoint, "put", "--total=3000", "--rate=3000"))
                    .containsPattern(bar("bench"));
            server.stop();
        }

        assertThat(done("util", "snapshot", "status", "backup.db", "-w", "table"))
                .contains("REVISION");
        done("util", "snapshot", "restore", "backup.db", "--data-dir", "restored");
        assertThat(done("util", "hashkv", "restored/member/snap/db")).isNotBlank();
        assertThat(onTerminal("util", "snapshot", "restore", "backup.db", "--data-dir", "again"))
                .containsPattern(bar("restore"));
        assertThat(done("util", "defrag", "--data-dir", data.toString()))
                .doesNotContain("\r", "\u001B");
        assertThat(onTerminal("util", "defrag", "--data-dir", data.toString()))
                .containsPattern(bar("defrag"))
                .containsPattern("\r\u001B\\[K[^\r]*finished defragmenting");
        done("util", "verify", "--data-dir", data.toString());
        assertThat(
                        onTerminal(
                                "util",
                                "migrate",
                                "--data-dir",
                                data.toString(),
                                "--target-version",
                                "3.6"))
                .containsPattern(bar("migrate"));
        assertThat(done("util", "version")).contains("3.7");

        String db = data.resolve("member/snap/db").toString();
        assertThat(done("bolt", "check", db)).contains("OK");
        assertThat(done("bolt", "buckets", db)).contains("key\n");
        done("bolt", "map", db, "-o", "map.html");
        assertThat(folder.resolve("map.html")).isNotEmptyFile();
        assertThat(done("dump-db", "list-bucket", data.toString())).contains("key");
        assertThat(done("dump-db", "iterate-bucket", data.toString(), "key", "--decode"))
                .contains("greeting");
        assertThat(done("dump-logs", data.toString())).contains("greeting");
    }
}
