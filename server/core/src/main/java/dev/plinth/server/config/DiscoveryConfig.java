package dev.plinth.server.config;

import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The settings with which a new member finds the others through DNS or a discovery service, instead
 * of {@code --initial-cluster}. Each component has the value of a {@code --discovery-} flag.
 *
 * @param isPlain whether to connect to the discovery service without TLS
 * @param caFile the file with the CA certificates that verify the service
 * @param v2Proxy the value of etcd's former flag {@code --proxy}
 * @param v2Url the value of etcd's former flag {@code --discovery}
 */
public record DiscoveryConfig(
        String srvDomain,
        String srvName,
        List<String> endpoints,
        CallSettings callSettings,
        long dialTimeoutNanos,
        long pingIntervalNanos,
        long pingTimeoutNanos,
        boolean isPlain,
        boolean skipsVerification,
        @Nullable Path certificate,
        @Nullable Path key,
        @Nullable Path caFile,
        String v2Proxy,
        String v2Url) {
    /**
     * The cluster's token, the time limit and the credentials for calls to the discovery service.
     *
     * @param token names the cluster
     * @param user empty if the service needs no login
     */
    public record CallSettings(
            String token, long requestTimeoutNanos, String user, String password) {}

    /** Whether the initial members come from DNS or from a discovery service. */
    public boolean isUsed() {
        return !srvDomain.isEmpty() || !endpoints.isEmpty();
    }

    static DiscoveryConfig of(FlagValues flags) {
        String user = flags.text("discovery-user");
        String password = flags.text("discovery-password");
        int colon = user.indexOf(':');
        if (colon >= 0 && password.isEmpty()) {
            password = user.substring(colon + 1);
            user = user.substring(0, colon);
        }
        return new DiscoveryConfig(
                flags.text("discovery-srv"),
                flags.text("discovery-srv-name"),
                flags.words("discovery-endpoints"),
                new CallSettings(
                        flags.text("discovery-token"),
                        flags.nanos("discovery-request-timeout"),
                        user,
                        password),
                flags.nanos("discovery-dial-timeout"),
                flags.nanos("discovery-keepalive-time"),
                flags.nanos("discovery-keepalive-timeout"),
                flags.bool("discovery-insecure-transport"),
                flags.bool("discovery-insecure-skip-tls-verify"),
                flags.path("discovery-cert"),
                flags.path("discovery-key"),
                flags.path("discovery-cacert"),
                flags.text("proxy"),
                flags.text("discovery"));
    }
}
