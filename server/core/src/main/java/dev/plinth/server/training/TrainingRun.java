package dev.plinth.server.training;

import dev.plinth.server.boot.EmbeddedMember;
import dev.plinth.server.boot.Main;
import dev.plinth.server.boot.warmup.WarmUp;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.LogLevel;
import dev.plinth.server.observability.LogSink;
import dev.plinth.server.sockets.FreePorts;
import java.io.IOException;
import java.io.PrintStream;
import java.lang.management.CompilationMXBean;
import java.lang.management.ManagementFactory;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * The main class of {@code plinth train}. It runs a single member, both at its first start and
 * after a restart, and a cluster of three. It puts them under every kind of load for a few seconds.
 * All of them serve clients with and without mutual TLS, and use mutual TLS between peers. The JVM
 * records which classes they need and which of their methods are hot. The launcher makes the JVM
 * save this profile as an AOT cache. A server that starts with the profile is ready sooner, and is
 * fast sooner.
 *
 * <p>The load runs in another process. Every server would otherwise load the classes of its
 * clients, and compile their methods.
 */
public final class TrainingRun {
    private static final int MEMBERS = 3;
    private static final int COMPILE_SECONDS_MAX = 60;

    /** The JIT compilers count as idle if they have worked for less than this during one second. */
    private static final int IDLE_COMPILE_MILLIS = 50;

    private static final Duration START_LIMIT = Duration.ofMinutes(1);

    /** A member's name, its host for clients, and its ports. */
    private record Address(String name, String host, int clientPort, int tlsPort, int peerPort) {
        static Address of(String name, int lastOctet, Iterator<Integer> ports) {
            return new Address(
                    name, "127.0.0." + lastOctet, ports.next(), ports.next(), ports.next());
        }

        String clientEndpoint() {
            return host + ":" + clientPort;
        }

        String tlsClientEndpoint() {
            return host + ":" + tlsPort;
        }

        String peerUrl() {
            return "https://127.0.0.1:" + peerPort;
        }

        List<String> flags(String dataDir, String certificateDir, List<Address> cluster) {
            String members =
                    cluster.stream()
                            .map(address -> address.name + "=" + address.peerUrl())
                            .collect(Collectors.joining(","));
            return List.of(
                    "--name=" + name,
                    "--data-dir=" + dataDir,
                    "--listen-client-urls=http://"
                            + clientEndpoint()
                            + ",https://"
                            + tlsClientEndpoint(),
                    "--advertise-client-urls=http://" + clientEndpoint(),
                    "--listen-peer-urls=" + peerUrl(),
                    "--initial-advertise-peer-urls=" + peerUrl(),
                    "--initial-cluster=" + members,
                    "--cert-file=" + certificateDir + "/client.crt",
                    "--key-file=" + certificateDir + "/client.key",
                    "--trusted-ca-file=" + certificateDir + "/client.crt",
                    "--peer-cert-file=" + certificateDir + "/peer.crt",
                    "--peer-key-file=" + certificateDir + "/peer.key",
                    "--peer-trusted-ca-file=" + certificateDir + "/peer.crt",
                    // As kubeadm sets them.
                    "--peer-client-cert-auth=true",
                    "--snapshot-count=10000",
                    "--watch-progress-notify-interval=5s",
                    "--feature-gates=InitialCorruptCheck=true");
        }
    }

    private TrainingRun() {}

    /**
     * Runs the training and ends the process.
     *
     * @param arguments the folder for the data, and the class path and main class of the program
     *     that makes the load
     */
    public static void main(String[] arguments) {
        // A member replaces System.err by a queue, whose lines would be lost in the halt below.
        PrintStream errors = System.err;
        // Three ports for the single member, and three for each member of the cluster.
        try (FreePorts reserved = FreePorts.reserve(3 * (1 + MEMBERS))) {
            Iterator<Integer> ports =
                    IntStream.iterate(reserved.get(0), port -> port + 1).iterator();
            System.exit(train(arguments[0], ports, arguments[1], arguments[2]));
        } catch (Exception | Error e) {
            // Halt, because the members that have started would keep the process alive.
            errors.println("the training failed: " + e);
            Runtime.getRuntime().halt(1);
        }
    }

    private static int train(
            String folder,
            Iterator<Integer> ports,
            String workloadClassPath,
            String workloadMainClass)
            throws Exception {
        String allJars = System.getProperty("java.class.path") + ":" + workloadClassPath;
        // The class is named by a string, because a class literal would put it into the AOT cache.
        if (runJava(
                        allJars,
                        TrainingRun.class.getPackageName() + ".TrainingCertificates",
                        List.of(folder))
                != 0) {
            throw new IOException("cannot make certificates in " + folder);
        }
        Address alone = Address.of("alone", /* lastOctet= */ 1, ports);
        List<String> flags = alone.flags(folder + "/restarted", folder, List.of(alone));
        for (int start = 0; start < 2; start++) {
            try (EmbeddedMember member = start(flags)) {
                member.awaitServing(START_LIMIT);
                putKey(alone);
            }
        }
        // A first start through the real main method, so that the profile covers it and the first
        // calls of the warm-up. The rest of the warm-up is turned off, because it would compete
        // with the load.
        System.setProperty(WarmUp.MILLICORES_PROPERTY, "0");
        List<String> command = new ArrayList<>(List.of("server", "--warm-up=true"));
        command.addAll(alone.flags(folder + "/alone", folder, List.of(alone)));
        new Thread(() -> Main.main(command.toArray(String[]::new)), "main").start();

        List<Address> cluster = new ArrayList<>();
        for (int number = 0; number < MEMBERS; number++) {
            // A keyspace has the same port on all members, so each needs its own host.
            cluster.add(Address.of("member" + number, 1 + number, ports));
        }
        for (Address member : cluster) {
            var _ = start(member.flags(folder + "/" + member.name(), folder, cluster));
        }
        int code =
                runJava(
                        workloadClassPath,
                        workloadMainClass,
                        List.of(
                                folder + "/client.crt",
                                folder + "/client.key",
                                alone.clientEndpoint(),
                                alone.tlsClientEndpoint(),
                                cluster.getFirst().clientEndpoint(),
                                cluster.stream()
                                        .map(Address::tlsClientEndpoint)
                                        .collect(Collectors.joining(","))));
        awaitCompilers();
        return code;
    }

    /**
     * Waits until the JIT compilers are idle. A server that starts with the profile optimizes a
     * method early only if this process has finished optimizing it.
     */
    private static void awaitCompilers() throws InterruptedException {
        CompilationMXBean compilers = ManagementFactory.getCompilationMXBean();
        long millis = 0;
        for (int second = 0; compilers != null && second < COMPILE_SECONDS_MAX; second++) {
            long before = millis;
            millis = compilers.getTotalCompilationTime();
            if (millis - before < IDLE_COMPILE_MILLIS) {
                return;
            }
            Thread.sleep(Duration.ofSeconds(1));
        }
    }

    private static EmbeddedMember start(List<String> flags) throws StartException {
        LogSink quiet =
                new LogSink(
                        InstantSource.system(),
                        ZoneOffset.UTC,
                        new LogSink.Settings(
                                LogLevel.ERROR,
                                LogSink.Format.JSON,
                                List.of(LogSink.standardError())));
        return EmbeddedMember.start(flags, quiet, () -> Runtime.getRuntime().halt(1));
    }

    /**
     * Puts a key, so that the restart has something to read. It uses a plain socket, to keep a
     * client's classes out of the AOT cache.
     */
    private static void putKey(Address member) throws IOException {
        // "aw==" is the key "k" in base64.
        String body = "{\"key\":\"aw==\"}";
        String request =
                "POST /v3/kv/put HTTP/1.0\r\nHost: localhost\r\nContent-Length: "
                        + body.length()
                        + "\r\n\r\n"
                        + body;
        try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), member.clientPort)) {
            socket.getOutputStream().write(request.getBytes(StandardCharsets.US_ASCII));
            var _ = socket.getInputStream().readAllBytes();
        }
    }

    /** Runs a Java program, and returns its exit code. */
    private static int runJava(String classPath, String mainClass, List<String> arguments)
            throws IOException, InterruptedException {
        List<String> command =
                new ArrayList<>(
                        List.of(
                                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                                "-XX:TieredStopAtLevel=1",
                                "-XX:-UsePerfData",
                                "--enable-native-access=ALL-UNNAMED",
                                "--sun-misc-unsafe-memory-access=allow",
                                "--class-path",
                                forChild(classPath),
                                mainClass));
        arguments.forEach(argument -> command.add(forChild(argument)));
        return new ProcessBuilder(command).inheritIO().start().waitFor();
    }

    /**
     * Makes a path usable for a child process. The launcher may name its folder by a file
     * descriptor, which a child does not inherit.
     */
    private static String forChild(String path) {
        return path.replace("/proc/self/", "/proc/" + ProcessHandle.current().pid() + "/");
    }
}
