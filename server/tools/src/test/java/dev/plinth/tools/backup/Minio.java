package dev.plinth.tools.backup;

import static dev.plinth.tools.backup.BackupRuns.await;

import dev.plinth.server.backup.archive.BackupUrl;
import dev.plinth.server.backup.archive.FileTarget;
import dev.plinth.server.backup.archive.Libraries;
import dev.plinth.server.backup.archive.Target;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.testing.TestAuthority;
import dev.plinth.walio.peers.Peers;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** A real S3 server with TLS on loopback, and with one bucket. */
public final class Minio implements AutoCloseable {
    static final String SECRET = "secret-of-the-test";

    private final Path dir;
    private final int port = LoopbackPorts.free();
    private final String url;
    private @Nullable Process process;

    /** Prepares the server's files in a folder, without starting it. */
    public Minio(Path dir) throws IOException {
        this.dir = dir;
        TestAuthority authority = new TestAuthority(dir, "s3-ca");
        TestAuthority.Identity server = authority.issue("minio", "minio", "127.0.0.1");
        Path certificates = Files.createDirectory(dir.resolve("certificates"));
        Files.copy(server.certificate(), certificates.resolve("public.crt"));
        Files.copy(server.key(), certificates.resolve("private.key"));
        // MinIO takes a folder for a bucket.
        Files.createDirectories(dir.resolve("s3/bucket"));
        useSecret(SECRET);
        url =
                "s3://bucket/a/b?endpoint=https://127.0.0.1:%s&credentials-file=%s&ca-file=%s"
                        .formatted(port, dir.resolve("credentials"), authority.certificate());
    }

    /** The URL of a backup, which names the files with the credentials and the CA. */
    public String url() {
        return url;
    }

    int port() {
        return port;
    }

    /** Changes what the clients sign with. */
    void useSecret(String secret) throws IOException {
        Files.writeString(
                dir.resolve("credentials"),
                "[default]\r\naws_access_key_id = plinth\r\naws_secret_access_key = "
                        + secret
                        + "\r\n");
    }

    /** Returns when the server responds. */
    public void start() throws IOException {
        ProcessBuilder builder =
                new ProcessBuilder(
                                Peers.fromConda("minio").toString(),
                                "server",
                                "--address=127.0.0.1:" + port,
                                "--certs-dir=" + dir.resolve("certificates"),
                                dir.resolve("s3").toString())
                        .redirectErrorStream(true)
                        .redirectOutput(dir.resolve("minio.log").toFile());
        builder.environment().clear();
        builder.environment()
                .putAll(
                        Map.of(
                                "HOME", dir.toString(),
                                "MINIO_ROOT_USER", "plinth",
                                "MINIO_ROOT_PASSWORD", SECRET,
                                "MINIO_UPDATE", "off",
                                "MINIO_CALLHOME_ENABLE", "off",
                                "MINIO_BROWSER", "off"));
        process = builder.start();
        try (Target target = open(url)) {
            await("MinIO's start", () -> responds(target));
        }
    }

    static Target open(String url) throws IOException {
        return BackupUrl.open(url, Map.of(), Libraries.load(), FileTarget.Reserve.NONE);
    }

    private static boolean responds(Target target) {
        try {
            var _ = target.folders();
            return true;
        } catch (IOException _) {
            return false;
        }
    }

    /** Kills the server. It can be started again. */
    @Override
    public void close() {
        if (process != null) {
            process.destroyForcibly().onExit().join();
        }
    }
}
