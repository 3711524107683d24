package dev.plinth.keyspaces.admin;

import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.local.LocalKeyspaces;
import dev.plinth.keyspaces.routing.ClientFrontend;
import dev.plinth.keyspaces.routing.ClientInfo;
import dev.plinth.server.boot.extension.ClientPorts;
import dev.plinth.server.boot.extension.RunningMember;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Implements {@link ClientListeners} with the client ports of a running member.
 *
 * @param frontend returns what routes clients to keyspaces; null until the cluster has had a
 *     keyspace
 */
public record MemberListeners(
        RunningMember member,
        ClientPorts clientPorts,
        LocalKeyspaces local,
        Supplier<@Nullable ClientFrontend> frontend)
        implements ClientListeners {
    @Override
    public boolean hasTls() {
        return clientPorts.hasTls();
    }

    @Override
    public boolean verifiesCertificates() {
        return clientPorts.verifiesCertificates();
    }

    @Override
    public @Nullable String whyPortIsUnavailable(int port) {
        return clientPorts.whyPortUnavailable(port);
    }

    @Override
    public @Nullable String whyPortIsNotOpen(int port) {
        ClientFrontend currentFrontend = frontend.get();
        return currentFrontend == null
                ? "the member does not serve keyspaces yet"
                : currentFrontend.whyPortIsNotOpen(port);
    }

    @Override
    public List<Names> clientsLockedOutBy(Catalog next) {
        return ClientFrontend.clientsLockedOutBy(member, clientPorts, local, next).stream()
                .map(clientInfo -> new Names(clientInfo.serverName(), clientInfo.clientName()))
                .distinct()
                .sorted(Comparator.comparing(Names::clientName).thenComparing(Names::serverName))
                .toList();
    }

    @Override
    public boolean isAtConnectionLimit(long clusterId) {
        ClientFrontend currentFrontend = frontend.get();
        return currentFrontend != null && currentFrontend.isAtConnectionLimit(clusterId);
    }

    @Override
    public List<ClientInfo> tenantConnections() {
        ClientFrontend currentFrontend = frontend.get();
        return currentFrontend == null ? List.of() : currentFrontend.tenantConnections();
    }

    @Override
    public CompletionStage<Void> whenMatchingCatalog() {
        ClientFrontend currentFrontend = frontend.get();
        // A review brings the ports and the open connections in line with the catalog.
        return currentFrontend == null
                ? CompletableFuture.completedStage(null)
                : currentFrontend.requestReview();
    }
}
