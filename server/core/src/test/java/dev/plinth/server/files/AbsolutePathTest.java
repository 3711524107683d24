package dev.plinth.server.files;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class AbsolutePathTest {
    @TempDir private Path folder = Path.of("");

    @Test
    void dotsAfterAnOrdinaryNameAreRemoved() {
        assertThat(AbsolutePath.of(folder.resolve("./a/b/../../c/.")))
                .isEqualTo(folder.resolve("c"));
        assertThat(AbsolutePath.of(Path.of("/../a"))).isEqualTo(Path.of("/a"));
    }

    @Test
    void dotsAfterALinkStay() throws IOException {
        Files.createSymbolicLink(
                folder.resolve("link"), Files.createDirectories(folder.resolve("a/b/c")));
        assertThat(AbsolutePath.of(folder.resolve("link/./../../b/../d")))
                .isEqualTo(folder.resolve("link/../../d"));
        Path besideCurrent = Path.of("/proc/self/cwd/../a");
        assertThat(AbsolutePath.of(besideCurrent)).isEqualTo(besideCurrent);
    }
}
