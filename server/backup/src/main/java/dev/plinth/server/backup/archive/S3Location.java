package dev.plinth.server.backup.archive;

import dev.plinth.server.outbound.ProxyVariables;
import java.net.URI;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * A folder in an S3 bucket, and how to reach it.
 *
 * @param prefix empty, or ends with a slash
 * @param endpoint null for Amazon's own service in the region
 */
public record S3Location(
        String bucket,
        String prefix,
        @Nullable S3Endpoint endpoint,
        Style style,
        String region,
        Credentials credentials,
        Trust trust,
        ProxyVariables proxies) {
    /**
     * The CAs that may have issued the server's certificate.
     *
     * @param file PEM file with CAs, or null
     * @param includesSystem whether those of the system count
     */
    public record Trust(@Nullable Path file, boolean includesSystem) {}

    /** Whether requests have the name of the bucket in their path or in their host name. */
    public enum Style {
        /** The backup's URL has no parameter {@code style}. */
        UNSPECIFIED,
        PATH,
        HOST
    }

    /** Where the access key comes from. There is one source, and no search for another. */
    public sealed interface Credentials {}

    /**
     * An access key. As a source of credentials, it is a fixed key from the environment.
     *
     * @param token empty unless the key belongs to a session
     */
    public record AccessKey(String id, String secret, String token) implements Credentials {
        @Override
        public String toString() {
            // Leave out the secrets.
            return id;
        }
    }

    /** A profile in a file with the format of {@code ~/.aws/credentials}. */
    public record KeyInFile(Path file, String profile) implements Credentials {}

    /** A service that gives out keys which expire. */
    public sealed interface KeyService extends Credentials {
        /** Returns the service's address. */
        URI url();
    }

    /**
     * AWS's Security Token Service, which exchanges an OpenID token for the key of a role.
     *
     * @param role empty if the service chooses it
     */
    public record WebIdentity(URI url, Path tokenFile, String role, String session)
            implements KeyService {}

    /**
     * The agent of EKS Pod Identity or of ECS.
     *
     * @param tokenFile the file with the token for the agent; null if there is none
     * @param token the token to send if there is no file; may be empty
     */
    public record ContainerAgent(URI url, @Nullable Path tokenFile, String token)
            implements KeyService {
        @Override
        public String toString() {
            // Leave out the token.
            return url.toString();
        }
    }

    /** The metadata service of an EC2 instance. */
    public record InstanceRole(URI url) implements KeyService {}
}
