package dev.plinth.server.audit;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class AuditFileTest {
    @TempDir private Path dir = Path.of("");

    private Path path() {
        return dir.resolve("audit.log");
    }

    private AuditFile open() throws IOException {
        return new AuditFile(path(), Long.MAX_VALUE, () -> {});
    }

    private static void write(AuditFile file, String text) throws IOException {
        file.write(ByteBuffer.wrap(text.getBytes(UTF_8)));
    }

    @Test
    void onlyTheOwnerMayReadANewFile() throws IOException {
        open().close();
        assertThat(Files.getPosixFilePermissions(path()))
                .isEqualTo(PosixFilePermissions.fromString("rw-------"));
    }

    @Test
    void followsItsNameWhenTheFileIsRenamedDeletedOrTruncated() throws IOException {
        try (AuditFile file = open()) {
            write(file, "1\n");
            Path aside = Files.move(path(), dir.resolve("audit.log.1"));
            Files.createFile(path());
            write(file, "2\n");
            assertThat(Files.readString(aside) + "|" + Files.readString(path()))
                    .isEqualTo("1\n|2\n");

            Files.delete(path());
            write(file, "3\n");
            assertThat(Files.readString(path())).isEqualTo("3\n");

            Files.write(path(), new byte[0]);
            write(file, "4\n");
            assertThat(Files.readString(path())).isEqualTo("4\n");
        }
    }

    @Test
    void rotatesAtItsSize() throws IOException {
        Path aside = dir.resolve("aside");
        try (AuditFile file = new AuditFile(path(), 4, () -> Files.move(path(), aside))) {
            for (String line : List.of("1\n", "2\n", "3\n")) {
                write(file, line);
            }
        }
        assertThat(Files.readString(aside) + "|" + Files.readString(path()))
                .isEqualTo("1\n2\n|3\n");
    }

    @Test
    void theRestOfALineGoesWhereItsStartIs() throws IOException {
        try (AuditFile file = open()) {
            write(file, "sta");
            Path aside = Files.move(path(), dir.resolve("audit.log.1"));
            write(file, "rt\nnext\nto");
            assertThat(Files.readString(aside) + "|" + Files.readString(path()))
                    .isEqualTo("start\n|next\nto");

            Files.write(path(), new byte[0]);
            write(file, "rn\nwhole\n");
            assertThat(Files.readString(path())).isEqualTo("whole\n");
        }
    }

    @Test
    void aLineThatAnEarlierProcessHasTornIsEnded() throws IOException {
        Files.writeString(path(), "tor");
        try (AuditFile file = open()) {
            write(file, "whole\n");
        }
        assertThat(Files.readString(path())).isEqualTo("tor\nwhole\n");
    }
}
