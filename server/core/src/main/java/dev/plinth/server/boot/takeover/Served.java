package dev.plinth.server.boot.takeover;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * What the old process of a take-over serves, and so the new one has to.
 *
 * @param hasQuorum whether it serves clients and has a leader
 * @param hasTlsClients whether clients are connected to it with TLS
 * @param troubledKeyspaces the names of the keyspaces that it cannot serve; null if unknown
 */
public record Served(
        boolean hasQuorum, boolean hasTlsClients, @Nullable Set<String> troubledKeyspaces) {
    /** A message has a limited length. */
    private static final int NAMES_CHARS_MAX = 4 << 10;

    /** What is known of a program that does not describe itself: etcd, or Plinth up to 0.5.0. */
    public static Served ofOlderProgram(boolean hasQuorum) {
        return new Served(hasQuorum, /* hasTlsClients= */ false, /* troubledKeyspaces= */ null);
    }

    static Served of(ServingState state) {
        return new Served(
                state.isServing() && state.hasLeader(),
                state.tlsClients().open() > 0,
                state.keyspaces().troubles().keySet());
    }

    /** Reads the fields of a message; null if its sender does not know them. */
    static @Nullable Served read(TakeOverMessage message) {
        Map<String, String> fields = message.fields();
        String troubled = fields.get("troubled-keyspaces");
        return fields.containsKey("quorum")
                ? new Served(
                        Boolean.parseBoolean(fields.get("quorum")),
                        Boolean.parseBoolean(fields.get("tls-clients")),
                        troubled == null
                                ? null
                                : Stream.of(troubled.split(","))
                                        .filter(name -> !name.isEmpty())
                                        .collect(Collectors.toSet()))
                : null;
    }

    /** The names and values of the fields for a message. */
    List<Object> fields() {
        List<Object> fields =
                new ArrayList<>(List.of("quorum", hasQuorum, "tls-clients", hasTlsClients));
        String names = troubledKeyspaces == null ? null : String.join(",", troubledKeyspaces);
        if (names != null && names.length() <= NAMES_CHARS_MAX) {
            fields.addAll(List.of("troubled-keyspaces", names));
        }
        return fields;
    }
}
