package dev.plinth.launcher;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.walio.peers.Launcher;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests a release on a Linux without the GNU C library, such as Alpine: a root directory with
 * BusyBox and nothing else.
 */
class ForeignLibraryIT {
    private static final Path BUSYBOX = Path.of("/bin/busybox");
    private static final int LIMIT_SECONDS = 60;

    @TempDir private Path root = Path.of("");

    private record Ended(int code, String output) {}

    @BeforeEach
    void install() throws IOException, InterruptedException {
        Assumptions.assumeTrue(
                Files.isExecutable(BUSYBOX), "no " + BUSYBOX + ": install busybox-static");
        Path programs = Files.createDirectory(root.resolve("bin"));
        Files.copy(BUSYBOX, programs.resolve("busybox"));
        for (String name :
                List.of("sh", "basename", "dirname", "getconf", "grep", "readlink", "uname")) {
            Files.createSymbolicLink(programs.resolve(name), Path.of("busybox"));
        }
        Files.createFile(Files.createDirectory(root.resolve("dev")).resolve("null"));
        Ended tried = run("", "/bin/busybox", "true");
        Assumptions.assumeTrue(
                tried.code() == 0, "needs root and a static busybox: " + tried.output());

        // These folders make it a release for the launcher. Its Java needs glibc.
        Files.createDirectories(root.resolve("plinth/lib/modules"));
        Path launcher = Files.createDirectory(root.resolve("plinth/bin")).resolve("plinth");
        Files.copy(Launcher.ofProject(), launcher);
        Path sources = Launcher.ofProject().resolveSibling("server/launcher/src/main/sh");
        Path scripts = Files.createDirectory(root.resolve("plinth/lib/launcher"));
        try (DirectoryStream<Path> all = Files.newDirectoryStream(sources)) {
            for (Path source : all) {
                Files.copy(source, scripts.resolve(source.getFileName()));
            }
        }
        Path java = javaHome("plinth/runtime");
        Files.copy(Path.of(System.getProperty("java.home"), "bin", "java"), java);
    }

    /** Creates a Java 25 installation without the java program. Returns the program's path. */
    private Path javaHome(String folder) throws IOException {
        Path programs = Files.createDirectories(root.resolve(folder).resolve("bin"));
        Files.writeString(root.resolve(folder).resolve("release"), "JAVA_VERSION=\"25.0.1\"\n");
        return programs.resolve("java");
    }

    private Ended run(String javaHome, String... words) throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(List.of("chroot", root.toString()));
        command.addAll(List.of(words));
        ProcessBuilder builder = new ProcessBuilder(command).redirectErrorStream(true);
        builder.environment().put("JAVA_HOME", javaHome);
        builder.environment().put("PATH", "/usr/sbin:/usr/bin:/bin");
        Process process = builder.start();
        try {
            process.getOutputStream().close();
            String output =
                    new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
            assertThat(process.waitFor(LIMIT_SECONDS, TimeUnit.SECONDS)).as(output).isTrue();
            return new Ended(process.exitValue(), output);
        } finally {
            process.destroyForcibly();
        }
    }

    @Test
    void saysWhatTheSystemLacks() throws IOException, InterruptedException {
        for (String command : List.of("server", "ctl", "version")) {
            Ended ended = run("", "/plinth/bin/plinth", command);
            assertThat(ended.code()).as(ended.output()).isEqualTo(1);
            assertThat(ended.output().lines())
                    .singleElement()
                    .asString()
                    .startsWith("plinth: ")
                    .contains("glibc", "Debian", "JAVA_HOME");
        }
    }

    @Test
    void usesAJavaThatWasMadeForTheSystem() throws IOException, InterruptedException {
        Path java = javaHome("java");
        Files.writeString(java, "#!/bin/sh\necho started\n");
        Files.setPosixFilePermissions(java, PosixFilePermissions.fromString("rwxr-xr-x"));
        assertThat(run("/java", "/plinth/bin/plinth", "version"))
                .isEqualTo(new Ended(0, "started\n"));
    }
}
