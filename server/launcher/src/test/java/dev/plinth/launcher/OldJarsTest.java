package dev.plinth.launcher;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.harness.CommandRun;
import dev.plinth.walio.peers.Launcher;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.FieldSource;

/** A build removes the jars of the previous one from target/dist if their names may change. */
class OldJarsTest {
    private static final List<String> POMS =
            List.of("pom.xml", "walio/pom.xml", "server/core/pom.xml");
    private static final String JAR = "target/dist/lib/classpath/some-1.0.jar";

    @TempDir Path checkout;

    @BeforeEach
    void makeCheckout() throws IOException {
        for (String pom : POMS) {
            write(pom, "<project/>");
        }
    }

    @Test
    void jarsStayIfNothingHasChanged() throws IOException {
        build("1.0");
        prepare("1.0");
        assertThat(checkout.resolve(JAR)).exists();
    }

    @Test
    void jarsOfAnotherVersionAreRemoved() throws IOException {
        build("1.0");
        prepare("1.1");
        assertThat(checkout.resolve(JAR)).doesNotExist();
    }

    @ParameterizedTest
    @FieldSource("POMS")
    void jarsAreRemovedAfterAChangeOf(String pom) throws IOException {
        build("1.0");
        write(pom, "<project></project>");
        prepare("1.0");
        assertThat(checkout.resolve(JAR)).doesNotExist();
    }

    @Test
    void jarsOfAReleaseThatLacksThisStepAreRemoved() throws IOException {
        write(JAR, "");
        prepare("1.0");
        assertThat(checkout.resolve(JAR)).doesNotExist();
    }

    private void build(String version) throws IOException {
        prepare(version);
        write(JAR, "");
    }

    private void prepare(String version) {
        Path script = Launcher.ofProject().resolveSibling("server/launcher/prepare");
        var _ = CommandRun.of(script.toString(), checkout.toString(), version).succeeded();
    }

    private void write(String file, String content) throws IOException {
        Path path = checkout.resolve(file);
        Files.createDirectories(path.getParent());
        Files.writeString(path, content);
    }
}
