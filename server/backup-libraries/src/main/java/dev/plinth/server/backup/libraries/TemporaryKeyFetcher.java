package dev.plinth.server.backup.libraries;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.plinth.server.backup.archive.S3Location.AccessKey;
import dev.plinth.server.backup.archive.S3Location.ContainerAgent;
import dev.plinth.server.backup.archive.S3Location.InstanceRole;
import dev.plinth.server.backup.archive.S3Location.KeyService;
import dev.plinth.server.backup.archive.S3Location.WebIdentity;
import dev.plinth.server.backup.libraries.RenewingAccessKeys.ExpiringKey;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.HttpURLConnection;
import java.net.SocketTimeoutException;
import java.net.URI;
import java.net.URLEncoder;
import java.nio.file.Path;
import java.time.OffsetDateTime;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import software.amazon.awssdk.protocols.jsoncore.JsonNode;
import software.amazon.awssdk.protocols.query.unmarshall.XmlDomParser;
import software.amazon.awssdk.protocols.query.unmarshall.XmlElement;

/**
 * Asks a credential service for a temporary S3 access key: STS, the agent of EKS or ECS, or EC2's
 * metadata service. The AWS SDK's providers are not used: they take addresses from the process's
 * environment, system properties and home directory, and fall back to other sources of keys. One
 * thread at a time.
 */
final class TemporaryKeyFetcher {
    private static final int RESPONSE_BYTES_MAX = 64 << 10;
    private static final int METADATA_TIMEOUT_MILLIS = 3_000;
    private static final String ROLES_PATH = "/latest/meta-data/iam/security-credentials/";

    private final KeyService service;
    private final HttpConnectionFactory connections;

    /** The tokens of the current attempt, which a service may repeat in an error. */
    private final List<String> sentSecrets = new ArrayList<>();

    /** Fails if the file with the token cannot be read. */
    TemporaryKeyFetcher(KeyService service, HttpConnectionFactory connections) throws IOException {
        this.service = service;
        this.connections = connections;
        var _ = ownToken();
    }

    ExpiringKey fetch() throws IOException {
        sentSecrets.clear();
        try {
            return switch (service) {
                case WebIdentity identity -> assumeRole(identity);
                case ContainerAgent _ -> askAgent();
                case InstanceRole _ -> askMetadataService();
            };
        } catch (IOException | IllegalArgumentException e) {
            // Leave out the URL's query and the cause, because both may contain a token.
            String url = service.url().toString().replaceFirst("\\?.*", "");
            throw new IOException("no key from " + url + ": " + S3Errors.text(e, sentSecrets));
        }
    }

    /**
     * Returns the token that identifies this member to the service. It reads the file each time,
     * because the platform replaces it every few hours.
     */
    private String ownToken() throws IOException {
        return switch (service) {
            case WebIdentity identity -> token(identity.tokenFile());
            case ContainerAgent agent ->
                    agent.tokenFile() == null ? agent.token() : token(agent.tokenFile());
            case InstanceRole _ -> "";
        };
    }

    private static String token(Path file) throws IOException {
        String token = SmallFiles.readText(file).strip();
        if (token.isEmpty()) {
            throw new IOException(file + " has no token");
        }
        return token;
    }

    /** Returns the token, and remembers it so that error messages can hide it. */
    private String rememberSecret(String token) {
        sentSecrets.add(token);
        return token;
    }

    private ExpiringKey assumeRole(WebIdentity identity) throws IOException {
        // An error may quote the token in either form, so it is remembered before and after the
        // encoding.
        String form =
                "Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleSessionName="
                        + encode(identity.session())
                        + (identity.role().isEmpty() ? "" : "&RoleArn=" + encode(identity.role()))
                        + "&WebIdentityToken="
                        + rememberSecret(encode(rememberSecret(ownToken())));
        HttpURLConnection request = connections.open(identity.url());
        request.setRequestProperty("Content-Type", "application/x-www-form-urlencoded");
        String response = send(request, "POST", form);
        return parse(() -> {
            XmlElement key =
                    xml(response)
                            .getElementByName("AssumeRoleWithWebIdentityResult")
                            .getElementByName("Credentials");
            return expiringKey(
                    key.getElementByName("AccessKeyId").textContent(),
                    key.getElementByName("SecretAccessKey").textContent(),
                    key.getElementByName("SessionToken").textContent(),
                    key.getElementByName("Expiration").textContent());
        });
    }

    private ExpiringKey askAgent() throws IOException {
        HttpURLConnection request = connections.openDirectly(service.url());
        String token = rememberSecret(ownToken());
        if (!token.isEmpty()) {
            request.setRequestProperty("Authorization", token);
        }
        return fromJson(readResponse(request));
    }

    /**
     * Asks EC2's metadata service, only with version 2 of its protocol, which every instance has.
     */
    private ExpiringKey askMetadataService() throws IOException {
        HttpURLConnection request = openMetadataRequest("/latest/api/token");
        request.setRequestProperty("X-aws-ec2-metadata-token-ttl-seconds", "60");
        String sessionToken;
        try {
            sessionToken = rememberSecret(send(request, "PUT", "").strip());
        } catch (SocketTimeoutException e) {
            throw new IOException(
                    "timed out. In a container, the instance needs a hop limit of 2 for metadata",
                    e);
        }
        String role;
        try {
            role = readMetadata(ROLES_PATH, sessionToken).strip().split("\n", 2)[0];
        } catch (IOException e) {
            throw new IOException("found no role of this instance: " + e.getMessage(), e);
        }
        return fromJson(readMetadata(ROLES_PATH + role, sessionToken));
    }

    private String readMetadata(String path, String sessionToken) throws IOException {
        HttpURLConnection request = openMetadataRequest(path);
        request.setRequestProperty("X-aws-ec2-metadata-token", sessionToken);
        return readResponse(request);
    }

    private HttpURLConnection openMetadataRequest(String path) throws IOException {
        HttpURLConnection request = connections.openDirectly(URI.create(service.url() + path));
        request.setReadTimeout(METADATA_TIMEOUT_MILLIS);
        return request;
    }

    private static String send(HttpURLConnection request, String method, String body)
            throws IOException {
        request.setRequestMethod(method);
        request.setDoOutput(true);
        try (OutputStream out = request.getOutputStream()) {
            out.write(body.getBytes(UTF_8));
        }
        return readResponse(request);
    }

    private static String readResponse(HttpURLConnection request) throws IOException {
        int status = request.getResponseCode();
        boolean isOk = status == HttpURLConnection.HTTP_OK;
        try (InputStream in = isOk ? request.getInputStream() : request.getErrorStream()) {
            String body = in == null ? "" : new String(in.readNBytes(RESPONSE_BYTES_MAX), UTF_8);
            if (!isOk) {
                // Strip the tags of an XML error, and keep its text.
                throw new IOException("status " + status + " " + body.replaceAll("<[^>]*+>", " "));
            }
            return body;
        }
    }

    private static ExpiringKey fromJson(String response) throws IOException {
        return parse(() -> {
            JsonNode key = JsonNode.parser().parse(response);
            return expiringKey(
                    key.field("AccessKeyId").orElseThrow().asString(),
                    key.field("SecretAccessKey").orElseThrow().asString(),
                    key.field("Token").orElseThrow().asString(),
                    key.field("Expiration").orElseThrow().asString());
        });
    }

    private static ExpiringKey parse(Supplier<ExpiringKey> parser) throws IOException {
        try {
            return parser.get();
        } catch (RuntimeException _) {
            // The parser's message would quote the response, which may have the key.
            throw new IOException("the response has no key with a token and an expiration");
        }
    }

    private static ExpiringKey expiringKey(
            String id, String secret, String token, String expiration) {
        return new ExpiringKey(
                new AccessKey(id.strip(), secret.strip(), token.strip()),
                OffsetDateTime.parse(expiration.strip()).toInstant());
    }

    private static XmlElement xml(String text) {
        return XmlDomParser.parse(new ByteArrayInputStream(text.getBytes(UTF_8)));
    }

    private static String encode(String text) {
        return URLEncoder.encode(text, UTF_8);
    }
}
