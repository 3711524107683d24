package dev.plinth.server.kubernetes;

import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.harness.TlsContexts;
import dev.plinth.server.pem.PemException;
import dev.plinth.server.testing.TestAuthority;
import dev.plinth.walio.peers.Peers;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;

/**
 * A real kube-apiserver with RBAC, and an HTTPS client that may do everything. No controller runs,
 * so objects are only checked and stored.
 */
public final class ApiServer implements AutoCloseable {
    private static final Duration START_LIMIT = Duration.ofMinutes(3);
    private static final Duration CALL_LIMIT = Duration.ofSeconds(60);
    private static final long POLL_NANOS = 100_000_000L;

    /** The members' client URLs, the CA of their certificates, and a client certificate. */
    public record Storage(List<String> urls, Path authority, Path certificate, Path key) {}

    private final int port = LoopbackPorts.free();
    private final String address;
    private final Path authorityFile;
    private final Path logFile;
    private final Path kubeconfig;
    private final HttpClient client;
    private final Process process;

    /**
     * Starts the server on loopback without waiting for it. Skips the test if the program is
     * missing.
     *
     * @param dir gets a new folder with certificates and the log
     * @param flags further flags of kube-apiserver
     */
    public ApiServer(Path dir, Storage storage, String... flags) {
        this(List.of(), "127.0.0.1", dir, storage, flags);
    }

    /**
     * The same on another host of the test's own network.
     *
     * @param runner the command prefix that runs a program there
     */
    public ApiServer(
            List<String> runner, String address, Path dir, Storage storage, String... flags) {
        this.address = address;
        Path program = Peers.fromConda("kube-apiserver");
        try {
            Path own = Files.createTempDirectory(dir, "apiserver");
            TestAuthority authority = new TestAuthority(own, "kubernetes");
            TestAuthority.Identity server = authority.issue("server", "apiserver", address);
            TestAuthority.Identity admin = authority.issue("admin", "admin,O=system:masters");
            authorityFile = authority.certificate();
            logFile = own.resolve("log");
            kubeconfig = Files.writeString(own.resolve("kubeconfig"), config(authority, admin));
            client = HttpClient.newBuilder().sslContext(TlsContexts.of(authority, admin)).build();
            List<String> command = new ArrayList<>(runner);
            command.add(program.toString());
            command.addAll(flags(authority, server, storage));
            command.addAll(List.of(flags));
            process =
                    new ProcessBuilder(command)
                            .redirectErrorStream(true)
                            .redirectOutput(logFile.toFile())
                            .start();
        } catch (IOException | GeneralSecurityException | PemException e) {
            throw new AssertionError(e);
        }
    }

    private List<String> flags(
            TestAuthority authority, TestAuthority.Identity server, Storage storage) {
        return List.of(
                "--bind-address=" + address,
                "--advertise-address=" + address,
                "--secure-port=" + port,
                // The reconciler refuses a loopback address.
                "--endpoint-reconciler-type=none",
                "--service-cluster-ip-range=10.96.0.0/24",
                "--authorization-mode=RBAC",
                "--anonymous-auth=false",
                // Without controllers, there is no service account that a pod could get.
                "--disable-admission-plugins=ServiceAccount",
                "--client-ca-file=" + authority.certificate(),
                "--tls-cert-file=" + server.certificate(),
                "--tls-private-key-file=" + server.key(),
                "--service-account-issuer=test",
                "--service-account-key-file=" + server.certificate(),
                "--service-account-signing-key-file=" + server.key(),
                "--etcd-servers=" + String.join(",", storage.urls()),
                "--etcd-cafile=" + storage.authority(),
                "--etcd-certfile=" + storage.certificate(),
                "--etcd-keyfile=" + storage.key());
    }

    private String config(TestAuthority authority, TestAuthority.Identity admin) {
        return """
        apiVersion: v1
        kind: Config
        current-context: test
        contexts: [{name: test, context: {cluster: test, user: admin}}]
        clusters: [{name: test, cluster: {server: "%s", certificate-authority: "%s"}}]
        users: [{name: admin, user: {client-certificate: "%s", client-key: "%s"}}]
        """
                .formatted(url(), authority.certificate(), admin.certificate(), admin.key());
    }

    /** Waits until the server is ready and has created the namespace {@code default}. */
    public ApiServer awaitReady() {
        Instant limit = Instant.now().plus(START_LIMIT);
        while (!has("/readyz") || !has("/api/v1/namespaces/default")) {
            if (!process.isAlive() || Instant.now().isAfter(limit)) {
                throw new AssertionError("the API server is not ready\n" + log());
            }
            LockSupport.parkNanos(POLL_NANOS);
        }
        return this;
    }

    private boolean has(String path) {
        try {
            return send("GET", path, "").statusCode() == 200;
        } catch (UncheckedIOException _) {
            return false;
        }
    }

    public String url() {
        return "https://" + address + ":" + port;
    }

    /** The CA of the server's certificate. */
    public Path authority() {
        return authorityFile;
    }

    /** The file for {@code --kubeconfig} of kubectl and helm. */
    public Path kubeconfig() {
        return kubeconfig;
    }

    /** The body of a GET, which must succeed. */
    public String get(String path) {
        HttpResponse<String> response = send("GET", path, "");
        if (response.statusCode() != 200) {
            throw new AssertionError(response + ": " + response.body());
        }
        return response.body();
    }

    /** Sends a request with a body in JSON, which may be empty. */
    public HttpResponse<String> send(String method, String path, String json) {
        return send(
                request(path).method(method, BodyPublishers.ofString(json)),
                BodyHandlers.ofString());
    }

    /** The lines of a response as they arrive, such as a watch's events. */
    public Stream<String> lines(String path) {
        return send(request(path), BodyHandlers.ofLines()).body();
    }

    /** The sum of a metric over all its labels. */
    public double metric(String name) {
        return get("/metrics")
                .lines()
                .filter(line -> line.startsWith(name + "{") || line.startsWith(name + " "))
                .mapToDouble(line -> Double.parseDouble(line.substring(line.lastIndexOf(' '))))
                .sum();
    }

    private HttpRequest.Builder request(String path) {
        return HttpRequest.newBuilder(URI.create(url() + path))
                .header("Content-Type", "application/json")
                .timeout(CALL_LIMIT);
    }

    private <T> HttpResponse<T> send(HttpRequest.Builder request, HttpResponse.BodyHandler<T> how) {
        try {
            return client.send(request.build(), how);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new AssertionError(e);
        }
    }

    /** All that the server has logged so far. */
    public String log() {
        try {
            return Files.readString(logFile);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Kills the server. */
    @Override
    public void close() {
        client.shutdownNow();
        process.destroyForcibly().onExit().join();
    }
}
