package dev.plinth.lab.conditions;

import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.client.PlinthClient;
import dev.plinth.client.TlsConfig;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Reads the flags with which {@code bench kubernetes} measures a cluster that is running already,
 * and creates clients of that cluster.
 */
public final class ExistingClusterFlags {
    public static final Flag ENDPOINTS =
            Flag.texts(
                    "endpoints",
                    "",
                    "Members of a running cluster to measure instead, with commas between");
    private static final Flag CA_FILE = Flag.text("cacert", "", "CA certificates to trust (PEM)");
    private static final Flag CERTIFICATE = Flag.text("cert", "", "Client certificate (PEM)");
    private static final Flag KEY =
            Flag.text("key", "", "Private key of the client certificate (PEM)");

    public static final List<Flag> TLS_FLAGS = List.of(CA_FILE, CERTIFICATE, KEY);

    private final List<String> endpoints;
    private final @Nullable Path caFile;
    private final @Nullable Path certificate;
    private final @Nullable Path key;

    public ExistingClusterFlags(ParsedFlags flags) {
        endpoints = flags.texts(ENDPOINTS.name());
        caFile = flags.path(CA_FILE.name());
        certificate = flags.path(CERTIFICATE.name());
        key = flags.path(KEY.name());
    }

    /**
     * Creates a client of the cluster.
     *
     * @throws IllegalArgumentException if the flags contradict each other
     */
    public PlinthClient connect() {
        PlinthClient.Builder builder = PlinthClient.builder(endpoints.toArray(String[]::new));
        if (caFile != null || certificate != null || key != null) {
            builder.tls(
                    new TlsConfig(
                            caFile,
                            certificate,
                            key,
                            /* serverName= */ null,
                            /* skipsVerification= */ false));
        }
        return builder.build();
    }
}
