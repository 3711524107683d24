package dev.plinth.server.files;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DataDirPathTest {
    @TempDir private Path folder = Path.of("");

    @Test
    void aMemberIsFoundUnderEitherMeaningOfDotsAfterALink() throws IOException {
        Files.createSymbolicLink(
                folder.resolve("link"), Files.createDirectories(folder.resolve("a/b")));
        Path given = folder.resolve("link/../data");
        assertThat(DataDirPath.locate(given)).isEqualTo(folder.resolve("data"));

        Path forLinux = Files.createDirectories(folder.resolve("a/data/member"));
        assertThat(DataDirPath.locate(given)).isEqualTo(given);

        Files.createDirectories(folder.resolve("data/member"));
        assertThatThrownBy(() -> DataDirPath.locate(given))
                .hasMessageContaining("both have a member");
        assertThat(DataDirPath.locate(folder.resolve("a/../data")).resolve("member")).isDirectory();

        Files.delete(forLinux);
        assertThat(DataDirPath.locate(given)).isEqualTo(folder.resolve("data"));
    }
}
