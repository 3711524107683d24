package dev.plinth.tools.ctl;

import dev.plinth.cli.Console;
import dev.plinth.cli.RawProcessInput;
import dev.plinth.server.handshake.JdkSettings;
import dev.plinth.server.sockets.FreePorts;
import dev.plinth.server.x509.Authorities;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * Runs the most common commands in one process, against a server in another process. The launcher
 * lets the virtual machine record which classes they use. With that record, commands start several
 * times faster.
 */
public final class TrainingRun {
    /** The arguments of each command, separated by spaces. */
    private static final List<String> COMMANDS =
            List.of(
                    "put training value",
                    "get training",
                    "get training --prefix -w json",
                    "get training -w fields --hex",
                    "del training --prev-kv",
                    "endpoint health",
                    "endpoint status -w table",
                    "member list -w table",
                    "lease grant 10",
                    "lease list",
                    "txn",
                    "user list",
                    "auth status",
                    "alarm list",
                    "get training --user root:none",
                    "get training --stream",
                    "version",
                    "get --help",
                    "--help",
                    "options",
                    "nosuch");

    private TrainingRun() {}

    /**
     * Runs the commands and ends the process. {@code arguments[0]} is the directory for the
     * server's data, and the others are the files of two self-signed certificates and their keys:
     * first RSA, then an elliptic curve.
     */
    public static void main(String[] arguments) throws IOException, GeneralSecurityException {
        // Apply the same settings as a real run. Otherwise the training would load Bouncy Castle.
        JdkSettings.apply();
        FreePorts ports = FreePorts.reserve(3);
        String endpoint = "127.0.0.1:" + ports.get(0);
        String tlsEndpoint = "https://127.0.0.1:" + ports.get(2);
        List<String> tls =
                List.of(
                        "--cacert=" + arguments[1],
                        "--cert=" + arguments[1],
                        "--key=" + arguments[2]);
        Process server =
                startServer(arguments, endpoint, tlsEndpoint, "http://127.0.0.1:" + ports.get(1));
        int exitCode = 0;
        try {
            // This waits for the server to start. The exit codes in the loop do not count, since
            // some of its commands are wrong on purpose.
            exitCode = run(endpoint, List.of(), "put training value --command-timeout 60s");
            for (String command : COMMANDS) {
                run(endpoint, List.of(), command);
            }
            exitCode |= run(tlsEndpoint, tls, "get training --command-timeout 60s");
            // Unlike a unary call, a stream uses gRPC and Netty.
            exitCode |= run(tlsEndpoint, tls, "get training --stream --command-timeout 60s");
            // These two only load more classes: for a host name, and for an elliptic-curve key.
            // They may fail.
            run(tlsEndpoint.replace("127.0.0.1", "localhost"), tls, "get training");
            List<String> ellipticCurveFlags =
                    List.of("--cert=" + arguments[3], "--key=" + arguments[4]);
            run(endpoint.replace("127.", "http://127."), ellipticCurveFlags, "get training");
            checkSignature(arguments[1]);
            checkSignature(arguments[3]);
        } finally {
            server.destroyForcibly();
            ports.close();
        }
        Runtime.getRuntime().halt(exitCode);
    }

    /**
     * Verifies a certificate's signature, so that the classes for that are recorded too. The
     * commands do not do it in this run, because each certificate is its own CA.
     */
    private static void checkSignature(String file) throws IOException, GeneralSecurityException {
        Path path = Path.of(file);
        for (X509Certificate certificate :
                Authorities.parse(path, Files.readAllBytes(path)).trusted()) {
            certificate.verify(certificate.getPublicKey());
        }
    }

    private static Process startServer(
            String[] arguments, String endpoint, String tlsEndpoint, String peerUrl)
            throws IOException {
        List<String> command =
                new ArrayList<>(
                        List.of(
                                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                                "-XX:TieredStopAtLevel=1",
                                "--enable-native-access=ALL-UNNAMED",
                                "--sun-misc-unsafe-memory-access=allow",
                                "-cp",
                                pathForChild(System.getProperty("java.class.path")),
                                "dev.plinth.server.boot.Main"));
        command.addAll(
                List.of(
                        "server",
                        "--name=training",
                        "--data-dir=" + pathForChild(arguments[0]),
                        "--cert-file=" + pathForChild(arguments[1]),
                        "--key-file=" + pathForChild(arguments[2]),
                        "--trusted-ca-file=" + pathForChild(arguments[1]),
                        "--listen-client-urls=http://" + endpoint + "," + tlsEndpoint,
                        "--advertise-client-urls=http://" + endpoint,
                        "--listen-peer-urls=" + peerUrl,
                        "--initial-advertise-peer-urls=" + peerUrl,
                        "--initial-cluster=training=" + peerUrl));
        ProcessBuilder builder = new ProcessBuilder(command);
        builder.redirectErrorStream(true).redirectOutput(ProcessBuilder.Redirect.DISCARD);
        return builder.start();
    }

    /**
     * Rewrites a path below {@code /proc/self} for a child process. The launcher may name its
     * folder by a file descriptor, which a child does not inherit.
     */
    private static String pathForChild(String path) {
        return path.replace("/proc/self/", "/proc/" + ProcessHandle.current().pid() + "/");
    }

    private static int run(String endpoint, List<String> flags, String command) {
        // For the command txn: a put without conditions.
        InputStream in =
                new ByteArrayInputStream("\nput a b\n\n\n".getBytes(StandardCharsets.UTF_8));
        Console console =
                Console.of(in, OutputStream.nullOutputStream(), OutputStream.nullOutputStream());
        List<String> words =
                new ArrayList<>(List.of((command + " --endpoints=" + endpoint).split(" ")));
        words.addAll(flags);
        return CtlTool.run(
                console,
                Map.of(),
                Path.of(""),
                new ProcessSignals(),
                RawProcessInput.arguments(words.toArray(String[]::new)));
    }
}
