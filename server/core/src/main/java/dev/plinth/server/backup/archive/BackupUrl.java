package dev.plinth.server.backup.archive;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.net.URI;
import java.net.URISyntaxException;
import java.net.URLDecoder;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Opens the target that a URL names. This checks the URL, but does not contact the target. */
public final class BackupUrl {
    private static final String FILE = "file://";
    private static final String S3 = "s3://";
    private static final List<String> PARAMETERS =
            List.of("endpoint", "region", "credentials-file", "ca-file");
    private static final Pattern BUCKET = Pattern.compile("[A-Za-z0-9][A-Za-z0-9._-]*");
    private static final Pattern ESCAPES = Pattern.compile("(%\\p{XDigit}{2})+");

    private final Map<String, String> parameters = new HashMap<>();
    private final Map<String, String> environment;

    private BackupUrl(Map<String, String> environment) {
        this.environment = environment;
    }

    /**
     * Opens a target.
     *
     * @param environment has the AWS variables, for what an S3 URL does not say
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
            return new FileTarget(Path.of(decode(url.substring(FILE.length()))), reserve);
        } catch (InvalidPathException e) {
            throw new IOException(e.getReason(), e);
        }
    }

    /** Reads a URL that starts with {@code s3://}. */
    public static S3Location s3(String url, Map<String, String> environment) throws IOException {
        return new BackupUrl(environment).location(url.substring(S3.length()));
    }

    private S3Location location(String text) throws IOException {
        String[] pathAndQuery = text.split("\\?", 2);
        if (pathAndQuery.length > 1) {
            readParameters(pathAndQuery[1]);
        }
        String[] path = pathAndQuery[0].split("/", 2);
        if (!BUCKET.matcher(path[0]).matches()) {
            throw new IOException(
                    "expected the name of a bucket after s3://. The server goes into"
                            + " ?endpoint=URL, and the key into a file or the AWS variables");
        }
        String prefix = path.length == 1 ? "" : decode(path[1]).replaceAll("^/+|/+$", "");
        String endpoint = setting("endpoint", "AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL");
        String region = setting("region", "AWS_REGION", "AWS_DEFAULT_REGION");
        if (endpoint.isEmpty() && region.isEmpty()) {
            throw new IOException(
                    "add ?region=NAME for Amazon S3 or ?endpoint=URL for another server, or set"
                            + " AWS_REGION or AWS_ENDPOINT_URL");
        }
        String authorities = setting("ca-file", "AWS_CA_BUNDLE");
        return new S3Location(
                path[0],
                prefix.isEmpty() ? "" : prefix + "/",
                endpoint.isEmpty() ? null : endpoint(endpoint),
                region.isEmpty() ? "us-east-1" : region,
                credentials(),
                authorities.isEmpty() ? null : Path.of(authorities));
    }

    private void readParameters(String query) throws IOException {
        for (String parameter : query.split("&")) {
            String[] pair = parameter.split("=", 2);
            if (pair.length == 2 && PARAMETERS.contains(pair[0])) {
                parameters.put(pair[0], decode(pair[1]));
            } else if (!parameter.isEmpty()) {
                throw new IOException(
                        "unknown parameter \"%s\"; expected NAME=VALUE with one of %s"
                                .formatted(pair[0], String.join(", ", PARAMETERS)));
            }
        }
    }

    private static URI endpoint(String text) throws IOException {
        String expected = "the endpoint must be http://HOST[:PORT] or https://HOST[:PORT]";
        try {
            URI uri = new URI(text);
            if (uri.getHost() == null
                    || uri.getUserInfo() != null
                    || !String.valueOf(uri.getScheme()).matches("(?i)https?")) {
                throw new IOException(expected);
            }
            return uri;
        } catch (URISyntaxException e) {
            throw new IOException(expected, e);
        }
    }

    private S3Location.Credentials credentials() throws IOException {
        String id = variable("AWS_ACCESS_KEY_ID");
        String secret = variable("AWS_SECRET_ACCESS_KEY");
        if (!parameters.containsKey("credentials-file") && !id.isEmpty() && !secret.isEmpty()) {
            return new S3Location.GivenKey(id, secret, variable("AWS_SESSION_TOKEN"));
        }
        String file = setting("credentials-file", "AWS_SHARED_CREDENTIALS_FILE");
        if (file.isEmpty()) {
            throw new IOException(
                    "no credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or add"
                            + " the parameter credentials-file=FILE");
        }
        String profile = variable("AWS_PROFILE");
        return new S3Location.KeyInFile(Path.of(file), profile.isEmpty() ? "default" : profile);
    }

    private String setting(String parameter, String... variables) {
        String value = parameters.getOrDefault(parameter, "");
        for (String name : variables) {
            value = value.isEmpty() ? variable(name) : value;
        }
        return value;
    }

    /** Secrets that were made from files often end with a newline. */
    private String variable(String name) {
        return environment.getOrDefault(name, "").strip();
    }

    /** People write paths into URLs with and without escapes, so a lone % stays as it is. */
    private static String decode(String text) {
        return ESCAPES.matcher(text)
                .replaceAll(run -> Matcher.quoteReplacement(URLDecoder.decode(run.group(), UTF_8)));
    }
}
