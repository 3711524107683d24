package dev.plinth.server.interop;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_16;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.config.ConfigException;
import dev.plinth.server.config.ConfigFile;
import dev.plinth.server.config.ConfigRules;
import dev.plinth.server.config.FlagTable;
import dev.plinth.server.harness.CommandRun;
import dev.plinth.walio.peers.Peers;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Has the real etcd and Plinth read realistic configuration files. The files contain timeouts that
 * contradict each other, so both programs exit with a message that shows the values they have read.
 */
class ConfigFileIT {
    private static final String READ = "should be at least as 5 times as";
    private static final String REST = "election-timeout: 100\n";

    @TempDir Path dir;

    @Test
    void readsTheSameValuesAsEtcd() throws Exception {
        Map<String, Charset> files = new LinkedHashMap<>();
        files.put("heartbeat-interval: 8e3\nelection-timeout: 1_000\n", UTF_8);
        files.put("heartbeat-interval: 0100\nelection-timeout: 0x10\n", UTF_8);
        files.put("heartbeat-interval: 50\nheartbeat-interval: 77\n" + REST, UTF_8);
        files.put("heartbeat-interval: 50\nHeartbeat-Interval: 77\n" + REST, UTF_8);
        files.put("\ufeffheartbeat-interval: 77\n" + REST, UTF_8);
        files.put("heartbeat-interval: 77\r\nelection-timeout: 100\r\n", UTF_16);
        files.put("heartbeat-interval: 77\r\nelection-timeout: 100\r\n", UTF_8);
        files.put("heartbeat-interval:\t77\nelection-timeout: 100\t# c\n", UTF_8);
        files.put(
                "heartbeat-interval: 77\npre-vote: yes\nstrict-reconfig-check: off\n" + REST,
                UTF_8);
        files.put("---\nheartbeat-interval: 77\n" + REST + "---\nheartbeat-interval: 78\n", UTF_8);
        files.put("x: &a\n  heartbeat-interval: 77\n<<: *a\n" + REST, UTF_8);
        files.put("heartbeat-interval: ~\n" + REST, UTF_8);
        files.put("%YAML 1.1\n---\nheartbeat-interval: 77\n" + REST, UTF_8);
        for (Map.Entry<String, Charset> file : files.entrySet()) {
            byte[] bytes = file.getKey().getBytes(file.getValue());
            String ours = ours(bytes);
            assertThat(ours).as(file.getKey()).contains(READ);
            assertThat(etcds(bytes)).as(file.getKey()).contains(ours);
        }
    }

    @Test
    void refusesTheSameFilesAsEtcd() throws Exception {
        Map<String, Charset> files = new LinkedHashMap<>();
        files.put("heartbeat-interval: 8.5\n" + REST, UTF_8);
        files.put("socket-options:\n\treuse-port: true\nheartbeat-interval: 77\n" + REST, UTF_8);
        files.put("name: \u00e4\nheartbeat-interval: 77\n" + REST, ISO_8859_1);
        files.put("heartbeat-interval:77\nelection-timeout:100\n", UTF_8);
        files.put("name: @x\nheartbeat-interval: 77\n" + REST, UTF_8);
        for (Map.Entry<String, Charset> file : files.entrySet()) {
            byte[] bytes = file.getKey().getBytes(file.getValue());
            assertThat(ours(bytes)).as(file.getKey()).contains("line ").doesNotContain(READ);
            assertThat(etcds(bytes)).as(file.getKey()).doesNotContain(READ);
        }
    }

    private static String ours(byte[] file) {
        try {
            var _ = ConfigRules.buildConfig(ConfigFile.read(file, FlagTable.standard()));
            return "accepted";
        } catch (ConfigException e) {
            return String.valueOf(e.getMessage());
        }
    }

    private String etcds(byte[] file) throws Exception {
        Path path = dir.resolve("etcd.yaml");
        Files.write(path, file);
        CommandRun run = CommandRun.of(Peers.etcd().toString(), "--config-file", path.toString());
        assertThat(run.exitCode()).isEqualTo(1);
        return run.stdout() + run.stderr();
    }
}
