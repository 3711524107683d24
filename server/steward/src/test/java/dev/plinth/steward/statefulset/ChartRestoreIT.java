package dev.plinth.steward.statefulset;

import static dev.plinth.steward.statefulset.Release.at;
import static dev.plinth.steward.statefulset.Release.list;
import static dev.plinth.steward.statefulset.Release.text;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.Gson;
import com.google.gson.JsonElement;
import dev.plinth.server.harness.CommandRun;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.harness.ServerProcess;
import dev.plinth.walio.peers.Launcher;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.snakeyaml.engine.v2.api.Load;
import org.snakeyaml.engine.v2.api.LoadSettings;

/** Runs the chart's init container, with folders for its volumes, and then a member on them. */
class ChartRestoreIT {
    private static final String BACKUP =
            "backup.url=file:///backup/db,backup.existingClaim=backups";
    private static final String VALUES = BACKUP + ",backup.restore.enabled=true";

    @TempDir Path dir;

    private final int port = LoopbackPorts.free(4);

    private static JsonElement pod(String values) {
        String yaml =
                ChartValuesIT.helm(
                                "template",
                                values,
                                "--name-template=db",
                                "-s",
                                "templates/statefulset.yaml")
                        .succeeded()
                        .stdout();
        return at(
                new Gson()
                        .toJsonTree(new Load(LoadSettings.builder().build()).loadFromString(yaml)),
                "spec.template.spec");
    }

    private ServerProcess start(Path data) {
        return ServerProcess.plinthWith(
                        port,
                        List.of(
                                "--name=db-plinth-0",
                                "--data-dir=" + data,
                                "--listen-client-urls=http://127.0.0.1:" + port,
                                "--advertise-client-urls=http://127.0.0.1:" + port,
                                "--listen-peer-urls=http://127.0.0.1:" + (port + 1),
                                "--backup-url=file://" + dir.resolve("backup/db")))
                .awaitReady();
    }

    private static String ctl(int port, String words) {
        String line =
                " ctl --dial-timeout=30s --command-timeout=30s --endpoints=127.0.0.1:"
                        + port
                        + " "
                        + words;
        return CommandRun.of((Launcher.program() + line).split(" ", -1)).succeeded().stdout();
    }

    private CommandRun runContainer(JsonElement container, String pod) throws IOException {
        List<String> words = new ArrayList<>();
        for (String field : List.of("command", "args")) {
            list(container, field).forEach(word -> words.add(word.getAsString()));
        }
        for (JsonElement mount : list(container, "volumeMounts")) {
            Path volume = Files.createDirectories(dir.resolve(text(mount, "name")));
            words.replaceAll(word -> word.replace(text(mount, "mountPath") + "/", volume + "/"));
        }
        String path = Launcher.program().getParent() + ":" + System.getenv("PATH");
        return CommandRun.of(words, Map.of("PATH", path, "POD_NAME", pod), "");
    }

    @Test
    void emptyClusterIsFoundedBesideABackupOnlyOnRequest() throws IOException {
        for (String values : List.of("replicaCount=3", BACKUP + ",backup.startEmpty=true")) {
            assertThat(pod(values).getAsJsonObject().has("initContainers")).isFalse();
        }
        JsonElement container = at(pod(BACKUP), "initContainers.0");
        runContainer(container, "db-plinth-0").succeeded();

        Path backup = Files.createFile(dir.resolve("backup/db"));
        CommandRun unreadable = runContainer(container, "db-plinth-0");
        assertThat(unreadable.exitCode()).isOne();
        assertThat(unreadable.stderr()).contains("cannot be read", "backup.startEmpty");
        Files.delete(backup);

        try (ServerProcess member = start(dir.resolve("lost"))) {
            ctl(port, "backup now");
            var _ = member.stop();
        }
        CommandRun refused = runContainer(container, "db-plinth-0");
        assertThat(refused.exitCode()).isOne();
        assertThat(refused.stderr()).contains("backup.restore.enabled", "backup.startEmpty");
        assertThat(dir.resolve("data")).isEmptyDirectory();

        runContainer(container, "db-plinth-1").succeeded();
        Path record = Files.writeString(dir.resolve("cluster-record/cluster-id"), "c1");
        runContainer(container, "db-plinth-0").succeeded();
        Files.delete(record);
        Files.move(dir.resolve("lost"), dir.resolve("data/data"));
        runContainer(container, "db-plinth-0").succeeded();
    }

    @Test
    void onlyTheFirstPodOfASetWithoutAClusterRestores() throws IOException {
        assertThat(ChartValuesIT.helm("template", "backup.restore.enabled=true").stderr())
                .contains("needs backup.url");
        JsonElement pod = pod(VALUES);
        assertThat(text(pod, "volumes.1.configMap.name")).isEqualTo("db-plinth-cluster");
        JsonElement container = at(pod, "initContainers.0");
        assertThat(runContainer(container, "db-plinth-0").exitCode())
                .as("without a backup")
                .isOne();

        try (ServerProcess member = start(dir.resolve("lost"))) {
            ctl(port, "keyspace create shop --port " + (port + 2));
            ctl(port, "keyspace create gone --port " + (port + 3));
            ctl(port + 2, "put price 12");
            ctl(port, "backup now --keyspace shop");
            ctl(port, "backup now --keyspace gone");
            var _ = member.stop();
        }
        Files.move(dir.resolve("backup/db/keyspaces/gone"), dir.resolve("gone"));
        Path data = dir.resolve("data/data");
        runContainer(container, "db-plinth-1").succeeded();
        Path record = Files.writeString(dir.resolve("cluster-record/cluster-id"), "c1");
        assertThat(runContainer(container, "db-plinth-0").succeeded().stdout())
                .contains("names cluster c1");
        assertThat(data.resolve("member")).doesNotExist();

        Files.writeString(record, "");
        assertThat(runContainer(container, "db-plinth-0").succeeded().stderr())
                .contains("restored keyspace shop", "could not restore these keyspaces: gone");
        assertThat(runContainer(container, "db-plinth-0").succeeded().stderr()).isEmpty();
        try (ServerProcess _ = start(data)) {
            assertThat(ctl(port + 2, "get price --print-value-only")).isEqualTo("12\n");
            ctl(port, "backup now --keyspace main");
        }

        // The second loss, at first with a value that an earlier restore has left.
        Files.move(data, dir.resolve("lost-again"));
        String stale = VALUES + ",backup.restore.extraArgs={--to-revision=1}";
        CommandRun refused = runContainer(at(pod(stale), "initContainers.0"), "db-plinth-0");
        assertThat(refused.exitCode()).isOne();
        assertThat(refused.stderr()).contains("clients have already seen");
        assertThat(runContainer(container, "db-plinth-0").succeeded().stderr())
                .contains("using revision 1000000");
    }
}
