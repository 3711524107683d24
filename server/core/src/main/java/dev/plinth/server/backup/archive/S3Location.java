package dev.plinth.server.backup.archive;

import java.net.URI;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * A folder in an S3 bucket, and how to reach it.
 *
 * @param prefix empty, or ends with a slash
 * @param endpoint null for Amazon's own service in the region
 * @param authorities PEM file with the CAs to trust; null for those of Java
 */
public record S3Location(
        String bucket,
        String prefix,
        @Nullable URI endpoint,
        String region,
        Credentials credentials,
        @Nullable Path authorities) {
    /** Where the access key comes from. There is no other source, such as a metadata service. */
    public sealed interface Credentials {}

    /**
     * A key from the environment.
     *
     * @param token empty unless the key belongs to a session
     */
    public record GivenKey(String id, String secret, String token) implements Credentials {
        @Override
        public String toString() {
            return id;
        }
    }

    /** A profile in a file with the format of {@code ~/.aws/credentials}. */
    public record KeyInFile(Path file, String profile) implements Credentials {}
}
