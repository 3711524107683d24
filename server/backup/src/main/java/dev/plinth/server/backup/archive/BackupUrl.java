package dev.plinth.server.backup.archive;

import dev.plinth.server.config.PathEncoding;
import dev.plinth.server.outbound.ProxyVariables;
import dev.plinth.text.FileErrors;
import java.io.IOException;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.Map;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Opens the directory or S3 bucket that the URL of a backup names. This checks the URL, but does
 * not contact the target.
 */
public final class BackupUrl {
    private static final String FILE = "file://";
    private static final String S3 = "s3://";
    private static final Pattern BUCKET = Pattern.compile("[A-Za-z0-9][A-Za-z0-9._-]*");

    private BackupUrl() {}

    /**
     * Opens a target.
     *
     * @param environment the AWS and proxy variables, which supply the settings that an S3 URL
     *     lacks
     * @param reserve the disk space to leave free if the target is a directory on the member's file
     *     system
     * @throws IOException if the URL or its settings are invalid; the message has no secrets
     */
    public static Target open(
            String url,
            Map<String, String> environment,
            Libraries libraries,
            FileTarget.Reserve reserve)
            throws IOException {
        if (url.regionMatches(true, 0, S3, 0, S3.length())) {
            return libraries.s3(parseS3(url, environment));
        }
        if (!url.regionMatches(true, 0, FILE + "/", 0, FILE.length() + 1)) {
            throw new IOException(
                    "expected file:///DIRECTORY, with three slashes, or s3://BUCKET/PREFIX");
        }
        try {
            String path = url.substring(FILE.length());
            if (!PathEncoding.hasValidEscapes(path)) {
                throw new IOException(FileErrors.explainNotUtf8(path));
            }
            return new FileTarget(Path.of(PathEncoding.decode(path)), reserve);
        } catch (InvalidPathException e) {
            throw new IOException(e.getReason(), e);
        }
    }

    /** Parses a URL that starts with {@code s3://}. */
    public static S3Location parseS3(String url, Map<String, String> environment)
            throws IOException {
        String[] pathAndQuery = url.substring(S3.length()).split("\\?", 2);
        String[] bucketAndPrefix = pathAndQuery[0].split("/", 2);
        if (!BUCKET.matcher(bucketAndPrefix[0]).matches()) {
            throw new IOException(
                    "expected the name of a bucket after s3://. The server goes into"
                            + " ?endpoint=URL, and the key into a file or the AWS variables");
        }
        String prefix =
                bucketAndPrefix.length == 1
                        ? ""
                        : PathEncoding.decode(bucketAndPrefix[1]).replaceAll("^/+|/+$", "");
        S3Settings settings =
                new S3Settings(pathAndQuery.length == 1 ? "" : pathAndQuery[1], environment);
        String endpointSetting =
                settings.firstGivenName("endpoint", "AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL");
        S3Endpoint endpoint = endpointSetting.isEmpty() ? null : settings.endpoint(endpointSetting);
        String region = region(settings, endpoint);
        return new S3Location(
                bucketAndPrefix[0],
                prefix.isEmpty() ? "" : prefix + "/",
                endpoint,
                style(settings, endpoint),
                region,
                new S3CredentialsChoice(settings).choose(endpoint, region),
                trust(settings),
                new ProxyVariables(environment));
    }

    /**
     * Chooses the CAs. A CA file normally replaces the system's CAs. The exception is a file from
     * {@code AWS_CA_BUNDLE} while {@code SSL_CERT_FILE} is set too. Then both are trusted, because
     * such variables are set for the whole machine, and not for this backup.
     */
    private static S3Location.Trust trust(S3Settings settings) throws IOException {
        String caSetting = settings.firstGivenName("ca-file", "AWS_CA_BUNDLE");
        if (caSetting.isEmpty()) {
            return new S3Location.Trust(/* file= */ null, /* includesSystem= */ true);
        }
        return new S3Location.Trust(
                settings.path(caSetting),
                !caSetting.equals("ca-file") && !settings.firstValue("SSL_CERT_FILE").isEmpty());
    }

    private static String region(S3Settings settings, @Nullable S3Endpoint endpoint)
            throws IOException {
        // The variables often name the region of the machine, not that of the bucket.
        if (endpoint != null
                && !endpoint.region().isEmpty()
                && settings.firstValue("region").isEmpty()) {
            return endpoint.region();
        }
        String region = settings.firstValue("region", "AWS_REGION", "AWS_DEFAULT_REGION");
        if (endpoint != null) {
            return region.isEmpty() ? "us-east-1" : region;
        }
        if (region.isEmpty()) {
            throw new IOException(
                    "add ?region=NAME for Amazon S3 or ?endpoint=URL for another server, or set"
                            + " AWS_REGION or AWS_ENDPOINT_URL");
        }
        if (!region.matches("[A-Za-z0-9-]+")) {
            throw new IOException("the region must be a name such as eu-west-1");
        }
        return region;
    }

    private static S3Location.Style style(S3Settings settings, @Nullable S3Endpoint endpoint)
            throws IOException {
        return switch (settings.firstValue("style")) {
            case "" -> S3Location.Style.UNSPECIFIED;
            case "path" -> S3Location.Style.PATH;
            case "host", "virtual" -> {
                if (endpoint != null && endpoint.isIpAddress()) {
                    throw new IOException(
                            "style=host needs an endpoint with a name, not an address");
                }
                yield S3Location.Style.HOST;
            }
            default -> throw new IOException("style must be host or path");
        };
    }
}
