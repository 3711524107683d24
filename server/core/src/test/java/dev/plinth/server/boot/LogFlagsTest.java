package dev.plinth.server.boot;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.server.boot.process.LogSetup;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.LogLevel;
import dev.plinth.server.observability.LogSink;
import dev.plinth.server.state.auth.Passwords;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Instant;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests flags for the log and for stored password hashes. */
class LogFlagsTest {
    @TempDir Path dir;

    private String written(String... flags) throws Exception {
        Path file = dir.resolve("log");
        Files.deleteIfExists(file);
        LogSink sink =
                new LogSink(
                        InstantSource.fixed(Instant.EPOCH),
                        ZoneOffset.UTC,
                        new LogSink.Settings(LogLevel.FATAL, LogSink.Format.JSON, List.of()));
        List<String> all = new ArrayList<>(List.of(flags));
        all.add("--log-outputs=" + file);
        LogSetup.configure(sink, WholeMember.config(all).log());
        Log log = new Log(sink, "");
        log.info("usual");
        log.warn("unusual");
        return Files.readString(file);
    }

    @Test
    void logFlagsSetFileLevelAndFormat() throws Exception {
        assertThat(written()).startsWith("{").contains("usual", "unusual");
        assertThat(written("--log-level=warn")).doesNotContain("\"usual\"").contains("unusual");
        assertThat(written("--log-format=console")).doesNotStartWith("{").contains("usual");
    }

    @Test
    void escapesCountInUrlsAndInRotatedPaths() throws Exception {
        LogSink sink =
                new LogSink(
                        InstantSource.fixed(Instant.EPOCH),
                        ZoneOffset.UTC,
                        new LogSink.Settings(LogLevel.FATAL, LogSink.Format.JSON, List.of()));
        String outputs = "--log-outputs=" + dir + "/a%20,file://" + dir + "/b%20+%";
        LogSetup.configure(sink, WholeMember.config(List.of(outputs)).log());
        assertThat(dir.toFile().list()).containsExactlyInAnyOrder("a%20", "b +%");
        assertThatThrownBy(() -> rotated("/donn%E9es")).hasMessageContaining("--log-outputs: ");
    }

    @Test
    void bcryptCostIsUsedInTheHash() throws Exception {
        for (int cost : List.of(4, 5)) {
            String hash = new Passwords(cost, new SecureRandom(), Runnable::run).hash("a");
            assertThat(new String(Base64.getDecoder().decode(hash), UTF_8))
                    .startsWith("$2a$0" + cost);
        }
    }

    @Test
    void levelsMayBeSpelledAsInEtcd() throws Exception {
        for (String level : List.of("WARN", "Warn", "warning")) {
            assertThat(written("--log-level=" + level))
                    .doesNotContain("\"usual\"")
                    .contains("unusual");
        }
    }

    @Test
    void rotationTakesOneFileBesideStreams() throws Exception {
        for (String outputs : List.of("a,stderr", "stdout,stderr,a", "stdout,stderr", "a,a")) {
            assertThat(rotated(outputs).rotation()).isNotNull();
        }
        for (String outputs : List.of("a,b", "stderr", "default")) {
            assertThatThrownBy(() -> rotated(outputs)).hasMessageContaining("single file path");
        }
    }

    private static ServerConfig.LogConfig rotated(String outputs) throws Exception {
        return WholeMember.config(List.of("--enable-log-rotation", "--log-outputs=" + outputs))
                .log();
    }
}
