package dev.plinth.server.backup.archive;

import java.io.IOException;
import java.net.URI;
import java.net.URISyntaxException;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Decides where the access key for a backup in S3 comes from: the environment, a file, or one of
 * AWS's credential services. A service is only used if the URL's parameter {@code credentials} asks
 * for it, because platforms set the variables of these services on their own, and a member must not
 * take on a role that nobody meant it to have.
 */
final class S3CredentialsChoice {
    private static final String METADATA_SERVICE = "http://169.254.169.254";
    private static final String ECS_AGENT = "http://169.254.170.2";

    /**
     * The hosts that may be asked for a key without TLS: this machine, and the agents of ECS and
     * EKS on it.
     */
    private static final Pattern LOCAL_HOSTS =
            Pattern.compile(
                    "localhost|127(\\.\\d+){3}|\\[::1]|169\\.254\\.170\\.23?|\\[fd00:ec2::23]");

    private final S3Settings settings;

    S3CredentialsChoice(S3Settings settings) {
        this.settings = settings;
    }

    /**
     * Returns the source of the key for a bucket. The endpoint is null for Amazon's own service.
     */
    S3Location.Credentials choose(@Nullable S3Endpoint endpoint, String region) throws IOException {
        String source = settings.firstValue("credentials");
        if (!source.isEmpty() && !settings.firstValue("credentials-file").isEmpty()) {
            throw new IOException("give either credentials or credentials-file");
        }
        return switch (source) {
            case "" -> fixedKey();
            case "web-identity" -> webIdentity(endpoint == null || endpoint.isAmazon(), region);
            case "pod-identity", "container" -> containerAgent();
            case "instance-role" -> instanceRole();
            default ->
                    throw new IOException(
                            "credentials must be web-identity, pod-identity, container or"
                                    + " instance-role");
        };
    }

    private S3Location.Credentials fixedKey() throws IOException {
        String id = settings.firstValue("AWS_ACCESS_KEY_ID");
        String secret = settings.firstValue("AWS_SECRET_ACCESS_KEY");
        if (settings.firstValue("credentials-file").isEmpty()
                && !id.isEmpty()
                && !secret.isEmpty()) {
            return new S3Location.AccessKey(id, secret, settings.firstValue("AWS_SESSION_TOKEN"));
        }
        String fileSetting =
                settings.firstGivenName("credentials-file", "AWS_SHARED_CREDENTIALS_FILE");
        if (fileSetting.isEmpty()) {
            throw new IOException(
                    "no credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or add the"
                            + " parameter credentials-file=FILE. For a role, add credentials="
                            + suggestedCredentialsValue());
        }
        String profile = settings.firstValue("AWS_PROFILE");
        return new S3Location.KeyInFile(
                settings.path(fileSetting), profile.isEmpty() ? "default" : profile);
    }

    private String suggestedCredentialsValue() {
        if (!settings.firstValue("AWS_WEB_IDENTITY_TOKEN_FILE").isEmpty()) {
            return "web-identity";
        }
        return settings.firstValue("AWS_CONTAINER_CREDENTIALS_FULL_URI").isEmpty()
                ? "web-identity, pod-identity, container or instance-role"
                : "pod-identity";
    }

    private S3Location.Credentials webIdentity(boolean isAmazon, String region) throws IOException {
        String tokenFileSetting = requireSet("AWS_WEB_IDENTITY_TOKEN_FILE");
        String serviceSetting = settings.firstGivenName("AWS_ENDPOINT_URL_STS", "AWS_ENDPOINT_URL");
        URI url;
        if (!serviceSetting.isEmpty()) {
            url = uri(serviceSetting, settings.endpoint(serviceSetting) + "/");
        } else if (isAmazon) {
            var _ = requireSet("AWS_ROLE_ARN");
            String domain = region.startsWith("cn-") ? "amazonaws.com.cn" : "amazonaws.com";
            url = uri("the region", "https://sts." + region + "." + domain + "/");
        } else {
            // The token is meant for the provider of the bucket's endpoint, so Amazon must not get
            // it.
            throw new IOException(
                    "credentials=web-identity needs AWS_ENDPOINT_URL_STS, because the endpoint is"
                            + " not Amazon's");
        }
        String session = settings.firstValue("AWS_ROLE_SESSION_NAME");
        return new S3Location.WebIdentity(
                url,
                settings.path(tokenFileSetting),
                settings.firstValue("AWS_ROLE_ARN"),
                session.isEmpty() ? "plinth" : session);
    }

    private S3Location.Credentials containerAgent() throws IOException {
        String fullUriSetting = "AWS_CONTAINER_CREDENTIALS_FULL_URI";
        String relativeUriSetting = "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI";
        URI url =
                settings.firstGivenName(fullUriSetting, relativeUriSetting)
                                .equals(relativeUriSetting)
                        ? uri(
                                relativeUriSetting,
                                ECS_AGENT + settings.firstValue(relativeUriSetting))
                        : uri(fullUriSetting, settings.firstValue(requireSet(fullUriSetting)));
        if (url.getHost() == null
                || url.getUserInfo() != null
                || !("https".equals(url.getScheme())
                        || ("http".equals(url.getScheme())
                                && LOCAL_HOSTS.matcher(url.getHost()).matches()))) {
            throw new IOException(
                    settings.firstGivenName(fullUriSetting, relativeUriSetting)
                            + " must be a URL with https, or with http and an address of this"
                            + " machine or of the agent of EKS or ECS");
        }
        String fileSetting = settings.firstGivenName("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
        return new S3Location.ContainerAgent(
                url,
                fileSetting.isEmpty() ? null : settings.path(fileSetting),
                settings.firstValue("AWS_CONTAINER_AUTHORIZATION_TOKEN"));
    }

    private S3Location.Credentials instanceRole() throws IOException {
        if (settings.firstValue("AWS_EC2_METADATA_DISABLED").equalsIgnoreCase("true")) {
            throw new IOException("AWS_EC2_METADATA_DISABLED forbids credentials=instance-role");
        }
        String serviceSetting = "AWS_EC2_METADATA_SERVICE_ENDPOINT";
        return new S3Location.InstanceRole(
                settings.firstValue(serviceSetting).isEmpty()
                        ? URI.create(METADATA_SERVICE)
                        : uri(serviceSetting, settings.endpoint(serviceSetting).toString()));
    }

    /** Fails unless the variable is set. Returns its name, not its value. */
    private String requireSet(String variable) throws IOException {
        if (settings.firstValue(variable).isEmpty()) {
            throw new IOException(
                    "credentials=%s needs the variable %s"
                            .formatted(settings.firstValue("credentials"), variable));
        }
        return variable;
    }

    private static URI uri(String source, String text) throws IOException {
        try {
            return new URI(text);
        } catch (URISyntaxException e) {
            throw new IOException(source + " gives no valid URL: " + e.getReason());
        }
    }
}
