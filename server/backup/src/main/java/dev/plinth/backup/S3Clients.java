package dev.plinth.backup;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.plinth.server.backup.archive.Failures;
import dev.plinth.server.backup.archive.S3Location;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.time.Duration;
import java.util.Map;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;
import org.jspecify.annotations.Nullable;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.AwsCredentials;
import software.amazon.awssdk.auth.credentials.AwsSessionCredentials;
import software.amazon.awssdk.awscore.defaultsmode.DefaultsMode;
import software.amazon.awssdk.core.checksums.RequestChecksumCalculation;
import software.amazon.awssdk.core.checksums.ResponseChecksumValidation;
import software.amazon.awssdk.core.retry.RetryMode;
import software.amazon.awssdk.http.urlconnection.UrlConnectionHttpClient;
import software.amazon.awssdk.profiles.ProfileFile;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.S3ClientBuilder;

/**
 * Makes clients that take everything from an {@link S3Location}. By default, the SDK would search
 * the home directory and ask a cloud's metadata service for region, credentials and settings.
 */
final class S3Clients {
    private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(5);
    private static final Duration READ_TIMEOUT = Duration.ofSeconds(30);

    /** Also ends an upload whose bytes the server no longer accepts. */
    private static final Duration ATTEMPT_TIMEOUT = Duration.ofMinutes(2);

    private final S3Location location;
    private final TrustManager @Nullable [] trusted;

    /** Fails if a file of the location is unusable. */
    S3Clients(S3Location location) throws IOException {
        this.location = location;
        this.trusted = location.authorities() == null ? null : trust(location.authorities());
        var _ = credentials();
    }

    S3Client make() {
        UrlConnectionHttpClient.Builder http =
                UrlConnectionHttpClient.builder()
                        .connectionTimeout(CONNECT_TIMEOUT)
                        .socketTimeout(READ_TIMEOUT);
        TrustManager[] managers = trusted;
        if (managers != null) {
            http.tlsTrustManagersProvider(() -> managers);
        }
        S3ClientBuilder client =
                S3Client.builder()
                        .httpClientBuilder(http)
                        .region(Region.of(location.region()))
                        .defaultsMode(DefaultsMode.STANDARD)
                        .credentialsProvider(this::currentCredentials)
                        // Many other servers know neither these checksums nor chunked uploads.
                        .requestChecksumCalculation(RequestChecksumCalculation.WHEN_REQUIRED)
                        .responseChecksumValidation(ResponseChecksumValidation.WHEN_REQUIRED)
                        .serviceConfiguration(s3 -> s3.chunkedEncodingEnabled(false))
                        .overrideConfiguration(all ->
                                all.defaultProfileFile(ProfileFile.aggregator().build())
                                        .retryStrategy(RetryMode.STANDARD)
                                        .apiCallAttemptTimeout(ATTEMPT_TIMEOUT));
        if (location.endpoint() != null) {
            client.endpointOverride(location.endpoint()).forcePathStyle(true);
        }
        return client.build();
    }

    /** A file is read for each request, so that its key can be replaced. */
    private AwsCredentials currentCredentials() {
        try {
            return credentials();
        } catch (IOException e) {
            throw new UncheckedIOException(e.getMessage(), e);
        }
    }

    private AwsCredentials credentials() throws IOException {
        S3Location.GivenKey key =
                switch (location.credentials()) {
                    case S3Location.GivenKey given -> given;
                    case S3Location.KeyInFile(Path file, String profile) -> read(file, profile);
                };
        return key.token().isEmpty()
                ? AwsBasicCredentials.create(key.id(), key.secret())
                : AwsSessionCredentials.create(key.id(), key.secret(), key.token());
    }

    private static S3Location.GivenKey read(Path file, String profile) throws IOException {
        String text = new String(bytes(file), UTF_8).replace("\uFEFF", "");
        Map<String, String> values;
        try {
            values =
                    ProfileFile.builder()
                            .type(ProfileFile.Type.CREDENTIALS)
                            .content(new ByteArrayInputStream(text.getBytes(UTF_8)))
                            .build()
                            .profile(profile)
                            .map(found -> found.properties())
                            .orElse(Map.of());
        } catch (RuntimeException e) {
            throw new IOException(file + ": " + e.getMessage(), e);
        }
        String id = values.getOrDefault("aws_access_key_id", "");
        String secret = values.getOrDefault("aws_secret_access_key", "");
        if (id.isEmpty() || secret.isEmpty()) {
            throw new IOException(
                    "%s: expected aws_access_key_id and aws_secret_access_key below [%s]"
                            .formatted(file, profile));
        }
        return new S3Location.GivenKey(id, secret, values.getOrDefault("aws_session_token", ""));
    }

    private static TrustManager[] trust(Path file) throws IOException {
        try {
            KeyStore store = KeyStore.getInstance(KeyStore.getDefaultType());
            store.load(null, null);
            for (Certificate authority :
                    CertificateFactory.getInstance("X.509")
                            .generateCertificates(new ByteArrayInputStream(bytes(file)))) {
                store.setCertificateEntry(Integer.toString(store.size()), authority);
            }
            if (store.size() == 0) {
                throw new IOException(file + " has no certificate");
            }
            TrustManagerFactory factory =
                    TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
            factory.init(store);
            return factory.getTrustManagers();
        } catch (GeneralSecurityException e) {
            throw new IOException(file + ": " + e.getMessage(), e);
        }
    }

    private static byte[] bytes(Path file) throws IOException {
        try {
            return Files.readAllBytes(file);
        } catch (IOException e) {
            throw new IOException("cannot read " + file + ": " + Failures.reason(e), e);
        }
    }
}
