package dev.plinth.steward.statefulset;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.server.config.ConfigException;
import dev.plinth.server.config.ConfigRules;
import dev.plinth.server.config.FlagParser;
import dev.plinth.server.config.FlagTable;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.walio.io.LinuxDisk;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A pod's names, flags and volume. */
class PodTest {
    @Test
    void namesOfAllPodsFollowFromOne() throws ConfigException {
        PodNames names =
                PodNames.of("a-1-12", List.of("https://a-1-12.a-1-headless.shop.svc:2380"));
        assertThat(names.ownNumber()).isEqualTo(12);
        assertThat(names.url(0)).isEqualTo("https://a-1-0.a-1-headless.shop.svc:2380");
        assertThat(names.ordinalOf(at("https://a-1-3.a-1-headless.shop.svc:2380"))).isEqualTo(3);
        assertThat(names.ordinalOf(at("https://a-1-3.a-1-headless.bank.svc:2380")))
                .isEqualTo(PodNames.NO_POD);
    }

    private static ClusterMember at(String url) {
        return new ClusterMember(1, "", List.of(url), List.of(), false);
    }

    @ParameterizedTest
    @CsvSource({
        "--name=db, needs the pod's name as --name",
        "--name=db-1, whose host begins with \"db-1.\"",
        "--force-new-cluster, cannot be combined with --force-new-cluster",
        "--initial-cluster=db-0=http://db-0.db:2380, cannot be combined with --initial-cluster",
        "--force-new-cluster=false, KUBERNETES_SERVICE_HOST",
        "--wal-dir=, KUBERNETES_SERVICE_HOST",
        "--name=db-0, KUBERNETES_SERVICE_HOST"
    })
    void unfitSurroundingsAreNamed(String flag, String message) throws Exception {
        List<String> flags =
                List.of(
                        "--stateful-set",
                        "--name=db-0",
                        "--initial-advertise-peer-urls=http://db-0.db:2380",
                        flag);
        var values = new FlagParser(FlagTable.standard()).parse(flags).values();
        assertThatThrownBy(() ->
                        Pod.ofProcess(ConfigRules.buildConfig(values), Map.of(), QuietLog.create()))
                .isInstanceOf(ConfigException.class)
                .hasMessageContaining(message);
    }

    @Test
    void volumeKeepsTheFilesOfTheLatestFormerMember(@TempDir Path root) throws Exception {
        LinuxDisk disk = new LinuxDisk();
        DataDir dir = new DataDir(disk, root, null, QuietLog.create());
        PodVolume volume = new PodVolume(disk, dir, QuietLog.create());
        for (String name : List.of("first.wal", "second.wal")) {
            dir.prepare();
            Files.createFile(dir.wal().resolve(name));
            assertThat(volume.hasFiles()).isTrue();
            volume.putFilesAside();
            assertThat(volume.hasFiles()).isFalse();
        }
        dir.prepare();
        volume.putFilesAside();
        assertThat(dir.formerMember().resolve("wal").toFile().list()).containsExactly("second.wal");
    }
}
