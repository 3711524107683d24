package dev.plinth.server.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.server.backup.archive.BackupUrl;
import dev.plinth.server.backup.archive.FileTarget;
import dev.plinth.server.backup.archive.Libraries;
import dev.plinth.server.backup.archive.S3Location;
import dev.plinth.server.backup.archive.Target;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** URLs, and the directory behind a file URL. No test here makes a request. */
class BackupUrlTest {
    private static final Map<String, String> KEY =
            Map.of("AWS_ACCESS_KEY_ID", "id", "AWS_SECRET_ACCESS_KEY", "hidden\n");

    private static Target open(String url, Map<String, String> environment) throws IOException {
        return BackupUrl.open(url, environment, Libraries.load(), FileTarget.Reserve.NONE);
    }

    @Test
    void parametersComeBeforeVariables() throws IOException {
        Map<String, String> environment = new HashMap<>(KEY);
        environment.put("AWS_ENDPOINT_URL", "http://127.0.0.1:1");
        environment.put("AWS_REGION", "far");
        S3Location location = BackupUrl.parseS3("s3://bucket/a/b%20c/?region=near", environment);
        assertThat(location.bucket()).isEqualTo("bucket");
        assertThat(location.prefix()).isEqualTo("a/b c/");
        assertThat(location.endpoint()).hasToString("http://127.0.0.1:1");
        assertThat(location.region()).isEqualTo("near");
        assertThat(location.credentials()).isEqualTo(new S3Location.AccessKey("id", "hidden", ""));
        assertThat(
                        BackupUrl.parseS3("s3://bucket?credentials-file=/key", environment)
                                .credentials())
                .isEqualTo(new S3Location.KeyInFile(Path.of("/key"), "default"));
    }

    @Test
    void endpointsAreReadAsPeopleWriteThem() throws IOException {
        for (Map.Entry<String, String> written :
                Map.of(
                                "localhost:9000", "https://localhost:9000",
                                "HTTP://LocalHost:9000/", "http://localhost:9000",
                                "http%3A%2F%2F127.0.0.1%3A1", "http://127.0.0.1:1",
                                "[::1]:9000", "https://[::1]:9000",
                                "https://localhost/storage/v1/s3/",
                                        "https://localhost/storage/v1/s3")
                        .entrySet()) {
            assertThat(BackupUrl.parseS3("s3://b?endpoint=" + written.getKey(), KEY).endpoint())
                    .hasToString(written.getValue());
        }
    }

    @Test
    void refusedParametersAreNotRepeated() {
        Map.of(
                        "endpoint=http://id:hidden@127.0.0.1:1", "must not have a user",
                        "hidden", "unknown parameter;",
                        "credentials=id:hidden", "credentials must be",
                        "credentials=pod-identity&credentials-file=/key", "give either",
                        "credentials=web-identity",
                                "needs the variable AWS_WEB_IDENTITY_TOKEN_FILE",
                        "style=hidden", "style must be",
                        "style=host", "needs an endpoint with a name")
                .forEach((parameter, message) ->
                        assertThatThrownBy(() ->
                                        BackupUrl.parseS3(
                                                "s3://b?endpoint=127.0.0.1:1&" + parameter, KEY))
                                .hasMessageContaining(message)
                                .hasMessageNotContaining("hidden"));
    }

    @Test
    void mistakesAreNamedWithoutSecrets() {
        Map.of(
                        "/backups", "expected file:///DIRECTORY",
                        "file://backups/main", "three slashes",
                        "s3://id:hidden@bucket", "the name of a bucket",
                        "s3://bucket", "AWS_REGION",
                        "s3://bucket?password=hidden", "unknown parameter \"password\"",
                        "s3://bucket?endpoint=ftp://127.0.0.1:1", "http://HOST",
                        "s3://bucket?endpoint=http://127.0.0.1:1&credentials-file=/absent",
                                "cannot read /absent")
                .forEach((url, message) ->
                        assertThatThrownBy(() -> open(url, KEY))
                                .hasMessageContaining(message)
                                .hasMessageNotContaining("hidden"));
        assertThatThrownBy(() -> open("s3://bucket?endpoint=http://127.0.0.1:1", Map.of()))
                .hasMessageContaining("no credentials");
    }

    @Test
    void directoryListsInOrderAndLosesItsEmptyFolders(@TempDir Path folder) throws IOException {
        Target target = open("file://" + folder + "/100% a%20b", Map.of());
        for (String name : List.of("h/f/3", "h/f/1", "h/f/4", "h/f/2")) {
            target.put(name, new byte[] {1, 2, 3}, 2);
        }
        assertThat(target.get("h/f/1")).containsExactly(1, 2);
        assertThat(target.list("h/f", "1", 2))
                .containsExactly(new Target.Item("2", 2), new Target.Item("3", 2));
        for (Target.Item item : target.list("h/f", "", 10)) {
            target.delete("h/f/" + item.name());
        }
        assertThat(folder.resolve("100% a b").toFile().list()).containsExactly("unfinished");
    }
}
