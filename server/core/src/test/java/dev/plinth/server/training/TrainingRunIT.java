package dev.plinth.server.training;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class TrainingRunIT {
    @TempDir Path dir;

    /** The installation of a package waits for the training. */
    @Test
    void endsWhenAMemberCannotStartWhileOthersRun() throws Exception {
        Files.writeString(dir.resolve("member1"), "not a directory");
        Path log = dir.resolve("log");
        Process training =
                new ProcessBuilder(
                                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                                "--enable-native-access=ALL-UNNAMED",
                                "--class-path",
                                System.getProperty("java.class.path"),
                                TrainingRun.class.getName(),
                                dir.toString(),
                                "no-jars",
                                "NoLoad")
                        .redirectErrorStream(true)
                        .redirectOutput(log.toFile())
                        .start();
        try {
            assertThat(training.waitFor(2, TimeUnit.MINUTES)).isTrue();
            assertThat(training.exitValue()).isEqualTo(1);
            assertThat(Files.readString(log)).contains("the training failed", "member1");
        } finally {
            training.destroyForcibly().waitFor();
        }
    }
}
