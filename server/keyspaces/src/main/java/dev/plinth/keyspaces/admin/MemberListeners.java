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
 * @param frontend returns null until the cluster has had a keyspace
 */
public record MemberListeners(
        RunningMember member,
        ClientPorts clients,
        LocalKeyspaces local,
        Supplier<@Nullable ClientFrontend> frontend)
        implements ClientListeners {
    @Override
    public boolean hasTls() {
        return clients.hasTls();
    }

    @Override
    public boolean verifiesCertificates() {
        return clients.verifiesCertificates();
    }

    @Override
    public @Nullable String portObstacle(int port) {
        return clients.portObstacle(port);
    }

    @Override
    public @Nullable String portTrouble(int port) {
        ClientFrontend open = frontend.get();
        return open == null ? "the member does not serve keyspaces yet" : open.portTrouble(port);
    }

    @Override
    public List<Names> lockedOut(Catalog next) {
        return ClientFrontend.lockedOut(member, clients, local, next).stream()
                .map(clientInfo -> new Names(clientInfo.serverName(), clientInfo.clientName()))
                .distinct()
                .sorted(Comparator.comparing(Names::clientName).thenComparing(Names::serverName))
                .toList();
    }

    @Override
    public boolean isFull(long clusterId) {
        ClientFrontend open = frontend.get();
        return open != null && open.isFull(clusterId);
    }

    @Override
    public List<ClientInfo> tenants() {
        ClientFrontend open = frontend.get();
        return open == null ? List.of() : open.tenants();
    }

    @Override
    public CompletionStage<Void> settled() {
        ClientFrontend open = frontend.get();
        return open == null ? CompletableFuture.completedStage(null) : open.settled();
    }
}
