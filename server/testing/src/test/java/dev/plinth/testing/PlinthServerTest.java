package dev.plinth.testing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.client.Bytes;
import dev.plinth.client.CallOptions;
import dev.plinth.client.EtcdException;
import dev.plinth.client.PlinthClient;
import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(value = 2, unit = TimeUnit.MINUTES)
class PlinthServerTest {
    private static final Bytes KEY = Bytes.of("k");

    /** Other JVMs have such folders too, so only the log tells which one is this server's. */
    private static Path temporaryFolder(ByteArrayOutputStream log) {
        Matcher name =
                Pattern.compile("plinth-test\\d+").matcher(log.toString(StandardCharsets.UTF_8));
        assertThat(name.find()).isTrue();
        return Path.of(System.getProperty("java.io.tmpdir"), name.group());
    }

    @Test
    void servesWhenItIsStartedAndLeavesNothingBehind() {
        ByteArrayOutputStream log = new ByteArrayOutputStream();
        String endpoint;
        try (PlinthServer server = PlinthServer.builder().log(log).start()) {
            endpoint = server.endpoint();
            server.client().kv().put(KEY, Bytes.of("v"));
            assertThat(server.client().kv().get(KEY).orElseThrow().value())
                    .isEqualTo(Bytes.of("v"));
            assertThat(temporaryFolder(log)).isNotEmptyDirectory();
        }
        assertThat(temporaryFolder(log)).doesNotExist();
        try (PlinthClient late = PlinthClient.of(endpoint)) {
            PlinthClient hasty =
                    late.with(CallOptions.DEFAULT.withDeadline(Duration.ofMillis(100)));
            assertThatThrownBy(() -> hasty.kv().get(KEY))
                    .isInstanceOf(EtcdException.DeadlineExceeded.class);
        }
    }

    @Test
    void severalServersAreStrangers() {
        try (PlinthServer one = PlinthServer.start();
                PlinthServer two = PlinthServer.start()) {
            one.client().kv().put(KEY, Bytes.of("1"));
            assertThat(two.client().kv().get(KEY)).isEmpty();
        }
    }

    @Test
    void aClusterLosesAMemberAndGoesOn() {
        try (PlinthServer server = PlinthServer.builder().members(3).start()) {
            assertThat(server.endpoints()).hasSize(3);
            server.client().kv().put(KEY, Bytes.of("1"));
            server.stopMember(0);
            assertThat(server.client().kv().get(KEY).orElseThrow().value())
                    .isEqualTo(Bytes.of("1"));
            server.startMember(0);
            try (PlinthClient first = PlinthClient.of(server.endpoint())) {
                assertThat(first.kv().get(KEY).orElseThrow().value()).isEqualTo(Bytes.of("1"));
            }
            assertThatThrownBy(() -> server.startMember(0))
                    .isInstanceOf(IllegalStateException.class);
        }
    }

    @Test
    void dataInAFolderOfOnesOwnIsFoundAgain(@TempDir Path folder) {
        PlinthServer.Builder builder = PlinthServer.builder().dataDir(folder).durable();
        try (PlinthServer server = builder.start()) {
            server.client().kv().put(KEY, Bytes.of("kept"));
        }
        assertThat(folder.resolve("m1/member/wal")).isDirectory();
        try (PlinthServer server = builder.start()) {
            assertThat(server.client().kv().get(KEY).orElseThrow().value())
                    .isEqualTo(Bytes.of("kept"));
        }
    }

    @Test
    void flagsReachTheMemberAndItsLogTheTest() {
        ByteArrayOutputStream log = new ByteArrayOutputStream();
        try (PlinthServer server =
                PlinthServer.builder().flag("max-txn-ops", "1").log(log).start()) {
            assertThat(server.client().kv().get(KEY)).isEmpty();
        }
        assertThat(log.toString(StandardCharsets.UTF_8)).contains("starting an etcd server");
        assertThatThrownBy(() -> PlinthServer.builder().flag("no-such", "1").start())
                .isInstanceOf(IllegalStateException.class)
                .hasRootCauseMessage("flag provided but not defined: -no-such");
    }
}
