package dev.plinth.steward.statefulset;

import static dev.plinth.steward.statefulset.Release.at;
import static dev.plinth.steward.statefulset.Release.list;
import static dev.plinth.steward.statefulset.Release.text;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.plinth.server.harness.CommandRun;
import dev.plinth.server.harness.Http;
import dev.plinth.server.harness.NameServer;
import dev.plinth.server.harness.Namespaces;
import dev.plinth.server.harness.ServerProcess;
import dev.plinth.walio.peers.Launcher;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;

/**
 * Does the work of the kubelet and of the cluster's DNS for a release. A pod is the container's
 * command from the API server, run as a process. As in Kubernetes, it gets a new address with each
 * start, its secrets, a token of its service account, and the volume of its predecessor.
 */
final class Pods implements AutoCloseable {
    /** How many starts a test may need. */
    static final int HOSTS = 16;

    private static final Duration READY_LIMIT = Duration.ofMinutes(5);
    private static final long PROBE_NANOS = 300_000_000L;

    /** Shows the service account at its usual place. /etc/resolv.conf may be a link into /run. */
    private static final String MOUNT =
            """
            mount -t tmpfs tmpfs /run && mkdir -p /run/secrets/kubernetes.io &&
            ln -s "$0" /run/secrets/kubernetes.io/serviceaccount &&
            { [ -e /etc/resolv.conf ] || install -D /dev/null "$(readlink -m /etc/resolv.conf)"; } &&
            exec "$@"
            """;

    private record Pod(ServerProcess process, String host, String address, JsonElement container) {}

    private final Release release;
    private final Namespaces network;
    private final NameServer dns;
    private final Path dir;
    private final Map<Integer, Pod> pods = new ConcurrentSkipListMap<>();
    private final Set<String> readyAddresses = ConcurrentHashMap.newKeySet();
    private int hostsUsed;
    private Path image = Launcher.program();

    Pods(Release release, Namespaces network, Path dir) throws IOException {
        this.release = release;
        this.network = network;
        this.dir = dir;
        this.dns = NameServer.start(dir, network.ownAddress());
    }

    /**
     * Follows the StatefulSet's replicas like its controller: starts all missing pods and deletes
     * all others, at the same time. Does not wait for the new ones.
     */
    void follow() throws IOException {
        int replicas = at(release.statefulSet(), "spec.replicas").getAsInt();
        List<Integer> surplus = pods.keySet().stream().filter(i -> i >= replicas).toList();
        surplus.forEach(this::signal);
        surplus.forEach(this::awaitEnd);
        for (int ordinal = 0; ordinal < replicas; ordinal++) {
            if (!pods.containsKey(ordinal)) {
                start(ordinal);
            }
        }
    }

    /** Replaces the pods one by one, from the highest ordinal down. */
    void roll() throws IOException {
        for (int ordinal = pods.size() - 1; ordinal >= 0; ordinal--) {
            signal(ordinal);
            awaitEnd(ordinal);
            start(ordinal);
            awaitReady();
        }
    }

    /** Sets the program of the pods that start from now on. */
    void useImage(Path program) {
        image = program;
    }

    void kill(int ordinal) {
        process(ordinal).kill();
        awaitEnd(ordinal);
    }

    /** Kills a pod, if it runs, and deletes its volume. */
    void loseVolume(int ordinal) {
        if (pods.containsKey(ordinal)) {
            kill(ordinal);
        }
        CommandRun.of("rm", "-r", volume(ordinal).toString()).succeeded();
    }

    /** Makes the pods' names unknown, until {@link #publishNames}. Open connections stay. */
    void hideNames() {
        pods.values().forEach(pod -> dns.forget(pod.host()));
    }

    void publishNames() {
        hideNames();
        pods.values().forEach(pod -> dns.host(pod.host(), pod.address()));
    }

    ServerProcess process(int ordinal) {
        return pod(ordinal).process();
    }

    String address(int ordinal) {
        return pod(ordinal).address();
    }

    /** Without the replicas. */
    int count() {
        return (int) pods.keySet().stream().filter(ordinal -> ordinal >= 0).count();
    }

    /** Where the Service sends clients. Any thread. */
    List<String> readyAddresses() {
        return List.copyOf(readyAddresses);
    }

    Path volume(int ordinal) {
        return dir.resolve("data-" + Release.NAME + "-" + ordinal);
    }

    /** Waits until each pod passes its three probes. */
    void awaitReady() {
        Instant limit = Instant.now().plus(READY_LIMIT);
        for (Pod pod : pods.values()) {
            for (String probe : List.of("startupProbe", "livenessProbe", "readinessProbe")) {
                while (!passes(pod, probe)) {
                    if (!pod.process().handle().isAlive()) {
                        throw new AssertionError(pod.host() + " has ended; its log says why");
                    }
                    if (Instant.now().isAfter(limit)) {
                        throw new AssertionError(pod.host() + " fails its " + probe);
                    }
                    LockSupport.parkNanos(PROBE_NANOS);
                }
            }
            pod.process().awaitReady();
            readyAddresses.add(pod.address());
        }
    }

    boolean passes(int ordinal, String probe) {
        return passes(pod(ordinal), probe);
    }

    private static boolean passes(Pod pod, String probe) {
        JsonElement request = at(pod.container(), probe + ".httpGet");
        JsonElement port = named(list(pod.container(), "ports"), text(request, "port"));
        try {
            String endpoint = pod.address() + ":" + text(port, "containerPort");
            return Http.get(endpoint, text(request, "path")).equals("ok\n");
        } catch (UncheckedIOException _) {
            return false;
        }
    }

    private Pod pod(int ordinal) {
        return Objects.requireNonNull(pods.get(ordinal));
    }

    /** Begins the deletion of a pod. */
    void signal(int ordinal) {
        readyAddresses.remove(address(ordinal));
        process(ordinal).handle().destroy();
    }

    void awaitEnd(int ordinal) {
        Pod pod = pod(ordinal);
        readyAddresses.remove(pod.address());
        pod.process().awaitExit();
        dns.forget(pod.host());
        print(pod);
        pods.remove(ordinal);
    }

    /** Starts a pod. A replica has the number from {@link PodNames#convertReplicaNumber}. */
    void start(int ordinal) throws IOException {
        JsonObject set = ordinal < 0 ? release.statefulSet("-replica") : release.statefulSet();
        JsonElement spec = at(set, "spec.template.spec");
        JsonElement container = at(spec, "containers.0");
        String name = new PodNames(Release.NAME, 0, "", "").name(ordinal);
        String service = text(set, "spec.serviceName");
        assertThat(
                        text(
                                release.get(Release.CORE + "services/" + service),
                                "spec.publishNotReadyAddresses"))
                .isEqualTo("true");
        String host = name + "." + service + ".default.svc.cluster.local";
        String address = network.address(hostsUsed);
        Path root = Files.createTempDirectory(dir, name);

        List<String> command = new ArrayList<>(network.runOn(hostsUsed++));
        command.addAll(List.of("sh", "-c", MOUNT, serviceAccount(spec, root).toString()));
        command.addAll(dns.runner());
        URI api = URI.create(release.api().url());
        command.addAll(
                List.of(
                        "env",
                        "KUBERNETES_SERVICE_HOST=" + api.getHost(),
                        "KUBERNETES_SERVICE_PORT=" + api.getPort()));
        Path program = Path.of(text(container, "command.0")).getFileName();
        command.add(Files.createSymbolicLink(root.resolve(program), image).toString());

        List<String> arguments = arguments(container, name, mounts(spec, container, ordinal, root));
        pods.put(
                ordinal,
                new Pod(ServerProcess.in(root, command, 0, arguments), host, address, container));
        dns.host(host, address).nameOf(address, host);
    }

    /** Expands the variables, and points each path to the folder of its volume. */
    private static List<String> arguments(
            JsonElement container, String pod, Map<String, Path> mounts) {
        JsonElement variable = at(container, "env.0");
        assertThat(text(variable, "valueFrom.fieldRef.fieldPath")).isEqualTo("metadata.name");
        List<String> arguments = new ArrayList<>();
        for (JsonElement each : list(container, "args")) {
            String argument = each.getAsString().replace("$(" + text(variable, "name") + ")", pod);
            String mapped = argument;
            for (var mount : mounts.entrySet()) {
                for (String before : List.of("=", "=file://")) {
                    if (argument.contains(before + mount.getKey() + "/")) {
                        mapped =
                                argument.replace(
                                        before + mount.getKey(), before + mount.getValue());
                    }
                }
            }
            if (argument.matches(".*=(file://)?/.*")) {
                assertThat(mapped).as("a path outside of all volumes").isNotEqualTo(argument);
            }
            arguments.add(mapped);
        }
        return arguments;
    }

    private Map<String, Path> mounts(
            JsonElement spec, JsonElement container, int ordinal, Path root) throws IOException {
        Map<String, Path> mounts = new HashMap<>();
        for (JsonElement mount : list(container, "volumeMounts")) {
            String name = text(mount, "name");
            Path folder = volume(ordinal);
            if (!name.equals("data")) {
                JsonObject volume = named(list(spec, "volumes"), name).getAsJsonObject();
                folder =
                        volume.has("secret")
                                ? secret(at(volume, "secret"), root.resolve(name))
                                : dir.resolve(text(volume, "persistentVolumeClaim.claimName"));
            }
            mounts.put(text(mount, "mountPath"), Files.createDirectories(folder));
        }
        return mounts;
    }

    private Path secret(JsonElement source, Path folder) throws IOException {
        Files.createDirectories(folder);
        Map<String, String> renamed =
                list(source, "items").stream()
                        .collect(
                                Collectors.toMap(
                                        item -> text(item, "key"), item -> text(item, "path")));
        JsonObject secret = release.get(Release.CORE + "secrets/" + text(source, "secretName"));
        for (var key : secret.getAsJsonObject("data").entrySet()) {
            Files.write(
                    folder.resolve(renamed.getOrDefault(key.getKey(), key.getKey())),
                    Base64.getDecoder().decode(key.getValue().getAsString()));
        }
        return folder;
    }

    private Path serviceAccount(JsonElement spec, Path root) throws IOException {
        String account = Release.CORE + "serviceaccounts/" + text(spec, "serviceAccountName");
        Path folder = Files.createDirectory(root.resolve("serviceaccount"));
        Files.writeString(
                folder.resolve("token"),
                text(release.create(account + "/token", "{}"), "status.token"));
        Files.writeString(folder.resolve("namespace"), "default");
        Files.copy(release.api().authority(), folder.resolve("ca.crt"));
        return folder;
    }

    private static JsonElement named(List<JsonElement> all, String name) {
        return all.stream().filter(each -> text(each, "name").equals(name)).findAny().orElseThrow();
    }

    /** The test's report then has the log of each pod. */
    private static void print(Pod pod) {
        System.out.println("== " + pod.host() + " at " + pod.address());
        pod.process().log().forEach(System.out::println);
    }

    @Override
    public void close() {
        for (Pod pod : pods.values()) {
            pod.process().close();
            print(pod);
        }
        dns.close();
    }
}
