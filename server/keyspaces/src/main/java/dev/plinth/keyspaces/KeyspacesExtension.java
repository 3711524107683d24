package dev.plinth.keyspaces;

import dev.plinth.keyspaces.controller.MemberCatalog;
import dev.plinth.server.boot.extension.ClientPorts;
import dev.plinth.server.boot.extension.MemberExtension;
import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.boot.extension.RunningMember;
import dev.plinth.server.lifecycle.StartException;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Gives each member of a process its catalog, and its {@link MemberKeyspaces}. */
final class KeyspacesExtension implements MemberExtension {
    private volatile @Nullable MemberCatalog catalog;
    private volatile @Nullable MemberKeyspaces keyspaces;

    @Override
    public void opened(OpenedMember member) throws StartException {
        catalog = MemberCatalog.open(member);
    }

    @Override
    public void attach(RunningMember member, ClientPorts clients) throws StartException {
        keyspaces = MemberKeyspaces.attach(member, clients, Objects.requireNonNull(catalog));
    }

    /** The replicas stop after the last call of a client, while the main store still works. */
    @Override
    public void start(RunningMember member) {
        member.opened().parts().onClose("keyspaces", Objects.requireNonNull(keyspaces));
    }

    /** The log may just have brought back the first keyspace, whose clients must not reach main. */
    @Override
    public void announced() {
        Objects.requireNonNull(keyspaces).startIfNeeded();
    }

    @Override
    public long operations() {
        return Objects.requireNonNull(keyspaces).operations();
    }
}
