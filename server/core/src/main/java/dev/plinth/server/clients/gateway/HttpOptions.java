package dev.plinth.server.clients.gateway;

import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.policy.ClientPolicy;
import java.util.Set;

/**
 * The settings for HTTP on the client port.
 *
 * @param gatewayEnabled whether to offer the JSON gateway
 * @param corsOrigins origins from which browsers may send requests; {@code *} for all
 * @param hostWhitelist host names accepted in requests without TLS; empty or {@code *} for all
 * @param certificateIdentifiesUser whether a client's certificate identifies its user
 * @param messageBytesMax maximum message size that a service accepts
 * @param policy the store's additional limits for its clients, which only keyspaces have
 * @param memory the budget that requests wait for
 */
public record HttpOptions(
        boolean gatewayEnabled,
        Set<String> corsOrigins,
        Set<String> hostWhitelist,
        boolean certificateIdentifiesUser,
        int messageBytesMax,
        ClientPolicy policy,
        MemoryBudget memory) {
    public HttpOptions {
        corsOrigins = Set.copyOf(corsOrigins);
        hostWhitelist = Set.copyOf(hostWhitelist);
    }

    boolean allowsHost(String host) {
        return hostWhitelist.isEmpty()
                || hostWhitelist.contains("*")
                || hostWhitelist.contains(host);
    }
}
