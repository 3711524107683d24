package dev.plinth.server.boot;

import static java.nio.charset.StandardCharsets.UTF_16;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.server.harness.Http;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.observability.LogLevel;
import dev.plinth.server.observability.LogSink;
import dev.plinth.server.state.auth.PasswordFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("slow")
class RootPasswordTest {
    @TempDir private Path dir;
    private final String endpoint = "127.0.0.1:" + LoopbackPorts.free();
    private final String peer = "http://127.0.0.1:" + LoopbackPorts.free();

    @Test
    void switchesAuthenticationOnOnce() throws Exception {
        try (EmbeddedMember _ = start()) {
            assertThat(Http.post(endpoint, "/v3/auth/user/add", login("old"))).contains("header");
        }
        try (EmbeddedMember _ = start(flag("\uFEFFfirst ü \r\n"))) {
            assertThat(Http.post(endpoint, "/v3/kv/put", "{\"key\":\"YQ==\"}"))
                    .contains("user name is empty");
            assertThat(authenticate("first ü ")).contains("\"token\"");
        }
        try (EmbeddedMember _ = start(flag("second"))) {
            assertThat(authenticate("second")).contains("authentication failed");
            assertThat(authenticate("first ü ")).contains("\"token\"");
        }
    }

    @Test
    void unusableFileIsNamedWithTheCause() throws Exception {
        Path file = dir.resolve("password");
        assertRefused(file, "no such file");
        assertRefused(Files.writeString(file, "\n"), "the file is empty");
        assertRefused(
                Files.writeString(file, "ü".repeat(37), UTF_8),
                "the password is longer than 72 bytes");
        assertRefused(Files.writeString(file, "a\nb\n"), "the file must have one line of UTF-8");
        assertRefused(Files.writeString(file, "a", UTF_16), "the file must have one line of UTF-8");
        assertRefused(
                Files.writeString(file, "a", UTF_16LE), "the file must have one line of UTF-8");
    }

    private static void assertRefused(Path file, String cause) {
        assertThatThrownBy(() -> PasswordFile.read("flag", file))
                .hasMessage("--flag=" + file + ": " + cause);
    }

    private String flag(String content) throws Exception {
        return "--root-password-file=" + Files.writeString(dir.resolve("password"), content);
    }

    private String authenticate(String password) {
        return Http.post(endpoint, "/v3/auth/authenticate", login(password));
    }

    private static String login(String password) {
        return "{\"name\":\"root\",\"password\":\"" + password + "\"}";
    }

    private EmbeddedMember start(String... more) throws Exception {
        List<String> flags =
                new ArrayList<>(
                        List.of(
                                "--data-dir=" + dir.resolve("data"),
                                "--listen-peer-urls=" + peer,
                                "--initial-advertise-peer-urls=" + peer,
                                "--listen-client-urls=http://" + endpoint,
                                "--advertise-client-urls=http://" + endpoint,
                                "--bcrypt-cost=4"));
        flags.addAll(List.of(more));
        var quiet = new LogSink.Settings(LogLevel.FATAL, LogSink.Format.JSON, List.of());
        EmbeddedMember member =
                EmbeddedMember.start(
                        flags, new LogSink(InstantSource.system(), ZoneOffset.UTC, quiet), _ -> {});
        member.awaitServing(Duration.ofMinutes(2));
        return member;
    }
}
