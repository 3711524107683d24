package dev.plinth.tools.backup;

import static dev.plinth.tools.backup.BackupRuns.COPIED;
import static dev.plinth.tools.backup.BackupRuns.await;
import static dev.plinth.tools.backup.BackupRuns.backup;
import static dev.plinth.tools.backup.BackupRuns.ctl;
import static dev.plinth.tools.backup.BackupRuns.metric;
import static dev.plinth.tools.backup.Minio.SECRET;
import static dev.plinth.tools.backup.Minio.open;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.server.backup.BackupSchedule;
import dev.plinth.server.backup.archive.Target;
import dev.plinth.server.harness.ServerProcess;
import io.netty.handler.ssl.util.InsecureTrustManagerFactory;
import java.io.IOException;
import java.net.URI;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import javax.net.ssl.TrustManager;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.awscore.defaultsmode.DefaultsMode;
import software.amazon.awssdk.http.urlconnection.UrlConnectionHttpClient;
import software.amazon.awssdk.profiles.ProfileFile;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.DefaultRetention;
import software.amazon.awssdk.services.s3.model.ObjectLockConfiguration;
import software.amazon.awssdk.services.s3.model.ObjectLockEnabled;
import software.amazon.awssdk.services.s3.model.ObjectLockRetentionMode;

/** The backup on a real S3 server, MinIO, with TLS on loopback. */
class S3BackupIT {
    @TempDir Path dir;
    private Minio minio;
    private String url = "";

    @BeforeEach
    void start() throws IOException {
        minio = new Minio(dir);
        url = minio.url();
        minio.start();
    }

    @AfterEach
    void stop() {
        minio.close();
    }

    @Test
    void memberOutlastsAnOutageOfTheServer() throws Exception {
        try (ServerProcess member =
                ServerProcess.plinth(dir.resolve("data"), "--backup-url=" + url)) {
            member.awaitLine(COPIED);
            stop();
            assertThat(ctl(member.endpoint(), "put key during")).isEqualTo("OK\n");
            member.awaitLine("the backup fails");
            assertThat(ctl(member.endpoint(), "del key")).isEqualTo("1\n");
            minio.start();
            await("the upload", () -> metric(member.endpoint(), "plinth_backup_revision") == 3);
            assertThat(member.log())
                    .noneMatch(line -> line.contains(SECRET) || !line.startsWith("{"));
        }
        assertThat(backup("get", "--from", url, "--to-revision=2", "key").succeeded().stdout())
                .isEqualTo("key\nduring\n");
    }

    @Test
    void lockedBucketKeepsTheVersionsOfDeletedObjects() throws IOException {
        try (S3Client admin = admin();
                Target target = open(url.replace("//bucket", "//locked"))) {
            admin.createBucket(bucket -> bucket.bucket("locked").objectLockEnabledForBucket(true));
            DefaultRetention day =
                    DefaultRetention.builder()
                            .mode(ObjectLockRetentionMode.COMPLIANCE)
                            .days(1)
                            .build();
            ObjectLockConfiguration lock =
                    ObjectLockConfiguration.builder()
                            .objectLockEnabled(ObjectLockEnabled.ENABLED)
                            .rule(rule -> rule.defaultRetention(day))
                            .build();
            admin.putObjectLockConfiguration(
                    put -> put.bucket("locked").objectLockConfiguration(lock));

            target.put("g/f/1", new byte[] {1}, 1);
            target.put("h/f/1", new byte[] {1}, 1);
            target.put("h/f/1", new byte[] {2, 3}, 1);
            assertThat(target.folders()).containsExactly("g", "h");
            target.delete("g/f/1");
            assertThat(target.get("h/f/1")).containsExactly(2);
            assertThat(target.list("g/f", "", 10)).isEmpty();
            assertThat(target.folders()).containsExactly("h");
            assertThatThrownBy(() -> target.get("g/f/1")).isInstanceOf(NoSuchFileException.class);
            assertThat(admin.listObjectVersions(list -> list.bucket("locked")).versions())
                    .hasSize(3);
        }
    }

    /** A client for what Plinth never does. It gets every setting, so that it searches for none. */
    private S3Client admin() {
        TrustManager[] trust = InsecureTrustManagerFactory.INSTANCE.getTrustManagers();
        return S3Client.builder()
                .httpClientBuilder(
                        UrlConnectionHttpClient.builder()
                                .proxyConfiguration(proxy ->
                                        proxy.useEnvironmentVariablesValues(false)
                                                .useSystemPropertyValues(false))
                                .tlsTrustManagersProvider(() -> trust))
                .endpointOverride(URI.create("https://127.0.0.1:" + minio.port()))
                .forcePathStyle(true)
                .region(Region.US_EAST_1)
                .defaultsMode(DefaultsMode.STANDARD)
                .credentialsProvider(() -> AwsBasicCredentials.create("plinth", SECRET))
                .overrideConfiguration(
                        all -> all.defaultProfileFile(ProfileFile.aggregator().build()))
                .build();
    }

    @Test
    void listsGoBeyondOnePageAndErrorsNameTheirCause() throws IOException {
        List<String> names = IntStream.range(1000, 2010).mapToObj(Integer::toString).toList();
        byte[] large = new byte[BackupSchedule.OBJECT_BYTES];
        new Random(1).nextBytes(large);
        try (Target target = open(url);
                Target elsewhere = open(url.replace("//bucket", "//absent"))) {
            for (String name : names) {
                target.put("h/f/" + name, large, 3);
            }
            assertThat(target.list("h/f", "", Integer.MAX_VALUE))
                    .map(Target.Item::name)
                    .isEqualTo(names);
            assertThat(target.list("h/f", "1500", 1)).containsExactly(new Target.Item("1501", 3));
            target.put("g/f/large", large, large.length);
            assertThat(target.get("g/f/large")).isEqualTo(large);
            assertThat(target.folders()).containsExactly("g", "h");
            target.delete("g/f/large");
            target.delete("g/f/large");
            assertThatThrownBy(() -> target.get("g/f/large"))
                    .isInstanceOf(NoSuchFileException.class);
            assertThatThrownBy(elsewhere::folders).hasMessageContaining("bucket does not exist");
            minio.useSecret("wrong");
            assertThatThrownBy(target::folders).hasMessageContaining("signature");
        }
    }
}
