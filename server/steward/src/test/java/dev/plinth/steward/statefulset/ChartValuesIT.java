package dev.plinth.steward.statefulset;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.Gson;
import com.google.gson.JsonElement;
import dev.plinth.server.config.ConfigRules;
import dev.plinth.server.config.FlagParser;
import dev.plinth.server.config.FlagTable;
import dev.plinth.server.harness.CommandRun;
import dev.plinth.walio.peers.Peers;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.snakeyaml.engine.v2.api.Load;
import org.snakeyaml.engine.v2.api.LoadSettings;

/** Runs the real helm on the chart, without a cluster. */
class ChartValuesIT {
    private static final String EVERYTHING =
            "tls.client.enabled=true,tls.client.requireCertificate=true,tls.peer.enabled=true,"
                    + "tls.certManager.enabled=true,auth.rootPassword=x,serviceMonitor.enabled=true,"
                    + "backup.url=s3://a/b,backup.credentialsSecret=c,backup.encryptionSecret=d,"
                    + "keyspaces[0].name=a,keyspaces[0].port=2479,keyspaces[0].clientNames={b},"
                    + "readReplicaCount=2,autoCompaction.mode=revision,autoCompaction.retention=1000000";

    static CommandRun helm(String command, String values, String... more) {
        String chart = Release.TOP.resolve("server/dist/helm/plinth").toString();
        List<String> words = new ArrayList<>();
        words.addAll(List.of(Peers.fromConda("helm").toString(), command, chart, "--set", values));
        words.addAll(List.of(more));
        return CommandRun.of(words.toArray(String[]::new));
    }

    /** The sources that the network policy admits, by port. */
    private static Map<String, String> sources(String values) {
        String policy =
                helm("template", values, "-s", "templates/networkpolicy.yaml").succeeded().stdout();
        Object yaml = new Load(LoadSettings.builder().build()).loadFromString(policy);
        Map<String, String> sources = new HashMap<>();
        for (JsonElement rule :
                Release.list(Release.at(new Gson().toJsonTree(yaml), "spec"), "ingress")) {
            for (JsonElement port : Release.list(rule, "ports")) {
                sources.put(Release.text(port, "port"), Release.list(rule, "from").toString());
            }
        }
        return sources;
    }

    @Test
    void networkPolicyAdmitsTheNamespaceUnlessToldOtherwise() {
        String namespace = "[{\"podSelector\":{}}]";
        assertThat(sources("replicaCount=3"))
                .containsEntry("2379", namespace)
                .containsEntry("2381", namespace);
        assertThat(sources("networkPolicy.clientsFrom[0].ipBlock.cidr=10.0.0.0/8"))
                .containsEntry("2379", "[{\"ipBlock\":{\"cidr\":\"10.0.0.0/8\"}}]")
                .containsEntry("2381", namespace);
    }

    @Test
    void serviceForOutsideClientsNeedsAPolicyThatAdmitsThem() {
        for (String type : List.of("service.type=LoadBalancer", "service.type=NodePort")) {
            assertThat(helm("template", type).stderr()).contains("needs networkPolicy.clientsFrom");
            assertThat(sources(type + ",networkPolicy.clientsFrom[0].ipBlock.cidr=0.0.0.0/0"))
                    .hasEntrySatisfying("2379", from -> assertThat(from).contains("0.0.0.0/0"))
                    .hasEntrySatisfying(
                            "2380", from -> assertThat(from).doesNotContain("0.0.0.0/0"));
            var _ = helm("template", type + ",networkPolicy.enabled=false").succeeded();
        }
    }

    @Test
    void onlyVotersWaitForTheWarmUp() {
        assertThat(helm("template", "readReplicaCount=1").succeeded().stdout())
                .doesNotContain("prefer_warm", "--warm-up");
        assertThat(helm("template", "readReplicaCount=1,waitForWarmUp=true").succeeded().stdout())
                .containsOnlyOnce("- --warm-up=true\n")
                .containsOnlyOnce("path: /readyz?disk_stall&prefer_warm\n")
                .containsOnlyOnce("path: /readyz?disk_stall\n");
    }

    @Test
    void openShiftChoosesTheUser() {
        String[] openShift = {"--api-versions", "security.openshift.io/v1"};
        assertThat(helm("template", "replicaCount=3", openShift).succeeded().stdout())
                .doesNotContain("65532")
                .contains("runAsNonRoot: true");
        assertThat(helm("template", "openShift=true").succeeded().stdout()).doesNotContain("65532");
        assertThat(helm("template", "podSecurityContext.runAsUser=1234", openShift).stdout())
                .contains("runAsUser: 1234");
        assertThat(helm("template", "openShift=false", openShift).stdout())
                .contains("runAsUser: 65532");
        assertThat(helm("template", "replicaCount=3").stdout()).contains("fsGroup: 65532");
    }

    @Test
    void passesLint() {
        for (String values : List.of("replicaCount=3", EVERYTHING)) {
            assertThat(helm("lint", values).succeeded().stdout()).doesNotContain("[WARNING]");
        }
    }

    @Test
    void serverTakesEveryFlagOfTheChart() throws Exception {
        // The init container that looks for a backup has the flags of another program.
        List<String> flags =
                helm("template", EVERYTHING + ",backup.startEmpty=true")
                        .succeeded()
                        .stdout()
                        .lines()
                        .map(line -> line.strip().replace("\"", "").replace("$(POD_NAME)", "db-0"))
                        .filter(line -> line.startsWith("- --"))
                        .map(line -> line.substring(2))
                        .toList();
        assertThat(flags)
                .contains(
                        "--autopilot",
                        "--backup-url=s3://a/b",
                        "--auto-compaction-retention=1000000");
        var config =
                ConfigRules.buildConfig(new FlagParser(FlagTable.standard()).parse(flags).values());
        assertThat(config.steward().isPod()).isTrue();
    }

    @Test
    void serviceAccountTakesAnnotations() {
        String values = "serviceAccount.annotations.role-arn=backup";
        assertThat(helm("template", values, "-s", "templates/membership.yaml").succeeded().stdout())
                .containsPattern(
                        "kind: ServiceAccount\nmetadata:\n(  .*\n)+  annotations:\n    role-arn: backup\n");
    }

    @Test
    void namesTheImageOfThisRelease() {
        String tag =
                CommandRun.of(Release.TOP.resolve("server/dist/tag").toString())
                        .succeeded()
                        .stdout()
                        .strip();
        assertThat(helm("template", "replicaCount=3").succeeded().stdout())
                .contains("image: \"plinth:" + tag + "\"");
    }

    @ParameterizedTest
    @CsvSource({
        "replicaCount=many, replicaCount",
        "auth.rbac.create=true, rbac",
        "tls.peer.enabled=true, needs tls.peer.existingSecret or tls.certManager.enabled",
        "tls.client.existingSecret=a, need tls.client.enabled",
        "tls.certManager.enabled=true, needs tls.client.enabled or tls.peer.enabled",
        "'auth.rootPassword=a,auth.existingSecret=b', set either",
        "mainStore.serverNames={a}, serverNames need tls.client.enabled",
        "mainStore.clientNames={a}, clientNames need tls.client.requireCertificate",
        "backup.url=file:///backup/db, needs backup.existingClaim"
    })
    void unusableValuesAreNamed(String values, String message) {
        CommandRun run = helm("template", values);
        assertThat(run.exitCode()).isEqualTo(1);
        assertThat(run.stderr()).contains(message);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            textBlock =
                    """
                    {"name":"Shop","port":2479} | /keyspaces/0/name
                    {"name":"main","port":2479} | its names go into mainStore
                    {"name":"a"} | keyspace a needs a port, serverNames or clientNames
                    {"name":"a","port":2479},{"name":"a","port":2579} | keyspace a is in the list twice
                    {"name":"a","port":2380} | keyspace a: the port 2380 belongs to the peers
                    {"name":"a","port":2479},{"name":"b","port":2479} | the port 2479 belongs to keyspace a
                    {"name":"a","port":2479,"quota":4} | the quota "4" is no size
                    {"name":"a","serverNames":["localhost"]} | localhost belongs to the main store
                    {"name":"a","serverNames":["*.example"]} | "*.example" is no server name
                    {"name":"a","clientNames":["b"]} | clientNames need keyspaceJob.clientName
                    """)
    void unusableKeyspacesAreNamed(String keyspaces, String message) {
        String tls =
                "tls.client.enabled=true,tls.client.requireCertificate=true,tls.client.existingSecret=a";
        CommandRun run = helm("template", tls, "--set-json", "keyspaces=[" + keyspaces + "]");
        assertThat(run.exitCode()).isEqualTo(1);
        assertThat(run.stderr()).contains(message);
    }
}
