package dev.plinth.server.backup.libraries;

import dev.plinth.server.backup.archive.S3Endpoint;
import dev.plinth.server.backup.archive.S3Location;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import software.amazon.awssdk.endpoints.Endpoint;
import software.amazon.awssdk.endpoints.EndpointUrl;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.endpoints.S3EndpointParams;
import software.amazon.awssdk.services.s3.endpoints.S3EndpointProvider;
import software.amazon.awssdk.services.s3.model.ListObjectsV2Request;
import software.amazon.awssdk.services.s3.model.ListObjectsV2Response;
import software.amazon.awssdk.services.s3.model.NoSuchKeyException;

/**
 * Tells the AWS SDK where the bucket is, if the backup's URL has an endpoint. The SDK's own rules
 * accept no underscore in a host, and silently put some buckets' names into the path instead of the
 * host. If the endpoint leaves two possible addresses, {@link #discover} asks the server which one
 * is the bucket. Any thread.
 */
final class BucketAddress implements S3EndpointProvider {
    private final S3Location location;

    /**
     * The addresses at which the bucket may be. The first is the endpoint with the bucket's name
     * added. If the endpoint seems to contain that name already, the endpoint itself is the second.
     */
    private final List<S3Endpoint> candidates;

    /** The bucket's address; null until {@link #discover} has chosen between two candidates. */
    private volatile @Nullable S3Endpoint chosen;

    BucketAddress(S3Location location, S3Endpoint endpoint) {
        this.location = location;
        this.candidates = endpoint.bucketCandidates(location.bucket(), location.style());
        this.chosen = candidates.size() == 1 ? candidates.getFirst() : null;
    }

    @Override
    public CompletableFuture<Endpoint> resolveEndpoint(S3EndpointParams parameters) {
        S3Endpoint place = chosen;
        return resolve(place == null ? candidates.getFirst() : place, parameters);
    }

    /**
     * Lets the SDK's rules resolve the endpoint, because they say how to sign, and then replaces
     * its URL.
     */
    private static CompletableFuture<Endpoint> resolve(
            S3Endpoint place, S3EndpointParams parameters) {
        EndpointUrl url =
                EndpointUrl.fromComponents(
                        place.scheme(), place.host(), place.port(), place.path());
        return S3EndpointProvider.defaultProvider()
                .resolveEndpoint(parameters)
                .thenApply(endpoint -> endpoint.toBuilder().endpointUrl(url).build());
    }

    /**
     * If there are two candidates, asks the server which one is the bucket. Call this before a
     * request.
     */
    void discover(S3Client client) {
        if (chosen != null) {
            return;
        }
        RuntimeException failure = null;
        try {
            if (location.bucket().equals(list(client, candidates.getFirst()).name())) {
                chosen = candidates.getFirst();
                return;
            }
        } catch (RuntimeException e) {
            failure = e;
        }
        try {
            // Only a bucket's listing has the field IsTruncated. A server's root responds with a
            // list of its buckets, which lacks it.
            if (list(client, candidates.getLast()).isTruncated() != null) {
                chosen = candidates.getLast();
                return;
            }
        } catch (RuntimeException e) {
            // NoSuchKey only says that the first candidate is no bucket, so report the second error
            // instead.
            failure = failure instanceof NoSuchKeyException ? e : failure;
        }
        if (failure != null) {
            // Wrap the exception, because the caller would take a NoSuchKeyException for a missing
            // object.
            throw new IllegalStateException(
                    "found the bucket neither at %s nor at %s: %s"
                            .formatted(
                                    candidates.getFirst(),
                                    candidates.getLast(),
                                    failure.getMessage()),
                    failure);
        }
        chosen = candidates.getFirst();
    }

    private ListObjectsV2Response list(S3Client client, S3Endpoint place) {
        S3EndpointProvider fixedProvider = parameters -> resolve(place, parameters);
        return client.listObjectsV2(
                ListObjectsV2Request.builder()
                        .bucket(location.bucket())
                        .prefix(location.prefix())
                        .delimiter("/")
                        .maxKeys(1)
                        .overrideConfiguration(request -> request.endpointProvider(fixedProvider))
                        .build());
    }
}
