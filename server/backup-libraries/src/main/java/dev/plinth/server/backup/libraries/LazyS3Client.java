package dev.plinth.server.backup.libraries;

import dev.plinth.server.backup.archive.S3Endpoint;
import dev.plinth.server.backup.archive.S3Location;
import dev.plinth.server.backup.archive.S3Location.AccessKey;
import dev.plinth.server.outbound.ProxyVariables;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.stream.Stream;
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
 * Makes an S3 client of the AWS SDK at the first request, and describes its failures without
 * secrets. The client takes all its settings from an {@link S3Location}. By default, the SDK would
 * search the home directory and ask a cloud's metadata service for region, credentials and
 * settings.
 */
final class LazyS3Client implements AutoCloseable {
    /**
     * The time limit for one attempt at a request. Unlike the read timeout, it also ends an upload
     * whose bytes the server no longer accepts.
     */
    private static final Duration ATTEMPT_TIMEOUT = Duration.ofMinutes(2);

    private final S3Location location;
    private final HttpConnectionFactory connections;
    private final AccessKeys keys;
    private final @Nullable BucketAddress address;

    /**
     * The current key and the one before it, which a request under way may still have. Error
     * messages hide both.
     */
    private final Deque<AccessKey> recentKeys = new ArrayDeque<>();

    /** The proxy of the latest request, for error messages. */
    private volatile ProxyVariables.@Nullable Proxy lastProxy;

    /**
     * The client. It is only made at the first request, because making it takes a second, which
     * must not delay a start.
     */
    private @Nullable S3Client client;

    /** Fails if a file of the location is unusable. Makes no request. */
    LazyS3Client(S3Location location, InstantSource clock) throws IOException {
        this.location = location;
        this.connections = new HttpConnectionFactory(location.proxies(), location.trust());
        this.keys = AccessKeys.of(location.credentials(), connections, clock);
        S3Endpoint endpoint = location.endpoint();
        this.address = endpoint == null ? null : new BucketAddress(location, endpoint);
    }

    /** Returns the client. If the bucket's address is still unknown, this first asks the server. */
    S3Client readyClient() {
        S3Client ready = client();
        if (address != null) {
            address.discover(ready);
        }
        return ready;
    }

    /** Describes what went wrong with a request, without secrets. */
    String explain(RuntimeException failure) {
        List<String> secrets;
        synchronized (recentKeys) {
            secrets =
                    recentKeys.stream()
                            .flatMap(key -> Stream.of(key.token(), key.secret()))
                            .toList();
        }
        ProxyVariables.Proxy through = lastProxy;
        return S3Errors.text(failure, secrets) + (through == null ? "" : "; proxy: " + through);
    }

    private synchronized S3Client client() {
        if (client == null) {
            client = buildClient();
        }
        return client;
    }

    private S3Client buildClient() {
        S3ClientBuilder builder =
                S3Client.builder()
                        .httpClient(UrlConnectionHttpClient.create(this::connect))
                        .region(Region.of(location.region()))
                        .defaultsMode(DefaultsMode.STANDARD)
                        .credentialsProvider(this::credentials)
                        // Many other servers know neither these checksums nor chunked uploads.
                        .requestChecksumCalculation(RequestChecksumCalculation.WHEN_REQUIRED)
                        .responseChecksumValidation(ResponseChecksumValidation.WHEN_REQUIRED)
                        .serviceConfiguration(s3 -> s3.chunkedEncodingEnabled(false))
                        .overrideConfiguration(all ->
                                all.defaultProfileFile(ProfileFile.aggregator().build())
                                        .retryStrategy(RetryMode.STANDARD)
                                        .apiCallAttemptTimeout(ATTEMPT_TIMEOUT));
        S3Endpoint endpoint = location.endpoint();
        if (endpoint == null) {
            return builder.forcePathStyle(location.style() == S3Location.Style.PATH).build();
        }
        // The SDK only gets a stand-in host, so that its rules treat the server as not Amazon's.
        // BucketAddress then puts in the real address.
        URI standIn =
                URI.create(
                        new S3Endpoint(endpoint.scheme(), "localhost", endpoint.port(), "")
                                .toString());
        return builder.endpointOverride(standIn)
                .forcePathStyle(true)
                .endpointProvider(address)
                .build();
    }

    private HttpURLConnection connect(URI uri) {
        try {
            lastProxy = connections.proxyFor(uri.toURL());
            return connections.open(uri);
        } catch (IOException e) {
            throw new UncheckedIOException(e.getMessage(), e);
        }
    }

    private AwsCredentials credentials() {
        AccessKey key;
        try {
            key = keys.current();
        } catch (IOException e) {
            throw new UncheckedIOException(e.getMessage(), e);
        }
        synchronized (recentKeys) {
            if (!recentKeys.contains(key)) {
                recentKeys.addFirst(key);
                if (recentKeys.size() > 2) {
                    recentKeys.removeLast();
                }
            }
        }
        return key.token().isEmpty()
                ? AwsBasicCredentials.create(key.id(), key.secret())
                : AwsSessionCredentials.create(key.id(), key.secret(), key.token());
    }

    @Override
    public synchronized void close() {
        if (client != null) {
            client.close();
        }
    }
}
