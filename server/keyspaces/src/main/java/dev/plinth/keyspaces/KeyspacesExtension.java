package dev.plinth.keyspaces;

import dev.plinth.keyspaces.controller.MemberCatalog;
import dev.plinth.keyspaces.replica.ForcedStart;
import dev.plinth.server.boot.extension.ClientPorts;
import dev.plinth.server.boot.extension.MemberExtension;
import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.boot.extension.RunningMember;
import dev.plinth.server.boot.extension.StoreStates;
import dev.plinth.server.lifecycle.StartException;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Connects keyspaces to the start and stop of a member: it opens the member's catalog, and attaches
 * its {@link MemberKeyspaces}.
 */
final class KeyspacesExtension implements MemberExtension {
    private volatile @Nullable MemberCatalog catalog;
    private volatile @Nullable MemberKeyspaces keyspaces;

    @Override
    public void opened(OpenedMember member) throws StartException {
        ForcedStart.finish(member.context());
        catalog = MemberCatalog.open(member);
    }

    @Override
    public void attach(RunningMember member, ClientPorts clients) throws StartException {
        keyspaces = MemberKeyspaces.attach(member, clients, Objects.requireNonNull(catalog));
    }

    /**
     * Registers the keyspaces to be closed when the member stops. Components stop in the reverse
     * order of their registration. Registering at this point stops the replicas after the last call
     * of a client, but while the main store still works.
     */
    @Override
    public void start(RunningMember member) {
        member.opened().parts().onClose("keyspaces", Objects.requireNonNull(keyspaces));
    }

    /**
     * Starts the keyspaces if replaying the log has added the first keyspace to the catalog.
     * Without this, that keyspace's clients would reach the main store.
     */
    @Override
    public void announced() {
        Objects.requireNonNull(keyspaces).startIfNeeded();
    }

    @Override
    public StoreStates storeStates() {
        return Objects.requireNonNull(keyspaces).states();
    }

    @Override
    public long operationCount() {
        return Objects.requireNonNull(keyspaces).operationCount();
    }
}
