package dev.plinth.server.config;

import dev.plinth.server.fair.RateLimit;
import dev.plinth.server.fair.RateLimitSyntax;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * What the client port serves, and to whom.
 *
 * @param hasGateway whether the API is also served as JSON
 * @param hasConsole whether {@code /console} is served
 * @param hasProfiling whether thread dumps, summaries of the heap and flight recordings are served
 * @param hasExtensiveMetrics whether all calls have histograms
 * @param corsOrigins the origins from which browsers may send requests ({@code --cors})
 * @param hostWhitelist the host names that are accepted without TLS
 * @param hasClientCertAuth whether a client's certificate names its user
 * @param pingGapNanosMin shortest allowed time between two pings from a client
 * @param pingIntervalNanos time between two pings to a client; 0 for none
 * @param pingTimeoutNanos how long to wait for the response to a ping
 * @param asksForAutoTls whether {@code --auto-tls} is set, even if a given certificate overrules it
 * @param auditLog the file that records the calls; null for none
 * @param isFair whether clients get fair shares
 * @param limits the rate limits from {@code --client-limits}
 */
public record ClientPortConfig(
        boolean hasGateway,
        boolean hasConsole,
        boolean hasProfiling,
        boolean hasExtensiveMetrics,
        Set<String> corsOrigins,
        Set<String> hostWhitelist,
        boolean hasClientCertAuth,
        long pingGapNanosMin,
        long pingIntervalNanos,
        long pingTimeoutNanos,
        TlsSettings tls,
        boolean asksForAutoTls,
        @Nullable Path auditLog,
        boolean isFair,
        List<RateLimit> limits) {
    static ClientPortConfig of(FlagValues flags, ServerConfig.LogConfig log)
            throws ConfigException {
        return new ClientPortConfig(
                flags.bool("enable-grpc-gateway"),
                flags.bool("enable-console"),
                flags.bool("enable-pprof") || log.level().equals("debug"),
                flags.text("metrics").equals("extensive"),
                Set.copyOf(flags.words("cors")),
                Set.copyOf(flags.words("host-whitelist")),
                flags.bool("client-cert-auth"),
                flags.nanos("grpc-keepalive-min-time"),
                flags.nanos("grpc-keepalive-interval"),
                flags.nanos("grpc-keepalive-timeout"),
                TlsSettings.ofClients(flags),
                flags.bool("auto-tls"),
                flags.path("audit-log"),
                flags.bool("fairness"),
                limits(flags));
    }

    private static List<RateLimit> limits(FlagValues flags) throws ConfigException {
        try {
            return RateLimitSyntax.parse(flags.text("client-limits"));
        } catch (IllegalArgumentException e) {
            throw new ConfigException("--client-limits: " + e.getMessage());
        }
    }
}
