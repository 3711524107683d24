package dev.plinth.server.backup.archive;

import java.io.IOException;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The address of an S3 server or bucket. It is not kept as a {@link java.net.URI}, because that
 * class does not accept host names with underscores, which containers often have.
 *
 * @param host a name or an IP address. An IPv6 address includes its brackets
 * @param port -1 for the usual one of the scheme
 * @param path empty, or starts with a slash and ends without one
 */
public record S3Endpoint(String scheme, String host, int port, String path) {
    private static final Pattern URL =
            Pattern.compile(
                    "(?i)(?:(?<scheme>https?)://)?(?<host>\\w[\\w.-]*|\\[[\\p{XDigit}:.]+])"
                            + "(?::(?<port>\\d{1,5}))?(?<path>/[\\w.~%/:+=,-]*)?");
    private static final Pattern AMAZON = Pattern.compile(".*\\.amazonaws\\.com(\\.cn)?");
    private static final Pattern REGION =
            Pattern.compile("[.-]([a-z]{2}(?:-[a-z]+)+-\\d+)\\.(?:vpce\\.)?amazonaws\\.com");

    /**
     * Parses an address. The default scheme is https.
     *
     * @param settingName the name of the setting, for error messages. They never quote the text,
     *     which may contain a secret
     */
    static S3Endpoint parse(String settingName, String text) throws IOException {
        if (text.contains("@")) {
            throw new IOException(settingName + " must not have a user or password");
        }
        Matcher url = URL.matcher(text.strip());
        if (!url.matches() || Integer.parseInt(Objects.toString(url.group("port"), "0")) > 65_535) {
            throw new IOException(
                    settingName + " must look like https://HOST[:PORT] or http://HOST[:PORT]");
        }
        return new S3Endpoint(
                Objects.toString(url.group("scheme"), "https").toLowerCase(Locale.ROOT),
                url.group("host").toLowerCase(Locale.ROOT),
                Integer.parseInt(Objects.toString(url.group("port"), "-1")),
                Objects.toString(url.group("path"), "").replaceAll("/+$", ""));
    }

    boolean isAmazon() {
        return AMAZON.matcher(host).matches();
    }

    /** The region in a host name of Amazon; otherwise empty. */
    String region() {
        Matcher region = REGION.matcher(host);
        return isAmazon() && region.find() ? region.group(1) : "";
    }

    /** Whether the host is an IP address, and not a name. */
    boolean isIpAddress() {
        return host.matches("[\\d.]+|\\[.*");
    }

    /**
     * Returns the addresses at which a bucket may be, in the order in which to try them. If this
     * address seems to name the bucket already, it is the second candidate. Only the server knows
     * which is right: {@code backups.example.com} may be the bucket {@code backups}, or a server
     * that has such a bucket.
     */
    public List<S3Endpoint> bucketCandidates(String bucket, S3Location.Style style) {
        boolean isBucketInHost = !isIpAddress() && host.startsWith(bucket + ".");
        if (style == S3Location.Style.HOST) {
            return List.of(
                    isBucketInHost
                            ? this
                            : new S3Endpoint(scheme, bucket + "." + host, port, path));
        }
        S3Endpoint withBucketInPath = new S3Endpoint(scheme, host, port, path + "/" + bucket);
        return path.endsWith("/" + bucket) || (isBucketInHost && style != S3Location.Style.PATH)
                ? List.of(withBucketInPath, this)
                : List.of(withBucketInPath);
    }

    @Override
    public String toString() {
        return scheme + "://" + host + (port < 0 ? "" : ":" + port) + path;
    }
}
