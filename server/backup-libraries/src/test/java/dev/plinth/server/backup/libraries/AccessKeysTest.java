package dev.plinth.server.backup.libraries;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.server.backup.archive.BackupUrl;
import dev.plinth.server.backup.archive.S3Location;
import dev.plinth.server.backup.archive.S3Location.AccessKey;
import dev.plinth.server.backup.libraries.MockService.Response;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Keys of roles. Each service is a mock on loopback, whose address a variable gives. */
class AccessKeysTest {
    private static final Instant START = Instant.parse("2026-01-01T00:00:00Z");
    private static final AccessKey KEY = new AccessKey("id", "secret-sesame", "token-sesame");
    private static final String JSON =
            """
            {"Code": "Success", "AccessKeyId": "id", "SecretAccessKey": "secret-sesame",
             "Token": "token-sesame", "Expiration": "2026-01-01T01:00:00Z"}\
            """;
    private static final String XML =
            """
            <AssumeRoleWithWebIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/">
              <AssumeRoleWithWebIdentityResult><Credentials>
                <SessionToken>token-sesame</SessionToken>
                <SecretAccessKey>secret-sesame</SecretAccessKey>
                <Expiration>2026-01-01T01:00:00.000Z</Expiration><AccessKeyId>id</AccessKeyId>
              </Credentials></AssumeRoleWithWebIdentityResult>
            </AssumeRoleWithWebIdentityResponse>\
            """;
    private static final String ROLES = "/latest/meta-data/iam/security-credentials/";

    private final Map<String, String> environment = new HashMap<>();
    private MockService service;
    private Path token;
    private Instant now = START;

    @BeforeEach
    void start(@TempDir Path dir) throws IOException {
        service = new MockService();
        token = Files.writeString(dir.resolve("token"), "first+sesame\n");
        environment.put("AWS_ENDPOINT_URL_STS", service.url());
        environment.put("AWS_ROLE_ARN", "arn:aws:iam::1:role/backup");
        environment.put("AWS_WEB_IDENTITY_TOKEN_FILE", token.toString());
        environment.put("AWS_CONTAINER_CREDENTIALS_FULL_URI", service.url() + "/v1/credentials");
        environment.put("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", token.toString());
        environment.put("AWS_EC2_METADATA_SERVICE_ENDPOINT", service.url() + "/");
    }

    @AfterEach
    void stop() {
        service.close();
    }

    private S3Location location(String parameter) throws IOException {
        return BackupUrl.parseS3("s3://b?endpoint=" + service.url() + "&" + parameter, environment);
    }

    private AccessKeys keys(String parameter) throws IOException {
        S3Location location = location(parameter);
        // Before any request, so that not even a broken parser makes a test leave this machine.
        if (location.credentials() instanceof S3Location.KeyService chosen) {
            assertThat(chosen.url().toString()).startsWith(service.url());
        }
        HttpConnectionFactory connections =
                new HttpConnectionFactory(location.proxies(), location.trust());
        return AccessKeys.of(location.credentials(), connections, () -> now);
    }

    @Test
    void variablesAloneChooseNoRole() throws IOException {
        assertThatThrownBy(() -> keys(""))
                .hasMessageStartingWith("no credentials")
                .hasMessageEndingWith("add credentials=web-identity");
        environment.putAll(Map.of("AWS_ACCESS_KEY_ID", "fixed", "AWS_SECRET_ACCESS_KEY", "key"));
        assertThat(keys("").current()).isEqualTo(new AccessKey("fixed", "key", ""));
        assertThat(service.requests).isEmpty();
    }

    @Test
    void webIdentityReadsItsTokenForEachKey() throws IOException {
        service.behaviour = _ -> new Response(200, XML);
        AccessKeys keys = keys("credentials=web-identity");
        assertThat(service.requests).isEmpty();
        assertThat(keys.current()).isEqualTo(KEY);
        assertThat(service.requests.getLast().body().split("&"))
                .containsExactlyInAnyOrder(
                        "Action=AssumeRoleWithWebIdentity",
                        "Version=2011-06-15",
                        "RoleSessionName=plinth",
                        "RoleArn=arn%3Aaws%3Aiam%3A%3A1%3Arole%2Fbackup",
                        "WebIdentityToken=first%2Bsesame");
        Files.writeString(token, "second");
        now = START.plusSeconds(1800);
        assertThat(keys.current()).isEqualTo(KEY);
        assertThat(service.requests.getLast().body()).endsWith("WebIdentityToken=second");
    }

    @Test
    void podIdentityShowsItsTokenToTheAgent() throws IOException {
        service.behaviour = _ -> new Response(200, JSON);
        assertThat(keys("credentials=pod-identity").current()).isEqualTo(KEY);
        assertThat(service.requests.getLast().path()).isEqualTo("/v1/credentials");
        assertThat(service.requests.getLast().headers().getFirst("Authorization"))
                .isEqualTo("first+sesame");
    }

    @Test
    void instanceRoleOpensASession() throws IOException {
        service.behaviour =
                request -> {
                    if (request.method().equals("PUT")
                            && request.path().equals("/latest/api/token")
                            && request.headers()
                                    .containsKey("X-aws-ec2-metadata-token-ttl-seconds")) {
                        return new Response(200, "session");
                    }
                    if (!"session".equals(request.headers().getFirst("X-aws-ec2-metadata-token"))) {
                        return new Response(401, "");
                    }
                    return new Response(200, request.path().equals(ROLES) ? "backup\n" : JSON);
                };
        assertThat(keys("credentials=instance-role").current()).isEqualTo(KEY);
        assertThat(service.requests.getLast().path()).isEqualTo(ROLES + "backup");
        environment.put("AWS_EC2_METADATA_DISABLED", "true");
        assertThatThrownBy(() -> keys("credentials=instance-role")).hasMessageContaining("forbids");
    }

    @Test
    void keyOutlastsAFailureOfItsServiceUntilItExpires() throws IOException {
        service.behaviour = _ -> new Response(200, JSON);
        AccessKeys keys = keys("credentials=pod-identity");
        var _ = keys.current();
        now = START.plusSeconds(599);
        assertThat(keys.current()).isEqualTo(KEY);
        assertThat(service.requests).hasSize(1);

        service.behaviour = _ -> new Response(503, "busy");
        now = START.plusSeconds(3000);
        assertThat(keys.current()).isEqualTo(KEY);
        assertThat(keys.current()).isEqualTo(KEY);
        assertThat(service.requests).hasSize(2);
        now = START.plusSeconds(3600);
        assertThatThrownBy(keys::current).hasMessageEndingWith("status 503 busy");

        service.behaviour = _ -> new Response(200, JSON.replace("\"id\"", "\"next\""));
        assertThat(keys.current().id()).isEqualTo("next");
    }

    @Test
    void clockThatWentBackDoesNotKeepAKey() throws IOException {
        service.behaviour = _ -> new Response(200, JSON);
        AccessKeys keys = keys("credentials=pod-identity");
        var _ = keys.current();
        now = START.minusSeconds(86_400);
        var _ = keys.current();
        assertThat(service.requests).hasSize(2);
    }

    @ParameterizedTest
    @ValueSource(strings = {"web-identity", "pod-identity", "instance-role"})
    void errorsHaveNoSecrets(String source) throws IOException {
        AccessKeys keys = keys("credentials=" + source);
        service.behaviour =
                request ->
                        request.method().equals("PUT")
                                ? new Response(200, "session-sesame")
                                : new Response(
                                        403,
                                        "denied " + request.body() + request.headers().values());
        assertThatThrownBy(keys::current)
                .hasMessageContainingAll(service.url(), "status 403 denied")
                .hasMessageNotContaining("sesame")
                .hasNoCause();
        service.behaviour =
                request -> new Response(200, request.path().equals(ROLES) ? "backup" : "{sesame");
        assertThatThrownBy(keys::current)
                .hasMessageContaining("the response has no key")
                .hasMessageNotContaining("sesame");
    }

    @Test
    void brokenFileIsNamedWithoutItsText() throws IOException {
        Files.writeString(token, "[default]\naws_secret_access_key sesame\n");
        assertThatThrownBy(() -> keys("credentials-file=" + token))
                .hasMessageContainingAll(token.toString(), "line 2")
                .hasMessageNotContaining("sesame");
    }
}
