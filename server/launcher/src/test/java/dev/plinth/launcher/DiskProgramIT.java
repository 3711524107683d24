package dev.plinth.launcher;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.harness.CommandRun;
import dev.plinth.walio.peers.Launcher;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** {@code plinth disk} with the libraries of the distribution. */
class DiskProgramIT {
    @Test
    void theLauncherFindsAllLibraries() {
        String launcher = Launcher.ofProject().toString();
        assertThat(CommandRun.of(launcher, "disk", "calls", "--seconds=0").succeeded().stdout())
                .contains("machine code", "FFM", "JNA, direct mapping");
    }

    /** The launcher puts all other folders on the path of servers. */
    @Test
    void onlyTheFolderOfThisProgramHasJna() throws IOException {
        Path libraries = Launcher.ofProject().resolveSibling("target/dist/lib");
        try (Stream<Path> files = Files.walk(libraries)) {
            assertThat(files.filter(file -> file.getFileName().toString().startsWith("jna-")))
                    .isNotEmpty()
                    .allSatisfy(jna -> assertThat(jna).hasParent(libraries.resolve("disk")));
        }
    }
}
