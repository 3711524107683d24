package dev.plinth.testing.frameworks;

import dev.plinth.client.Bytes;
import dev.plinth.client.PlinthClient;
import dev.plinth.client.TlsConfig;
import dev.plinth.client.naming.ServiceDirectory;
import dev.plinth.testing.PlinthServer;
import java.io.InputStream;
import java.net.HttpURLConnection;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Makes the server and the client use their libraries, and prints what they answer. {@link
 * ShadedJarIT} runs it with the shaded jar.
 *
 * <p>The arguments are two free ports, the CA's certificate, and the server's certificate and key.
 */
final class ShadedProgram {
    private static final int WAIT_MILLIS = 50_000;

    private ShadedProgram() {}

    public static void main(String[] arguments) throws Exception {
        String https = "https://127.0.0.1:" + arguments[0];
        String http = "http://127.0.0.1:" + arguments[1];
        try (ServerSocket collector = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
                PlinthServer _ =
                        PlinthServer.builder()
                                .flag("listen-client-urls", https + "," + http)
                                .flag("cert-file", arguments[3])
                                .flag("key-file", arguments[4])
                                .flag(
                                        "auth-token",
                                        "jwt,sign-method=HS256,priv-key=" + arguments[4])
                                .flag("bcrypt-cost", "4")
                                .flag("enable-console", "true")
                                .flag("enable-distributed-tracing", "true")
                                .flag("distributed-tracing-sampling-rate", "1000000")
                                .flag(
                                        "distributed-tracing-address",
                                        "127.0.0.1:" + collector.getLocalPort())
                                .start();
                PlinthClient client = PlinthClient.of(http);
                PlinthClient root =
                        PlinthClient.builder(https)
                                .tls(TlsConfig.trusting(Path.of(arguments[2])))
                                .user("root", "secret".toCharArray())
                                .build()) {
            client.kv().put(Bytes.of("key"), Bytes.of("value"));
            System.out.println("gateway: " + fetch(http + "/v3/kv/range", "{\"key\":\"a2V5\"}"));
            System.out.println("console: " + fetch(http + "/console", "").contains("<html"));

            client.auth().addUser("root", "secret".toCharArray());
            client.auth().addRole("root");
            client.auth().grantRole("root", "root");
            client.auth().enable();
            ServiceDirectory services = new ServiceDirectory(root, "shop");
            services.add("one", "127.0.0.1:1", 0);
            System.out.println("services: " + services.list().keySet());

            collector.setSoTimeout(WAIT_MILLIS);
            try (Socket exporter = collector.accept();
                    var _ = collector) {
                System.out.println("traces: " + text(exporter.getInputStream().readNBytes(14)));
            }
        }
        System.out.println("logging: " + System.LoggerFinder.getLoggerFinder().getClass());
        Files.readAllLines(Path.of("/proc/self/maps")).stream()
                .filter(line -> line.contains("netty"))
                .forEach(System.out::println);
    }

    private static String fetch(String url, String body) throws Exception {
        var connection = (HttpURLConnection) URI.create(url).toURL().openConnection();
        if (!body.isEmpty()) {
            connection.setDoOutput(true);
            connection.getOutputStream().write(body.getBytes(StandardCharsets.UTF_8));
        }
        try (InputStream in = connection.getInputStream()) {
            return text(in.readAllBytes());
        }
    }

    private static String text(byte[] bytes) {
        return new String(bytes, StandardCharsets.UTF_8);
    }
}
