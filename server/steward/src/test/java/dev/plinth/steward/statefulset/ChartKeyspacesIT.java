package dev.plinth.steward.statefulset;

import static dev.plinth.steward.statefulset.Release.at;
import static dev.plinth.steward.statefulset.Release.list;
import static dev.plinth.steward.statefulset.Release.text;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.Gson;
import com.google.gson.JsonElement;
import dev.plinth.server.harness.CommandRun;
import dev.plinth.server.harness.Http;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.harness.ServerProcess;
import dev.plinth.server.testing.TestAuthority;
import dev.plinth.server.testing.TestAuthority.Identity;
import dev.plinth.walio.peers.Launcher;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.snakeyaml.engine.v2.api.Load;
import org.snakeyaml.engine.v2.api.LoadSettings;

/** Renders the chart with keyspaces, and runs its Job against a member on loopback. */
class ChartKeyspacesIT {
    private static final String SECURE =
            """
            tls: {client: {enabled: true, requireCertificate: true}, certManager: {enabled: true}}
            auth: {rootPassword: secret}
            keyspaceJob: {timeoutSeconds: 120}
            """;

    /** It needs quotes in the shell and in a flag's list. */
    private static final String ODD_NAME = "O'Neil, \"$HOME\"";

    /** The Job runs {@code plinth ctl} five times, and each run gets the usual minute. */
    private static final Duration JOB_LIMIT = Duration.ofMinutes(5);

    @TempDir Path dir;

    /** The objects of a release. */
    private record Rendered(List<JsonElement> objects) {
        JsonElement get(String kind, String name) {
            return objects.stream()
                    .filter(each -> text(each, "kind").equals(kind))
                    .filter(each -> text(each, "metadata.name").matches(name))
                    .findAny()
                    .orElseThrow(() -> new AssertionError("no " + kind + " " + name));
        }

        JsonElement job() {
            return get("Job", ".*");
        }
    }

    private Rendered render(String values, String set) throws IOException {
        Path file = Files.writeString(dir.resolve("values.yaml"), values);
        String yaml =
                ChartValuesIT.helm("template", set, "--name-template=db", "--values=" + file)
                        .succeeded()
                        .stdout();
        List<JsonElement> objects = new ArrayList<>();
        for (Object each : new Load(LoadSettings.builder().build()).loadAllFromString(yaml)) {
            objects.add(new Gson().toJsonTree(each));
        }
        return new Rendered(objects);
    }

    private static List<String> texts(JsonElement parent, String field, String path) {
        return list(parent, field).stream().map(each -> text(each, path)).toList();
    }

    @Test
    void portsReachThePodsTheServicesAndThePolicy() throws IOException {
        Rendered release =
                render(
                        SECURE
                                + """
                                networkPolicy: {clientsFrom: [{ipBlock: {cidr: 10.1.0.0/16}}]}
                                keyspaces:
                                  - {name: leases, port: 2579, clientsFrom: [{ipBlock: {cidr: 10.2.0.0/16}}]}
                                  - {name: events, port: 2479}
                                  - {name: shop, serverNames: [shop.db.example], clientsFrom: [{ipBlock: {cidr: 10.3.0.0/16}}]}
                                """,
                        "readReplicaCount=1");
        for (String name : List.of("db-plinth", "db-plinth-replica")) {
            JsonElement pod = at(release.get("StatefulSet", name), "spec.template.spec");
            assertThat(texts(at(pod, "containers.0"), "ports", "containerPort"))
                    .endsWith("2479", "2579");
        }
        for (String name : List.of("db-plinth", "db-plinth-replica", "db-plinth-headless")) {
            assertThat(texts(at(release.get("Service", name), "spec"), "ports", "targetPort"))
                    .endsWith("2479", "2579");
        }
        JsonElement labels = at(release.job(), "spec.template.metadata.labels");
        JsonElement policy = at(release.get("NetworkPolicy", "db-plinth"), "spec");
        assertThat(labels).isNotEqualTo(at(policy, "podSelector.matchLabels"));
        List<JsonElement> rules = list(policy, "ingress");
        assertThat(rules.subList(3, 6))
                .map(rule -> text(rule, "ports.0.port") + " " + text(rule, "from.0.ipBlock.cidr"))
                .containsExactly("2579 10.2.0.0/16", "2479 10.1.0.0/16", "2379 10.3.0.0/16");
        assertThat(at(rules.getLast(), "from.0.podSelector.matchLabels")).isEqualTo(labels);
    }

    /** Kubernetes refuses to change a Job, and accepts no name above 63 characters for one. */
    @Test
    void otherValuesGiveAnotherJob() throws IOException {
        String values =
                "{fullnameOverride: " + "a".repeat(52) + ", keyspaces: [{name: a, port: 2479}]}";
        List<String> names = new ArrayList<>();
        for (String set : List.of("replicaCount=3", "keyspaces[0].quota=1Gi", "image.tag=next")) {
            names.add(text(render(values, set).job(), "metadata.name"));
        }
        assertThat(names).doesNotHaveDuplicates().allMatch(name -> name.length() <= 63);
        assertThat(render(values, "replicaCount=0").objects())
                .noneMatch(each -> text(each, "kind").equals("Job"));
    }

    @Test
    void jobCreatesAndUpdatesButNeverDeletes() throws IOException {
        int port = LoopbackPorts.free(4);
        int ownPort = port + 3;
        String values =
                SECURE
                        + """
                        mainStore: {clientNames: [admin]}
                        keyspaces:
                          - {name: events, port: %s, quota: 4294967296}
                          - {name: shop, serverNames: [shop.db.example], clientNames: [%s]}
                        """;
        Rendered release =
                render(values.formatted(ownPort, new Gson().toJson(ODD_NAME)), "replicaCount=1");
        TestAuthority authority = new TestAuthority(dir, "clients");
        Identity server = issue(release, authority, "db-plinth-client");
        var _ = issue(release, authority, "db-plinth-keyspaces");
        Path password =
                Files.writeString(folder("db-plinth-root").resolve("root-password"), "secret\n");
        Identity admin = authority.issue("admin", "admin");
        Identity tenant = authority.issue("tenant", ODD_NAME.replaceAll("[,\"]", "\\\\$0"));
        List<String> flags =
                List.of(
                        "--data-dir=" + dir.resolve("data"),
                        "--listen-client-urls=https://127.0.0.1:" + port,
                        "--advertise-client-urls=https://127.0.0.1:" + port,
                        "--listen-peer-urls=http://127.0.0.1:" + (port + 1),
                        "--listen-metrics-urls=http://127.0.0.1:" + (port + 2),
                        "--cert-file=" + server.certificate(),
                        "--key-file=" + server.key(),
                        "--trusted-ca-file=" + authority.certificate(),
                        "--client-cert-auth",
                        "--bcrypt-cost=4",
                        "--root-password-file=" + password);
        try (ServerProcess _ = ServerProcess.plinthWith(port, flags).awaitReady()) {
            assertThat(runJob(release, port).succeeded().stdout())
                    .contains("Updated keyspace events", "Updated keyspace shop");
            assertThat(status(authority, admin, "db-plinth.default.svc", port)).isEqualTo(200);
            assertThat(status(authority, admin, "db-plinth", ownPort)).isEqualTo(200);
            assertThat(status(authority, tenant, "shop.db.example", port)).isEqualTo(200);
            assertThat(status(authority, admin, "shop.db.example", port)).isEqualTo(403);
            JsonElement pod = at(release.get("StatefulSet", "db-plinth"), "spec.template.spec");
            for (String probe : List.of("startupProbe", "livenessProbe", "readinessProbe")) {
                String path = text(pod, "containers.0." + probe + ".httpGet.path");
                assertThat(Http.get("127.0.0.1:" + (port + 2), path)).isEqualTo("ok\n");
            }

            // The keyspace events has left the list, but still has its port.
            String later =
                    SECURE
                            + """
                            keyspaces:
                              - {name: clash, port: %s}
                              - {name: shop, serverNames: [shop.db.example], clientNames: [admin]}
                            """;
            String oneAttempt = "replicaCount=1,keyspaceJob.timeoutSeconds=1";
            CommandRun failed = runJob(render(later.formatted(ownPort), oneAttempt), port);
            assertThat(failed.exitCode()).isEqualTo(1);
            assertThat(failed.stderr())
                    .contains("belongs to \"events\"", "not as the values say: clash\n");
            assertThat(status(authority, admin, "shop.db.example", port)).isEqualTo(200);
            assertThat(status(authority, tenant, "shop.db.example", port)).isEqualTo(403);
            assertThat(status(authority, tenant, "db-plinth", port)).isEqualTo(403);
        }
    }

    private Path folder(String name) throws IOException {
        return Files.createDirectories(dir.resolve("volumes").resolve(name));
    }

    /** Does the work of cert-manager. */
    private Identity issue(Rendered release, TestAuthority authority, String name)
            throws IOException {
        JsonElement spec = at(release.get("Certificate", name), "spec");
        List<String> hosts = new ArrayList<>();
        for (String field : List.of("dnsNames", "ipAddresses")) {
            list(spec, field).forEach(host -> hosts.add(host.getAsString()));
        }
        String commonName = hosts.isEmpty() ? text(spec, "commonName") : name;
        Identity issued = authority.issue(name, commonName, hosts.toArray(String[]::new));
        Path secret = folder(text(spec, "secretName"));
        Files.copy(issued.certificate(), secret.resolve("tls.crt"));
        Files.copy(issued.key(), secret.resolve("tls.key"));
        Files.copy(authority.certificate(), secret.resolve("ca.crt"));
        return issued;
    }

    /** Runs the Job's container, with folders for its volumes, and the member for the pods. */
    private CommandRun runJob(Rendered release, int port) throws IOException {
        JsonElement pod = at(release.job(), "spec.template.spec");
        JsonElement container = at(pod, "containers.0");
        Map<String, Path> volumes = new HashMap<>();
        for (JsonElement volume : list(pod, "volumes")) {
            boolean isSecret = volume.getAsJsonObject().has("secret");
            String source = text(volume, isSecret ? "secret.secretName" : "configMap.name");
            volumes.put(text(volume, "name"), folder(source));
            if (!isSecret) {
                for (var file :
                        at(release.get("ConfigMap", source), "data").getAsJsonObject().entrySet()) {
                    Files.writeString(
                            folder(source).resolve(file.getKey()), file.getValue().getAsString());
                }
            }
        }
        List<String> words = new ArrayList<>(List.of("env"));
        for (JsonElement variable : list(container, "env")) {
            words.add(text(variable, "name") + "=" + text(variable, "value"));
        }
        words.add("ETCDCTL_ENDPOINTS=https://127.0.0.1:" + port);
        list(container, "command").forEach(word -> words.add(word.getAsString()));
        for (JsonElement mount : list(container, "volumeMounts")) {
            String folder = volumes.get(text(mount, "name")) + "/";
            words.replaceAll(word -> word.replace(text(mount, "mountPath") + "/", folder));
        }
        String path = Launcher.program().getParent() + ":" + System.getenv("PATH");
        return CommandRun.of(words, Map.of("PATH", path), "", JOB_LIMIT);
    }

    /** The HTTP status that a client gets under this server name. */
    private static int status(TestAuthority authority, Identity client, String host, int port) {
        String command =
                "curl -sS --noproxy * -o /dev/null -w %%{http_code} --cacert %s --cert %s --key %s --resolve %s:%s:127.0.0.1 https://%4$s:%5$s/version"
                        .formatted(
                                authority.certificate(),
                                client.certificate(),
                                client.key(),
                                host,
                                port);
        return Integer.parseInt(CommandRun.of(command.split(" ")).succeeded().stdout());
    }
}
