package dev.plinth.tools.ctl;

import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.client.engine.TlsFiles;
import dev.plinth.tools.client.ClientSettings;
import dev.plinth.tools.client.Credentials;
import dev.plinth.tools.client.TlsFlags;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The flags that all commands have, the environment variables for them, and the client settings
 * that result from both.
 */
final class GlobalFlags {
    private static final String VARIABLE_PREFIX = "ETCDCTL_";

    static final List<Flag> ALL =
            List.of(
                    Flag.texts("endpoints", "127.0.0.1:2379", "gRPC endpoints"),
                    Flag.bool("debug", "enable client-side debug logging"),
                    Flag.text(
                                    "write-out",
                                    "simple",
                                    "set the output format (fields, json, protobuf, simple, table)")
                            .withShorthand("w"),
                    Flag.bool("hex", "print byte strings as hex encoded strings"),
                    Flag.goDuration("dial-timeout", "2s", "dial timeout for client connections"),
                    Flag.goDuration(
                            "command-timeout",
                            "5s",
                            "timeout for short running command (excluding dial timeout)"),
                    Flag.goDuration(
                            "keepalive-time", "2s", "keepalive time for client connections"),
                    Flag.goDuration(
                            "keepalive-timeout", "6s", "keepalive timeout for client connections"),
                    Flag.number("max-request-bytes", 0, "client-side request send limit in bytes"),
                    Flag.number("max-recv-bytes", 0, "client-side response receive limit in bytes"),
                    Flag.bool(
                            "insecure-transport",
                            true,
                            "disable transport security for client connections"),
                    Flag.bool(
                            "insecure-discovery",
                            true,
                            "accept insecure SRV records describing cluster endpoints"),
                    Flag.bool(
                            "insecure-skip-tls-verify",
                            "skip server certificate verification (only for tests: others can then"
                                    + " read and change the traffic)"),
                    Flag.text("cert", "", "identify secure client using this TLS certificate file"),
                    Flag.text("key", "", "identify secure client using this TLS key file"),
                    Flag.text(
                            "cacert",
                            "",
                            "verify certificates of TLS-enabled secure servers using this CA"
                                    + " bundle"),
                    Flag.text(
                            "auth-jwt-token",
                            "",
                            "ready-made JWT for authentication (if given, --user and --password"
                                    + " are not used)"),
                    Flag.text(
                            "user",
                            "",
                            "username[:password] for authentication (prompt if password is not"
                                    + " supplied)"),
                    Flag.text(
                            "password",
                            "",
                            "password for authentication (if given, --user holds the name alone)"),
                    Flag.text(
                                    "discovery-srv",
                                    "",
                                    "domain name to query for SRV records describing cluster"
                                            + " endpoints")
                            .withShorthand("d"),
                    Flag.text(
                            "discovery-srv-name",
                            "",
                            "service name to query when using DNS discovery"));

    private GlobalFlags() {}

    /** Sets flags from environment variables. Fails if a flag is also on the command line. */
    static void readEnvironment(
            ParsedFlags flags, List<Flag> globalFlags, Map<String, String> environment)
            throws ToolFailure {
        for (Flag flag : globalFlags) {
            String variable = variableName(flag);
            String value = environment.getOrDefault(variable, "");
            if (value.isEmpty()) {
                continue;
            }
            if (flags.isGiven(flag.name())) {
                throw ToolFailure.error(
                        "conflicting environment variable %s is shadowed by corresponding"
                                        .formatted(variable)
                                + " command-line flag --"
                                + flag.name()
                                + " (either unset the environment variable or leave the flag"
                                + " out)");
            }
            flags.setFallback(flag, value);
        }
    }

    static String variableName(Flag flag) {
        return VARIABLE_PREFIX + flag.name().toUpperCase(Locale.ROOT).replace('-', '_');
    }

    /**
     * Returns the unknown variables that start with {@code ETCDCTL_}. Besides those of the flags,
     * two kinds are known: {@code ETCDCTL_WATCH_*}, which {@code watch} reads, and {@code
     * ETCDCTL_API}, which scripts still set for old releases.
     */
    static List<String> unknownVariables(List<Flag> globalFlags, Map<String, String> environment) {
        List<String> known = globalFlags.stream().map(GlobalFlags::variableName).toList();
        return environment.keySet().stream()
                .filter(name -> name.startsWith(VARIABLE_PREFIX) && !known.contains(name))
                .filter(name ->
                        !name.startsWith(VARIABLE_PREFIX + "WATCH_")
                                && !name.equals(VARIABLE_PREFIX + "API"))
                .sorted()
                .toList();
    }

    static ClientSettings settings(
            ParsedFlags flags, Credentials credentials, List<String> endpoints) throws ToolFailure {
        int maxSendBytes = (int) Math.min(Integer.MAX_VALUE, flags.number("max-request-bytes"));
        int maxReceiveBytes = (int) Math.min(Integer.MAX_VALUE, flags.number("max-recv-bytes"));
        if (maxReceiveBytes > 0 && maxSendBytes > maxReceiveBytes) {
            throw new ToolFailure(
                    ToolFailure.BAD_CONNECTION,
                    String.format(
                            Locale.ROOT,
                            "gRPC message recv limit (%d bytes) must be greater than send limit (%d bytes)",
                            maxReceiveBytes,
                            maxSendBytes));
        }
        return new ClientSettings(
                endpoints,
                flags.nanos("dial-timeout"),
                flags.nanos("keepalive-time"),
                flags.nanos("keepalive-timeout"),
                /* probesIdle= */ false,
                maxSendBytes,
                maxReceiveBytes,
                tlsForEndpoints(flags),
                credentials.user(),
                credentials.password(),
                flags.text("auth-jwt-token"));
    }

    /**
     * An SRV record can name any host, and the system's CAs certify that host for whoever owns it.
     * So without a CA file, secure discovery requires a certificate for the records' domain.
     */
    private static @Nullable TlsFiles tlsForEndpoints(ParsedFlags flags) throws ToolFailure {
        TlsFiles given = tls(flags, /* prefix= */ "");
        String domain = flags.text("discovery-srv");
        TlsFiles files = given == null ? TlsFiles.NONE : given;
        if (domain.isEmpty() || flags.isOn("insecure-discovery") || files.authorities() != null) {
            return given;
        }
        return new TlsFiles(
                /* authorities= */ null,
                files.certificate(),
                files.key(),
                domain,
                files.skipsVerification());
    }

    /**
     * The TLS files from the flags; null for a connection without TLS. Naming a file turns TLS on,
     * whatever {@code --insecure-transport} says.
     *
     * @param prefix the start of the flags' names: {@code dest-} for the second cluster of {@code
     *     make-mirror}, otherwise empty
     */
    static @Nullable TlsFiles tls(ParsedFlags flags, String prefix) throws ToolFailure {
        String certificate = file(flags, prefix + "cert");
        String key = file(flags, prefix + "key");
        String authorities = file(flags, prefix + "cacert");
        boolean skipsVerification = prefix.isEmpty() && flags.isOn("insecure-skip-tls-verify");
        boolean hasTlsFlags =
                !certificate.isEmpty()
                        || !key.isEmpty()
                        || !authorities.isEmpty()
                        || skipsVerification;
        if (hasTlsFlags) {
            if (certificate.isEmpty() != key.isEmpty()) {
                throw ToolFailure.badArguments(
                        "KeyFile and CertFile must both be present[key: %s, cert: %s]"
                                .formatted(key, certificate));
            }
            TlsFileCheck.requireValid(certificate, key, authorities);
            return TlsFlags.files(certificate, key, authorities, skipsVerification);
        }
        // TlsFiles.NONE means TLS without files, which trusts the system's authorities.
        return flags.isOn(prefix + "insecure-transport") ? null : TlsFiles.NONE;
    }

    private static String file(ParsedFlags flags, String name) throws ToolFailure {
        if (flags.isGiven(name) && flags.text(name).isEmpty()) {
            throw ToolFailure.badArguments("empty string is passed to --" + name + " option");
        }
        return flags.text(name);
    }
}
