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
     * @param environment has the AWS and proxy variables, for what an S3 URL does not say
     * @param reserve the space that a directory leaves free if it is on the member's file system
     * @throws IOException with what is wrong; the message has no secrets
     */
    public static Target open(
            String url,
            Map<String, String> environment,
            Libraries libraries,
            FileTarget.Reserve reserve)
            throws IOException {
        if (url.regionMatches(true, 0, S3, 0, S3.length())) {
            return libraries.s3(s3(url, environment));
        }
        if (!url.regionMatches(true, 0, FILE + "/", 0, FILE.length() + 1)) {
            throw new IOException(
                    "expected file:///DIRECTORY, with three slashes, or s3://BUCKET/PREFIX");
        }
        try {
            String path = url.substring(FILE.length());
            if (!PathEncoding.hasValidEscapes(path)) {
                throw new IOException(FileErrors.notUtf8(path));
            }
            return new FileTarget(Path.of(PathEncoding.decode(path)), reserve);
        } catch (InvalidPathException e) {
            throw new IOException(e.getReason(), e);
        }
    }

    /** Parses a URL that starts with {@code s3://}. */
    public static S3Location s3(String url, Map<String, String> environment) throws IOException {
        String[] pathAndQuery = url.substring(S3.length()).split("\\?", 2);
        String[] path = pathAndQuery[0].split("/", 2);
        if (!BUCKET.matcher(path[0]).matches()) {
            throw new IOException(
                    "expected the name of a bucket after s3://. The server goes into"
                            + " ?endpoint=URL, and the key into a file or the AWS variables");
        }
        String prefix =
                path.length == 1 ? "" : PathEncoding.decode(path[1]).replaceAll("^/+|/+$", "");
        S3Settings settings =
                new S3Settings(pathAndQuery.length == 1 ? "" : pathAndQuery[1], environment);
        String endpointSetting =
                settings.firstGiven("endpoint", "AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL");
        S3Endpoint endpoint = endpointSetting.isEmpty() ? null : settings.address(endpointSetting);
        String region = region(settings, endpoint);
        return new S3Location(
                path[0],
                prefix.isEmpty() ? "" : prefix + "/",
                endpoint,
                style(settings, endpoint),
                region,
                new S3CredentialsChoice(settings).choose(endpoint, region),
                trust(settings),
                new ProxyVariables(environment));
    }

    /**
     * Chooses the CAs. A CA file normally replaces the system's CAs. But if it comes from {@code
     * AWS_CA_BUNDLE}, and {@code SSL_CERT_FILE} names the system's CAs, both count, because
     * machines set these variables for all their programs.
     */
    private static S3Location.Trust trust(S3Settings settings) throws IOException {
        String caSetting = settings.firstGiven("ca-file", "AWS_CA_BUNDLE");
        if (caSetting.isEmpty()) {
            return new S3Location.Trust(/* file= */ null, /* includesSystem= */ true);
        }
        return new S3Location.Trust(
                settings.path(caSetting),
                !caSetting.equals("ca-file") && !settings.text("SSL_CERT_FILE").isEmpty());
    }

    private static String region(S3Settings settings, @Nullable S3Endpoint endpoint)
            throws IOException {
        // The variables often name the region of the machine, not that of the bucket.
        if (endpoint != null && !endpoint.region().isEmpty() && settings.text("region").isEmpty()) {
            return endpoint.region();
        }
        String region = settings.text("region", "AWS_REGION", "AWS_DEFAULT_REGION");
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
        return switch (settings.text("style")) {
            case "" -> S3Location.Style.UNSPECIFIED;
            case "path" -> S3Location.Style.PATH;
            case "host", "virtual" -> {
                if (endpoint != null && endpoint.isAddress()) {
                    throw new IOException(
                            "style=host needs an endpoint with a name, not an address");
                }
                yield S3Location.Style.HOST;
            }
            default -> throw new IOException("style must be host or path");
        };
    }
}
