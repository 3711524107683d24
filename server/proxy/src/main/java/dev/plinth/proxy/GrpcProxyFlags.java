package dev.plinth.proxy;

import dev.plinth.cli.Flag;
import dev.plinth.cli.FlagType;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import java.util.ArrayList;
import java.util.List;

/** The flags of {@code etcd grpc-proxy start}. */
final class GrpcProxyFlags {
    /**
     * The size limit for requests if {@code --max-send-bytes} is not positive. It is the default of
     * etcd's client.
     */
    private static final int FALLBACK_SEND_BYTES_MAX = 2 << 20;

    private GrpcProxyFlags() {}

    static Flag[] all() {
        List<Flag> flags = new ArrayList<>(clusterSideFlags());
        flags.addAll(clientSideFlags());
        flags.addAll(
                List.of(
                        Flag.text(
                                "namespace",
                                "",
                                "string to prefix to all keys for namespacing requests"),
                        Flag.text(
                                "advertise-client-url",
                                "127.0.0.1:23790",
                                "advertise address to register (must be reachable by client)"),
                        Flag.text(
                                "resolver-prefix",
                                "",
                                "prefix to use for registering proxy (must be shared with other"
                                        + " grpc-proxy members)"),
                        typedFlag(
                                "resolver-ttl",
                                FlagType.INT,
                                "0",
                                "specify TTL, in seconds, when registering proxy endpoints"),
                        Flag.text(
                                "experimental-leasing-prefix",
                                "",
                                "leasing metadata prefix for disconnected linearized reads."),
                        Flag.bool(
                                "experimental-serializable-ordering",
                                "Ensure serializable reads have monotonically increasing store"
                                        + " revisions across endpoints."),
                        Flag.bool(
                                "experimental-enable-grpc-logging",
                                "logging all grpc requests and responses"),
                        Flag.bool("debug", "Enable debug-level logging for grpc-proxy."),
                        Flag.bool(
                                "enable-pprof",
                                "Enable runtime profiling data via HTTP server. Address is at"
                                        + " client URL + \"/debug/pprof/\"")));
        return flags.toArray(Flag[]::new);
    }

    private static Flag typedFlag(String name, FlagType type, String defaultValue, String usage) {
        return new Flag(
                name, /* shorthand= */ "", type, defaultValue, usage, /* isRequired= */ false);
    }

    /** Returns the flags for the proxy's connections to the cluster. */
    private static List<Flag> clusterSideFlags() {
        List<Flag> flags =
                new ArrayList<>(
                        ServerDiscovery.flags(
                                "domain name to query for SRV records describing cluster"
                                        + " endpoints"));
        flags.addAll(
                List.of(
                        Flag.texts(
                                "endpoints",
                                "127.0.0.1:2379",
                                "comma separated etcd cluster endpoints"),
                        Flag.goDuration(
                                "endpoints-auto-sync-interval",
                                "0s",
                                "etcd endpoints auto sync interval (disabled by default)"),
                        Flag.text(
                                "cacert",
                                "",
                                "verify certificates of TLS-enabled secure etcd servers using this"
                                        + " CA bundle"),
                        Flag.text(
                                "cert",
                                "",
                                "identify secure connections with etcd servers using this TLS"
                                        + " certificate file"),
                        Flag.text(
                                "key",
                                "",
                                "identify secure connections with etcd servers using this TLS key"
                                        + " file"),
                        Flag.bool(
                                "insecure-skip-tls-verify",
                                "skip authentication of etcd server TLS certificates (CAUTION: this"
                                        + " option should be enabled only for testing purposes)"),
                        typedFlag(
                                "max-send-bytes",
                                FlagType.INT,
                                "1572864",
                                "message send limits in bytes (default value is 1.5 MiB)"),
                        typedFlag(
                                "max-recv-bytes",
                                FlagType.INT,
                                "2147483647",
                                "message receive limits in bytes (default value is math.MaxInt32)"),
                        Flag.goDuration(
                                "dial-keepalive-time",
                                "0s",
                                "keepalive time for client(grpc-proxy) connections (default 0,"
                                        + " disable)."),
                        Flag.goDuration(
                                "dial-keepalive-timeout",
                                "20s",
                                "keepalive timeout for client(grpc-proxy) connections (default"
                                        + " 20s)."),
                        Flag.bool(
                                "permit-without-stream",
                                "Enable client(grpc-proxy) to send keepalive pings even with no"
                                        + " active RPCs.")));
        return flags;
    }

    /** Returns the flags for the connections of clients to the proxy. */
    private static List<Flag> clientSideFlags() {
        return List.of(
                Flag.text("listen-addr", "127.0.0.1:23790", "listen address"),
                Flag.text(
                        "metrics-addr",
                        "",
                        "listen for endpoint /metrics requests on an additional interface"),
                Flag.text("data-dir", "default.proxy", "Data directory for persistent data"),
                Flag.text(
                        "cert-file",
                        "",
                        "identify secure connections to the proxy using this TLS certificate file"),
                Flag.text(
                        "key-file",
                        "",
                        "identify secure connections to the proxy using this TLS key file"),
                Flag.text(
                        "trusted-ca-file",
                        "",
                        "verify certificates of TLS-enabled secure proxy using this CA bundle"),
                Flag.bool("auto-tls", "proxy TLS using generated certificates"),
                Flag.text("client-crl-file", "", "proxy client certificate revocation list file."),
                Flag.unsigned(
                        "self-signed-cert-validity",
                        1,
                        "The validity period of the proxy certificates, unit is year"),
                Flag.texts(
                        "listen-cipher-suites",
                        "",
                        "Comma-separated list of supported TLS cipher suites between client/proxy"
                                + " (empty will be auto-populated by Go)."),
                Flag.text(
                        "tls-min-version",
                        "TLS1.2",
                        "Minimum TLS version supported by grpc proxy. Possible values: TLS1.2,"
                                + " TLS1.3."),
                Flag.text(
                        "tls-max-version",
                        "",
                        "Maximum TLS version supported by grpc proxy. Possible values: TLS1.2,"
                                + " TLS1.3 (empty defers to Go)."),
                typedFlag(
                        "max-concurrent-streams",
                        FlagType.UINT32,
                        "4294967295",
                        "Maximum concurrent streams that each client can open at a time."),
                Flag.goDuration(
                        "grpc-keepalive-min-time",
                        "5s",
                        "Minimum interval duration that a client should wait before pinging"
                                + " proxy."),
                Flag.goDuration(
                        "grpc-keepalive-interval",
                        "2h0m0s",
                        "Frequency duration of server-to-client ping to check if a connection is"
                                + " alive (0 to disable)."),
                Flag.goDuration(
                        "grpc-keepalive-timeout",
                        "20s",
                        "Additional duration of wait before closing a non-responsive connection (0"
                                + " to disable)."));
    }

    /** The size limit for requests to members. */
    static int sendBytesMax(ParsedFlags flags) {
        return limit(flags, "max-send-bytes", FALLBACK_SEND_BYTES_MAX);
    }

    /**
     * Returns the value of a flag that sets a limit, or {@code fallback} if the value is 0 or less.
     */
    static int limit(ParsedFlags flags, String name, int fallback) {
        long given = flags.number(name);
        return given > 0 ? (int) Math.min(given, Integer.MAX_VALUE) : fallback;
    }

    /**
     * Fails if the flags are incomplete, or ask for leasing, which this proxy does not have. Warns
     * about {@code --enable-pprof}, which has no effect.
     */
    static void validate(ParsedFlags flags, ProxyContext context) throws ToolFailure {
        // Ignoring this flag would be unsafe: other proxies with the same prefix would go on
        // serving cached keys that this one has overwritten.
        if (!flags.text("experimental-leasing-prefix").isEmpty()) {
            throw context.failOnStderr(
                    "--experimental-leasing-prefix is not supported by Plinth's grpc-proxy:"
                            + " linearizable reads are always answered by the cluster");
        }
        requireResolverFlags(flags, context);
        if (flags.isOn("enable-pprof")) {
            context.log()
                    .warn(
                            "--enable-pprof has no effect, because this is no Go program;"
                                    + " 'jcmd PID JFR.start' records a profile");
        }
    }

    /**
     * Fails unless the flags with which a proxy registers itself in the cluster are given together
     * or not at all.
     */
    private static void requireResolverFlags(ParsedFlags flags, ProxyContext context)
            throws ToolFailure {
        String prefix = flags.text("resolver-prefix");
        long ttl = flags.number("resolver-ttl");
        if (!prefix.isEmpty() && ttl < 1) {
            throw context.failOnStderr("invalid resolver-ttl " + ttl);
        }
        if (prefix.isEmpty() && ttl > 0) {
            throw context.failOnStderr("invalid resolver-prefix \"\"");
        }
        if (!prefix.isEmpty() && flags.text("advertise-client-url").isEmpty()) {
            throw context.failOnStderr("invalid advertise-client-url \"\"");
        }
    }
}
