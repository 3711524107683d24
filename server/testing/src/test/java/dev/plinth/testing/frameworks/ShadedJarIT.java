package dev.plinth.testing.frameworks;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.harness.CommandRun;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.testing.TestAuthority;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import java.util.zip.ZipOutputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The shaded jars neither use nor replace anything of a project. This needs no downloads. */
class ShadedJarIT {
    private static final Pattern PREFIX = Pattern.compile("dev[./_]plinth[./_]shaded[./_]");
    private static final Pattern OWN =
            Pattern.compile(
                    "dev/plinth/(shaded|testing|client)/.*|META-INF/(MANIFEST.MF|licenses/.*"
                            + "|services/dev.plinth.shaded.*|native/libdev_plinth_shaded_.*)");

    private final Path shaded = Artefacts.jar("shaded");

    private static List<String> names(Path jar) throws IOException {
        try (ZipFile zip = new ZipFile(jar.toFile())) {
            return zip.stream().map(ZipEntry::getName).toList();
        }
    }

    @Test
    void noFileHasANameThatAnotherLibraryUses() throws IOException {
        assertThat(names(shaded).stream().filter(OWN.asMatchPredicate().negate())).isEmpty();
    }

    @Test
    void theOtherJarLacksOnlyTheClient() throws IOException {
        List<String> rest =
                names(shaded).stream()
                        .filter(name -> !name.contains("dev/plinth/client/"))
                        .toList();
        assertThat(names(Artefacts.jar("shaded-without-client"))).isEqualTo(rest);
    }

    @Test
    void licencesAndNoticesAreIncluded() throws IOException {
        assertThat(names(shaded).stream().filter(name -> name.startsWith("META-INF/licenses/")))
                .contains("META-INF/licenses/LICENSE", "META-INF/licenses/THIRD-PARTY")
                .anyMatch(name -> name.matches(".*/protobuf-java-.*/LICENSE"))
                .anyMatch(name -> name.matches(".*/bcprov-.*/LICENSE.*"))
                .anyMatch(name -> name.matches(".*/netty-tcnative-.*/NOTICE.*"));
    }

    /** No version of a library can be worse than one whose files are all broken. */
    @Test
    void worksBehindBrokenCopiesOfAllItsLibraries(@TempDir Path folder) throws IOException {
        Path broken = folder.resolve("broken.jar");
        try (var out =
                new ZipOutputStream(new BufferedOutputStream(Files.newOutputStream(broken)))) {
            out.setLevel(0);
            for (String name : names(shaded)) {
                String original = PREFIX.matcher(name).replaceFirst("");
                if (!original.equals(name)) {
                    out.putNextEntry(new ZipEntry(original));
                    out.write("broken\n".getBytes(StandardCharsets.UTF_8));
                }
            }
        }
        TestAuthority authority = new TestAuthority(folder, "ca");
        TestAuthority.Identity server = authority.issue("server", "server", "127.0.0.1");
        Path program = Artefacts.TOP.resolve("server/testing/target/test-classes");
        CommandRun run =
                CommandRun.of(
                                System.getProperty("java.home") + "/bin/java",
                                "-XX:TieredStopAtLevel=1",
                                "-XX:+UseSerialGC",
                                "--enable-native-access=ALL-UNNAMED",
                                "-cp",
                                broken + ":" + shaded + ":" + program,
                                ShadedProgram.class.getName(),
                                String.valueOf(LoopbackPorts.free()),
                                String.valueOf(LoopbackPorts.free()),
                                authority.certificate().toString(),
                                server.certificate().toString(),
                                server.key().toString())
                        .succeeded();
        System.out.println(run.stderr());
        assertThat(run.stdout())
                .contains(
                        "\"value\":\"dmFsdWU=\"",
                        "console: true",
                        "services: [one]",
                        "traces: PRI * HTTP/2.0",
                        "logging: class sun.util.logging.",
                        "libdev_plinth_shaded_netty_transport_native_epoll",
                        "libdev_plinth_shaded_netty_tcnative");
        assertThat(run.stderr()).doesNotContain("ClassFormatError", "ServiceConfigurationError");
    }
}
