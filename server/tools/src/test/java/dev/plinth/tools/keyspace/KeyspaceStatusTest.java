package dev.plinth.tools.keyspace;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.server.clients.api.InsightCalls;
import dev.plinth.server.clients.call.Obstacle;
import dev.plinth.server.testing.TestAuthority;
import dev.plinth.steward.survey.AutopilotStatus;
import dev.plinth.tools.diagnostics.Ctl;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("slow")
class KeyspaceStatusTest extends OnFakeCluster {
    @Test
    void healthNeedsTheProofOfEveryMember() {
        keyspace("create shop --port 3000");
        assertThat(keyspace("status shop"))
                .contains("Keyspace shop (a1) is healthy.")
                .containsPattern("m1 +1 +leader +1 ")
                .containsPattern("m2 +2 +follower +1 ");

        second.replica("shop").store().member().confirmsReadsLate = true;
        assertThat(failing("status shop --command-timeout 1s"))
                .contains("is degraded", "m2: its replica has not completed a linearizable read");

        first.troubles.put(0xa1L, "disk\nfull");
        second.stop();
        assertThat(failing("status --command-timeout 500ms"))
                .containsPattern("shop +unavailable")
                .contains("m2 could not be asked")
                .doesNotContain("disk\nfull");
    }

    @Test
    void aClosedPortIsReported() {
        first.closedPorts.put(3000, "address already in use");
        assertThat(ctl("keyspace create shop --port 3000").err()).contains("port 3000 is not open");
        assertThat(failing("status -w json"))
                .contains("DEGRADED", "m1: port 3000 is not open: address already in use");
    }

    @Test
    void aPortThatIsTakenOnAnotherMemberIsReportedAtOnce() {
        second.closedPorts.put(3000, "address already in use");
        second.closedPorts.put(3002, "permission denied");
        assertThat(ctl("keyspace create shop --port 3000").err())
                .contains("m2: port 3000 is not open");
        assertThat(ctl("keyspace update shop --port 3001").err()).isEmpty();
        assertThat(ctl("keyspace update shop --port 3002").err())
                .contains("m2: port 3002 is not open");
    }

    @Test
    void aRenewedCertificateMustStillHaveTheServerName() throws IOException {
        keyspace("create shop --server-name shop.db.example");
        keyspace("status shop");
        byte[] before = Files.readAllBytes(certificate);
        var renewed = new TestAuthority(folder, "ca").issue("server", "server", "m1.example");
        Files.write(certificate, Files.readAllBytes(renewed.certificate()));
        try {
            String problem = "--cert-file is not valid for the server name shop.db.example";
            assertThat(failing("status shop")).contains("is degraded", problem);
            assertThat(ctl("doctor").out()).contains(problem);
        } finally {
            Files.write(certificate, before);
        }
    }

    @Test
    void theDoctorReportsKeyspacesAndStrayFiles() {
        assertThat(ctl("doctor").out()).doesNotContain("keyspaces");
        keyspace("create a --port 3000");
        keyspace("create b --port 3001");
        first.troubles.put(0xa1L, "its log is damaged");
        first.replica("b").store().member().leader = 0;
        first.stored.addAll(List.of(0xa1L, 0xffL));
        var run = ctl("doctor");
        assertThat(run.code()).isEqualTo(2);
        assertThat(run.out())
                .contains(
                        "in trouble: a (its log is damaged)",
                        "without a leader: b",
                        "the files of these IDs: ff\n",
                        "the peer port asks for no certificate");
    }

    @Test
    void theDoctorSaysHowKeyspacesCloseTheWayBackToEtcd() {
        String open = "way back      open to etcd 3.7\n";
        String served = "etcd 3.7 cannot serve keyspaces, and the cluster has 1\n";
        String listed = "would also admit clients that the main store does not list";
        assertThat(ctl("doctor").out()).contains(open);

        keyspace("create shop --client-name api");
        keyspace("update main --admit listed --older-members refuse");
        assertThat(ctl("doctor").out())
                .contains(served, listed, "are kept out of the cluster")
                .doesNotContain(open);
        assertThat(ctl("doctor --slow-calls").out()).doesNotContain("way back");

        keyspace("delete shop --confirm shop");
        assertThat(ctl("doctor").out()).contains(listed).doesNotContain(served, open);

        keyspace("update main --admit all --older-members allow");
        assertThat(ctl("doctor").out()).contains(open);
    }

    @Test
    void otherCommandsReachAReplica() {
        keyspace("create shop --port 3000");
        first.replica("shop")
                .extensionCalls()
                .put(
                        InsightCalls.AUTOPILOT_STATUS,
                        (_, call) ->
                                InsightCalls.respond(call, new AutopilotStatus("noon", List.of())));
        assertThat(ctl("autopilot status --keyspace Shop").out()).contains("paused since noon");
        assertThat(ctl("autopilot status --keyspace main").err()).contains("has no autopilot");
        assertThat(ctl("du --keyspace shop").err())
                .isEqualTo("Error: keyspace shop does not serve the call Du\n");
        assertThat(ctl("backup status --keyspace shop").err()).contains("the call BackupStatus");
        assertThat(ctl("top --keyspace shed").err()).contains("there is no keyspace shed");
    }

    @Test
    void keyspaceThatARestoreHasLeftOutIsMissing() {
        Keyspace.LifecycleFacts orphan =
                new Keyspace.LifecycleFacts(true, 0, true, Set.of(), Set.of());
        cluster.catalog =
                new Catalog(
                        List.of(
                                new Keyspace(
                                        "shop",
                                        1,
                                        Keyspace.State.ACTIVE,
                                        Address.NONE,
                                        0,
                                        1,
                                        Map.of(),
                                        0,
                                        orphan)),
                        Address.NONE,
                        Set.of());
        assertThat(keyspace("list")).containsPattern("shop .* missing").doesNotContain("active");
        assertThat(keyspace("list -w json")).contains("\"state\":\"MISSING\"");
        assertThat(failing("status")).containsPattern("shop +missing");
    }

    @Test
    void refusalWithoutAnAlarmIsReported() {
        keyspace("create shop --port 3000");
        second.replica("shop").services().state().quota().limitTo(1);
        assertThat(failing("status")).contains("degraded", "m2: " + Obstacle.QUOTA.text());

        first.main.context().state().quota().limitTo(1);
        assertThat(ctl("endpoint status").out())
                .as("etcd has no error before the alarm")
                .contains(first.url())
                .doesNotContain(Obstacle.ERROR_PREFIX);
        first.main.fillDisk();
        assertThat(ctl("endpoint status").out()).contains(Obstacle.DISK.text());
    }

    @Test
    void commandsOfOneStoreSayWhatTheyLeaveOut() {
        List<String> commands = List.of("endpoint status", "endpoint hashkv", "defrag");
        assertThat(commands)
                .allSatisfy(words -> assertThat(ctl(words).err()).doesNotContain("Note"));
        first.main.context().state().otherStores().setCountSuppliers(() -> 2, () -> 0);
        assertThat(commands)
                .allSatisfy(words -> {
                    Ctl run = ctl(words);
                    assertThat(run.code()).as(run.toString()).isZero();
                    assertThat(run.err()).containsOnlyOnce("leaves out 2 keyspaces");
                });
    }

    @Test
    void countOfKeyspacesIsInNoFormOfTheStatus() {
        List<String> commands =
                List.of("endpoint status -w json", "endpoint status -w fields", "endpoint status");
        List<String> before = commands.stream().map(words -> ctl(words).out()).toList();
        assertThat(before).allMatch(text -> text.contains(first.url()));
        first.main.context().state().otherStores().setCountSuppliers(() -> 2, () -> 0);
        assertThat(commands.stream().map(words -> ctl(words).out())).isEqualTo(before);
    }

    @Test
    void theDoctorShowsTheFilesOfAReplacedReplica() throws IOException {
        keyspace("create shop --port 3000");
        Path aside = Files.createDirectory(first.folder.resolve("keyspaces/shop.a1.aside"));
        Files.write(aside.resolve("db"), new byte[1 << 20]);
        assertThat(ctl("doctor").out()).contains("replicas that were replaced take", "*.aside");
        Files.delete(aside.resolve("db"));
        Files.delete(aside);
        assertThat(ctl("doctor").out()).doesNotContain("replaced");
        keyspace("status");
    }
}
