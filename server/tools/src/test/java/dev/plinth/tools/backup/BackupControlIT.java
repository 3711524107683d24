package dev.plinth.tools.backup;

import static dev.plinth.tools.backup.BackupRuns.await;
import static dev.plinth.tools.backup.BackupRuns.backup;
import static dev.plinth.tools.backup.BackupRuns.ctl;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.harness.ClusterNode;
import dev.plinth.server.harness.CommandRun;
import dev.plinth.walio.peers.Launcher;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** {@code ctl backup} and {@code doctor}, in a cluster in which only one member has the backup. */
class BackupControlIT {
    private static CommandRun plinthCtl(ClusterNode node, String words) {
        List<String> command =
                new ArrayList<>(
                        List.of(
                                Launcher.program().toString(),
                                "ctl",
                                "--command-timeout=30s",
                                "--endpoints=" + node.endpoint()));
        command.addAll(List.of(words.split(" ")));
        return CommandRun.of(command, Map.of(), "");
    }

    private static void lead(ClusterNode wanted, ClusterNode other) {
        if (!wanted.isLeader()) {
            String id = ctl(wanted.endpoint(), "endpoint status").split(", ", -1)[1];
            assertThat(ctl(other.endpoint(), "move-leader " + id)).contains("transferred");
        }
        await("the new leader", wanted::isLeader);
    }

    @Test
    void commandsGoToTheLeaderAndSayIfItMakesNoBackup(@TempDir Path dir) {
        String url = "file://" + dir.resolve("backups");
        List<ClusterNode> nodes =
                Stream.of("m1", "m2").map(name -> ClusterNode.plinth(name, dir)).toList();
        ClusterNode with = nodes.getFirst();
        ClusterNode without = nodes.getLast();
        try {
            with.start(
                    ClusterNode.cluster(nodes),
                    "new",
                    List.of("--backup-url=" + url, "--backup-interval=1h"));
            without.start(ClusterNode.cluster(nodes), "new", List.of());
            nodes.forEach(node -> node.process().awaitReady());
            lead(with, without);
            assertThat(ctl(without.endpoint(), "put key value")).isEqualTo("OK\n");
            assertThat(plinthCtl(without, "backup now --full").succeeded().stdout())
                    .startsWith("Backed up revision 2 at");
            assertThat(backup("get", "--from", url, "key").stdout()).isEqualTo("key\nvalue\n");
            assertThat(plinthCtl(without, "backup status").succeeded().stdout())
                    .startsWith("restorable: revision 2 at");

            lead(without, with);
            assertThat(plinthCtl(with, "backup now").stderr())
                    .contains("the leader runs without --backup-url");
            assertThat(plinthCtl(with, "doctor").stdout())
                    .containsPattern("warning +backup .*--backup-url is missing on m2");
        } finally {
            nodes.forEach(ClusterNode::close);
        }
    }
}
