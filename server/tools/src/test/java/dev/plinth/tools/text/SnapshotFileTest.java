package dev.plinth.tools.text;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(60)
class SnapshotFileTest {
    /** Saves one snapshot, and begins another one that lasts until its input ends. */
    static final class Saver {
        private Saver() {}

        public static void main(String[] arguments) throws IOException {
            Path folder = Path.of(arguments[0]);
            try (SnapshotFile whole = new SnapshotFile(folder, "whole.db")) {
                whole.finish();
            }
            try (var _ = new SnapshotFile(folder, "half.db")) {
                System.out.println("saving");
                var _ = System.in.read();
            }
        }
    }

    @Test
    void aSignalRemovesOnlyTheUnfinishedFile(@TempDir Path folder) throws Exception {
        Process saver =
                new ProcessBuilder(
                                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                                "-cp",
                                System.getProperty("java.class.path"),
                                Saver.class.getName(),
                                folder.toString())
                        .redirectError(Redirect.DISCARD)
                        .start();
        try {
            assertThat(saver.inputReader().readLine()).isEqualTo("saving");
            assertThat(folder.resolve("half.db.part")).exists();

            // Unlike the process's own method, this leaves its input open.
            assertThat(saver.toHandle().destroy()).isTrue();

            assertThat(saver.waitFor()).isEqualTo(128 + 15);
            assertThat(folder.toFile().list()).containsExactly("whole.db");
        } finally {
            var _ = saver.destroyForcibly().waitFor();
        }
    }
}
