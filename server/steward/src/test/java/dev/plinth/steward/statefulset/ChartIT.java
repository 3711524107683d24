package dev.plinth.steward.statefulset;

import static dev.plinth.steward.statefulset.Release.list;
import static dev.plinth.steward.statefulset.Release.text;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.plinth.server.harness.CommandRun;
import dev.plinth.server.harness.Http;
import dev.plinth.server.harness.Namespaces;
import dev.plinth.server.harness.ServerProcess;
import dev.plinth.server.kubernetes.ApiServer;
import dev.plinth.server.kubernetes.ControlPlaneMembers;
import dev.plinth.server.testing.TestAuthority;
import dev.plinth.walio.peers.Launcher;
import dev.plinth.walio.peers.Peers;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.SortedMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Installs the chart on a real API server with the commands of docs/operate/helm.md, and runs its
 * {@link Pods} under writes. The members have only the permissions that the chart gives them.
 */
class ChartIT {
    private static final String POD_NAMES = "*.db-plinth-headless.default.svc.cluster.local";
    private static final String INSTALL = "helm install db server/dist/helm/plinth";
    private static final String UPGRADE = "helm upgrade db server/dist/helm/plinth --reuse-values ";

    @TempDir private Path dir;

    interface Story {
        void run(Release release, Pods pods) throws Exception;
    }

    private void inKubernetes(Story story) throws Exception {
        inKubernetes(dir, story);
    }

    static void inKubernetes(Path dir, Story story) throws Exception {
        // Skips the test before anything starts.
        var _ = Peers.fromConda("kube-apiserver");
        var _ = Peers.fromConda("helm");
        var _ = Peers.fromConda("kubectl");
        try (Namespaces network = Namespaces.make(Pods.HOSTS);
                ControlPlaneMembers storage = new ControlPlaneMembers(dir, 1);
                ApiServer api =
                        new ApiServer(
                                List.of(),
                                network.ownAddress(),
                                dir,
                                storage.awaitReady().storage())) {
            Release release = new Release(api.awaitReady(), dir);
            try (Pods pods = new Pods(release, network, dir)) {
                story.run(release, pods);
            }
        }
    }

    @Test
    void scalesLosesAVolumeAndRestartsWithTlsAndAuthentication() throws Exception {
        inKubernetes((release, pods) -> {
            Path authority = installWithEverything(release);
            pods.follow();
            pods.awaitReady();
            try (ServiceClient client = new ServiceClient(pods, authority, "change-me")) {
                assertThatThrownBy(() -> client.put(client.anonymous(pods.address(0)), "a"))
                        .hasMessageContaining("user name is empty");
                client.assertNothingLost();

                release.run(UPGRADE + "--set replicaCount=3").succeeded();
                SortedMap<String, Long> three = settle(pods, client);
                release.typed("replicaCount=5", "");
                assertThat(settle(pods, client)).hasSize(5).containsAllEntriesOf(three);

                client.moveLeaderTo(4);
                release.run("kubectl scale statefulset db-plinth --replicas=3").succeeded();
                assertThat(settle(pods, client)).isEqualTo(three);

                SortedMap<String, Long> replaced = loseFirstVolumeWhileDnsIsLate(pods, client);
                assertThat(replaced.get("db-plinth-0")).isNotEqualTo(three.get("db-plinth-0"));
                assertThat(replaced).containsAllEntriesOf(three.tailMap("db-plinth-1"));

                release.run("kubectl rollout restart statefulset db-plinth").succeeded();
                pods.roll();
                assertThat(settle(pods, client)).isEqualTo(replaced);
            }
        });
    }

    private static SortedMap<String, Long> loseFirstVolumeWhileDnsIsLate(
            Pods pods, ServiceClient client) throws Exception {
        client.moveLeaderTo(0);
        pods.loseVolume(0);
        pods.hideNames();
        pods.follow();
        pods.process(0).awaitStartLine("no response from db-plinth-1, db-plinth-2");
        pods.publishNames();
        return settle(pods, client);
    }

    @Test
    void staleVolumesAndLostQuorumNeverGiveASecondCluster() throws Exception {
        inKubernetes((release, pods) -> {
            release.run(
                            "helm install db server/dist/helm/plinth --set backup.url=file:///backup/db,backup.existingClaim=backup")
                    .succeeded();
            assertThat(release.run(UPGRADE + "--set clusterDomain=other.local").stderr())
                    .contains("cannot change after the installation");
            try (ServiceClient client = new ServiceClient(pods, null, "")) {
                SortedMap<String, Long> first = settle(pods, client);

                release.run(UPGRADE + "--set replicaCount=2").succeeded();
                assertThat(settle(pods, client)).isEqualTo(first.headMap("db-plinth-2"));
                release.run(UPGRADE + "--set replicaCount=3").succeeded();
                assertThat(settle(pods, client).get("db-plinth-2"))
                        .isNotEqualTo(first.get("db-plinth-2"));
                assertThat(pods.volume(2).resolve("data/member.former/snap/db")).exists();

                // The survivor is only known to have what was written before its last check.
                client.stopWriting();
                client.assertNothingLost();
                pods.loseVolume(0);
                pods.loseVolume(1);
                pods.follow();
                pods.process(2).awaitStartLine("these pods have some: db-plinth-2");
                release.typed("recover-from", "");
                settle(pods, client);

                restoreBackup(release, pods);
                settle(pods, client);
            }
            startAnewBesideAnOldVolume(release, pods);
        });
    }

    /** {@link RolloutIT} shows that the controller really deletes pods in this order. */
    @Test
    void podThatTheQuorumNeedsStopsOnlyWhenAnotherIsBack() throws Exception {
        inKubernetes((release, pods) -> {
            release.run(INSTALL).succeeded();
            try (ServiceClient client = new ServiceClient(pods, null, "")) {
                SortedMap<String, Long> members = settle(pods, client);
                pods.kill(0);
                client.awaitWrites();
                pods.signal(2);
                client.awaitWrites();
                pods.process(2).awaitStartLine("the quorum needs this pod");
                client.awaitWrites();
                pods.start(0);
                pods.process(0).awaitReady();
                pods.awaitEnd(2);
                assertThat(settle(pods, client)).isEqualTo(members);

                // Nobody waits for a release that is being removed.
                pods.kill(0);
                pods.signal(2);
                pods.process(2).awaitStartLine("the quorum needs this pod");
                release.run("helm uninstall db").succeeded();
                pods.awaitEnd(2);
            }
        });
    }

    @Test
    void replicasJoinServeLoseAVolumeAndLeave() throws Exception {
        inKubernetes((release, pods) -> {
            int first = PodNames.convertReplicaNumber(0);
            int second = PodNames.convertReplicaNumber(1);
            release.run(INSTALL + " --set replicaCount=1,readReplicaCount=2").succeeded();
            pods.start(first);
            pods.start(second);
            pods.follow();
            pods.awaitReady();
            assertThat(Http.post(pods.address(first) + ":2379", "/v3/kv/put", "{\"key\":\"aw==\"}"))
                    .contains("revision");

            pods.loseVolume(second);
            release.run(UPGRADE + "--set replicaCount=2").succeeded();
            pods.start(second);
            pods.follow();
            pods.awaitReady();
            assertThat(
                            Http.post(
                                    pods.address(second) + ":2379",
                                    "/v3/kv/range",
                                    "{\"key\":\"aw==\"}"))
                    .contains("kvs");
            assertThat(members(pods))
                    .containsExactlyInAnyOrder(
                            "db-plinth-0",
                            "db-plinth-1",
                            "db-plinth-replica-0 learns",
                            "db-plinth-replica-1 learns");

            release.run(UPGRADE + "--set readReplicaCount=0").succeeded();
            for (int replica : List.of(first, second)) {
                pods.process(replica).awaitStartLine("the cluster has removed this pod's member");
                pods.signal(replica);
                pods.awaitEnd(replica);
            }
            assertThat(members(pods)).containsExactlyInAnyOrder("db-plinth-0", "db-plinth-1");
        });
    }

    private static List<String> members(Pods pods) {
        String json =
                Http.post(
                        pods.address(0) + ":2379",
                        "/v3/cluster/member/list",
                        "{\"linearizable\":true}");
        return list(JsonParser.parseString(json), "members").stream()
                .map(each ->
                        text(each, "name")
                                + (each.getAsJsonObject().has("isLearner") ? " learns" : ""))
                .toList();
    }

    @Test
    void podThatWaitsToJoinIsAliveButNotReady() throws Exception {
        inKubernetes((release, pods) -> {
            release.run(INSTALL).succeeded();
            pods.start(1);
            pods.process(1).awaitStartLine("waiting to become a member");
            assertThat(pods.passes(1, "startupProbe")).isTrue();
            assertThat(pods.passes(1, "livenessProbe")).isTrue();
            assertThat(pods.passes(1, "readinessProbe")).isFalse();
        });
    }

    /** Argo CD applies the output of {@code helm template}, whose {@code lookup} finds nothing. */
    @Test
    void memberRefusesPeerTlsThatWasTurnedOnWithoutHelm() throws Exception {
        inKubernetes((release, pods) -> {
            String apply = "helm template db server/dist/helm/plinth %s | kubectl apply -f -";
            release.run(apply.formatted("")).succeeded();
            try (ServiceClient client = new ServiceClient(pods, null, "")) {
                SortedMap<String, Long> members = settle(pods, client);
                createSecret(release, "peers", new TestAuthority(dir, "peers"), POD_NAMES);
                release.run(
                                apply.formatted(
                                        "--set tls.peer.enabled=true,tls.peer.existingSecret=peers"))
                        .succeeded();
                pods.signal(2);
                pods.awaitEnd(2);
                pods.start(2);
                pods.process(2).awaitStartLine("cannot change after the installation");
                assertThat(pods.process(2).awaitExit()).isEqualTo(1);
                client.awaitWrites();

                release.run(apply.formatted("")).succeeded();
                pods.awaitEnd(2);
                assertThat(settle(pods, client)).isEqualTo(members);
            }
        });
    }

    @Test
    void clientCertificateFromTheSameIssuerDoesNotOpenThePeerPort() throws Exception {
        inKubernetes((release, pods) -> {
            release.defineKind("cert-manager.io", "Certificate", "certificates");
            release.run(
                            INSTALL
                                    + " --set replicaCount=2,tls.client.enabled=true,tls.peer.enabled=true"
                                    + " --set tls.certManager.enabled=true,tls.certManager.issuerRef.name=own")
                    .succeeded();
            TestAuthority issuer = new TestAuthority(dir, "own");
            issueAsAsked(release, "db-plinth-client", issuer);
            issueAsAsked(release, "db-plinth-peer", issuer);
            pods.follow();
            pods.awaitReady();

            TestAuthority.Identity app = issuer.issue("app", "app");
            String host = "db-plinth-0" + POD_NAMES.substring(1);
            CommandRun members =
                    release.run(
                            "curl -sS --cacert %s --cert %s --key %s --resolve %s:2380:%s https://%4$s:2380/members"
                                    .formatted(
                                            issuer.certificate(),
                                            app.certificate(),
                                            app.key(),
                                            host,
                                            pods.address(0)));
            assertThat(members.stdout()).isEmpty();
            pods.process(0).awaitStartLine("rejected connection");
        });
    }

    private void restoreBackup(Release release, Pods pods) throws IOException {
        // After the recovery, the leader may go on with the history, and then makes no copy.
        CommandRun.of(
                        Launcher.program().toString(),
                        "ctl",
                        "--endpoints=" + pods.address(2) + ":2379",
                        "--command-timeout=30s",
                        "backup",
                        "now")
                .succeeded();
        release.run(UPGRADE + "--set replicaCount=0").succeeded();
        pods.follow();
        pods.loseVolume(0);
        release.typed(
                "backup restore",
                "--from file://%s/backup/db --data-dir %s/data".formatted(dir, pods.volume(0)));
        release.typed("cluster-id", "");
        release.run(UPGRADE + "--set replicaCount=1").succeeded();
    }

    private static void startAnewBesideAnOldVolume(Release release, Pods pods) throws IOException {
        pods.process(0).awaitStartLine("recorded the cluster");
        pods.loseVolume(0);
        pods.follow();
        pods.process(0).awaitStartLine("no pod has a member of cluster");
        release.typed("cluster-id", "");
        pods.awaitReady();

        release.run(UPGRADE + "--set replicaCount=2").succeeded();
        pods.follow();
        ServerProcess old = pods.process(1);
        old.awaitStartLine("but ConfigMap db-plinth-cluster names cluster");
        assertThat(old.awaitExit()).isEqualTo(1);
    }

    static SortedMap<String, Long> settle(Pods pods, ServiceClient client) throws Exception {
        pods.follow();
        pods.awaitReady();
        client.assertNothingLost();
        return client.voters();
    }

    /** Installs one pod. Returns the CA of the client port. */
    private Path installWithEverything(Release release) throws IOException {
        release.defineKind("cert-manager.io", "Issuer", "issuers");
        release.defineKind("cert-manager.io", "Certificate", "certificates");
        release.defineKind("monitoring.coreos.com", "ServiceMonitor", "servicemonitors");
        TestAuthority clients = new TestAuthority(dir, "clients");
        createSecret(release, "own-tls", clients, "db-plinth.default.svc.cluster.local");
        release.typed("kubectl create secret", "");
        Path values =
                Files.writeString(
                        dir.resolve("values.yaml"),
                        """
                        replicaCount: 1
                        tls:
                          client: {enabled: true, existingSecret: own-tls}
                          peer: {enabled: true}
                          certManager: {enabled: true}
                        serviceMonitor: {enabled: true}
                        podAntiAffinity: hard
                        extraArgs: [--bcrypt-cost=4]
                        """);
        release.typed("helm install", "--values " + values);

        issueAsAsked(release, "db-plinth-peer", new TestAuthority(dir, "peers"));
        return clients.certificate();
    }

    /** Does the work of cert-manager. */
    private static void issueAsAsked(Release release, String certificate, TestAuthority authority) {
        JsonObject asked =
                release.get(
                        "/apis/cert-manager.io/v1/namespaces/default/certificates/" + certificate);
        createSecret(
                release,
                text(asked, "spec.secretName"),
                authority,
                list(asked.get("spec"), "dnsNames").stream()
                        .map(JsonElement::getAsString)
                        .toArray(String[]::new));
    }

    private static void createSecret(
            Release release, String name, TestAuthority authority, String... hosts) {
        TestAuthority.Identity own = authority.issue(name, name, hosts);
        release.run(
                        "kubectl create secret generic %s --from-file=tls.crt=%s --from-file=tls.key=%s --from-file=ca.crt=%s"
                                .formatted(
                                        name,
                                        own.certificate(),
                                        own.key(),
                                        authority.certificate()))
                .succeeded();
    }
}
