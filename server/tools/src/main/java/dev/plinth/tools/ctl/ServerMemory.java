package dev.plinth.tools.ctl;

import dev.plinth.cli.ToolFailure;
import dev.plinth.client.engine.TlsFiles;
import dev.plinth.tools.client.HttpPageReader;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/** Reads from a server's metrics how much memory it uses. */
final class ServerMemory {
    private static final String METRIC = "process_resident_memory_bytes ";
    private static final int TIMEOUT_MILLIS = 5_000;

    private ServerMemory() {}

    /**
     * Returns the size of the server's memory that is not swapped out.
     *
     * @param tls null for plain text, unless the endpoint's scheme asks for TLS
     */
    static double residentBytes(String endpoint, @Nullable TlsFiles tls) throws ToolFailure {
        try {
            byte[] page = HttpPageReader.read(endpoint, "/metrics", tls, TIMEOUT_MILLIS);
            for (String line : new String(page, StandardCharsets.UTF_8).split("\n")) {
                if (line.startsWith(METRIC)) {
                    return Double.parseDouble(line.substring(METRIC.length()).strip());
                }
            }
            throw ToolFailure.error(endpoint + "/metrics has no metric " + METRIC.strip());
        } catch (IOException | NumberFormatException e) {
            throw ToolFailure.of(e);
        }
    }
}
