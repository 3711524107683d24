package dev.plinth.client.engine;

import io.grpc.Metadata;
import java.util.HashMap;
import java.util.Map;

/**
 * The headers of a call, except its authentication token.
 *
 * @param requiresLeader if true, a member that knows no leader rejects the call at once, and a
 *     member that loses its leader ends the call if it is a stream
 * @param extraHeaders further headers by name; names and values are ASCII
 */
public record OutgoingHeaders(boolean requiresLeader, Map<String, String> extraHeaders) {
    /** No headers except those that every call has. */
    public static final OutgoingHeaders NONE =
            new OutgoingHeaders(/* requiresLeader= */ false, Map.of());

    private static final String API_VERSION = "3.7";
    private static final Metadata.Key<String> TOKEN = key("token");
    private static final Metadata.Key<String> CLIENT_VERSION = key("client-api-version");

    /** Asks the member to require a leader. The name is etcd's. */
    private static final Metadata.Key<String> HAS_LEADER = key("hasleader");

    private static Metadata.Key<String> key(String name) {
        return Metadata.Key.of(name, Metadata.ASCII_STRING_MARSHALLER);
    }

    /** Whether the program has put a token of its own into the further headers. */
    boolean hasOwnToken() {
        return extraHeaders.keySet().stream()
                .anyMatch(name ->
                        name.equalsIgnoreCase("token") || name.equalsIgnoreCase("authorization"));
    }

    /** Returns the headers for gRPC, with a token unless that is empty. */
    Metadata toMetadata(String token) {
        Metadata headers = new Metadata();
        headers.put(CLIENT_VERSION, API_VERSION);
        if (!token.isEmpty()) {
            headers.put(TOKEN, token);
        }
        if (requiresLeader) {
            headers.put(HAS_LEADER, "true");
        }
        extraHeaders.forEach((name, value) -> headers.put(key(name), value));
        return headers;
    }

    /** Returns the headers of {@link #toMetadata} as a map from names to values. */
    Map<String, String> toMap(String token) {
        Metadata headers = toMetadata(token);
        Map<String, String> all = new HashMap<>();
        for (String name : headers.keys()) {
            all.put(name, headers.get(key(name)));
        }
        return all;
    }
}
