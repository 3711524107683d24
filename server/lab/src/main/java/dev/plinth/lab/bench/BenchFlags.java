package dev.plinth.lab.bench;

import dev.plinth.cli.Console;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.tools.client.ClientSettings;
import dev.plinth.tools.client.Credentials;
import dev.plinth.tools.client.TlsFlags;
import java.io.IOException;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.TimeUnit;

/**
 * The flags that the commands of {@code plinth bench} inherit, such as {@code --endpoints} and
 * {@code --clients}. Most are those of etcd's benchmark tool. The commands that start their own
 * servers do not inherit them.
 */
final class BenchFlags {
    private static final long DIAL_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(10);
    private static final long KEEP_ALIVE_NANOS = TimeUnit.MINUTES.toNanos(1);

    static final List<Flag> ALL =
            List.of(
                    Flag.texts(
                            "endpoints",
                            "127.0.0.1:2379",
                            "gRPC endpoints; connections go to them in turn"),
                    Flag.unsigned("conns", 1, "Total number of gRPC connections"),
                    Flag.unsigned("clients", 1, "Total number of gRPC clients"),
                    Flag.bool("precise", "use full floating point precision"),
                    Flag.bool("sample", "list the requests of every second"),
                    Flag.text("cert", "", "identify the client by this TLS certificate file"),
                    Flag.text("key", "", "private key of the certificate"),
                    Flag.text("cacert", "", "verify the servers' certificates with this CA bundle"),
                    Flag.text(
                            "user",
                            "",
                            "username[:password]; prompts if the password is not supplied"),
                    Flag.goDuration(
                            "dial-timeout", "0s", "timeout for the first response; 0 is 10s"),
                    Flag.goDuration(
                            "auto-sync-interval",
                            "0s",
                            "must be 0: the endpoints of a run do not change"),
                    Flag.bool(
                            "report-perfdash",
                            "also write the percentiles as a JSON file for perfdash, into the folder"
                                    + " named by the variable ARTIFACTS, or into _artifacts"),
                    Flag.bool(
                            "open-loop",
                            "with --rate: measure latencies from the time at which a request was due,"
                                    + " even if no client was free then"),
                    Flag.unsigned(
                            "threads",
                            0,
                            "threads that serve the connections; 0 is half of the processors"),
                    Flag.text("csv", "", "also write the figures as CSV into this file"),
                    Flag.text("html", "", "also write the report as a page into this file"));

    private BenchFlags() {}

    static ClientSettings settings(ParsedFlags flags, Console console) throws ToolFailure {
        if (flags.nanos("auto-sync-interval") != 0) {
            throw ToolFailure.error(
                    "--auto-sync-interval must be 0: the endpoints of a run do not change");
        }
        String certificate = flags.text("cert");
        String key = flags.text("key");
        String authorities = flags.text("cacert");
        boolean isEncrypted = !certificate.isEmpty() || !key.isEmpty() || !authorities.isEmpty();
        Credentials credentials;
        try {
            String noPasswordFlag = "";
            credentials = Credentials.of(flags.text("user"), noPasswordFlag, console);
        } catch (IOException e) {
            throw ToolFailure.of(e);
        }
        boolean pingsIdleConnections = false;
        int noSizeLimit = 0; // The client sets no limit of its own on the size of messages.
        String noToken = "";
        return new ClientSettings(
                flags.texts("endpoints"),
                dialTimeoutNanos(flags),
                KEEP_ALIVE_NANOS,
                KEEP_ALIVE_NANOS,
                pingsIdleConnections,
                noSizeLimit,
                noSizeLimit,
                isEncrypted
                        ? TlsFlags.files(
                                certificate, key, authorities, /* skipsVerification= */ false)
                        : null,
                credentials.user(),
                credentials.password(),
                noToken);
    }

    private static long dialTimeoutNanos(ParsedFlags flags) {
        long given = flags.nanos("dial-timeout");
        return given <= 0 ? DIAL_TIMEOUT_NANOS : given;
    }

    /**
     * Returns the value of a numeric flag as an int.
     *
     * @throws ToolFailure if it is below the minimum or does not fit into an int
     */
    static int intAtLeast(ParsedFlags flags, String name, int minimum) throws ToolFailure {
        long value = flags.number(name);
        if (value < minimum || value > Integer.MAX_VALUE) {
            throw ToolFailure.error(
                    minimum == 1
                            ? "expected positive --%s, got (%s)".formatted(name, flags.text(name))
                            : String.format(
                                    Locale.ROOT,
                                    "expected --%s of at least %d, got (%s)",
                                    name,
                                    minimum,
                                    flags.text(name)));
        }
        return (int) value;
    }
}
