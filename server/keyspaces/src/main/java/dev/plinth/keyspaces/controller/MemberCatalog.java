package dev.plinth.keyspaces.controller;

import dev.plinth.keyspaces.catalog.CatalogRows;
import dev.plinth.keyspaces.catalog.CatalogStore;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.cluster.Membership;
import java.io.IOException;
import java.io.UncheckedIOException;

/**
 * Loads the catalog of keyspaces from the main store's database, at the start and after a leader's
 * snapshot. It also registers the catalog with the main store, which passes it the changes from the
 * log. While there are no keyspaces, no other code for keyspaces runs. This class has neither
 * sockets nor threads.
 */
public final class MemberCatalog {
    private final OpenedMember member;
    private final ControllerEvents events = new ControllerEvents();
    private final CatalogStore store;

    /**
     * The database from which the catalog was read. A leader's snapshot replaces it. After the
     * start, only the apply loop uses this field.
     */
    private Backend loadedBackend;

    private MemberCatalog(OpenedMember member) {
        Membership membership = member.membership();
        this.member = member;
        this.store =
                new CatalogStore(
                        CatalogRows.of(member.backend()),
                        membership.clusterId(),
                        membership::view,
                        events);
        this.loadedBackend = member.backend().get();
    }

    /**
     * Loads the catalog, and registers it with the main store to receive the catalog's changes from
     * the log. Call this before the first entry is applied, and never for a keyspace's own store.
     */
    public static MemberCatalog open(OpenedMember member) throws StartException {
        MemberCatalog catalog = new MemberCatalog(member);
        try {
            loadAtStart(catalog.store, catalog.loadedBackend, member.membership().view());
        } catch (IOException e) {
            throw new StartException(unreadableMessage(e), e);
        }
        member.changeRegistry().accept(catalog.store);
        member.membership().onChange(catalog::membersChanged);
        return catalog;
    }

    /**
     * Loads the catalog. If the main store has just been restored without its keyspaces, this marks
     * them as <em>orphans</em>: the catalog lists them, but no replica of theirs may run. The marks
     * become durable with the next consistent index at the latest.
     *
     * <p>The consistent index reveals such a restore. Both Plinth and etcdutl begin the restored
     * log with one entry for each member, so the index is at most the number of members. In every
     * other case in which the catalog lists a keyspace, the index is higher. That includes a
     * restore that has brought the keyspaces back too.
     */
    static void loadAtStart(CatalogStore store, Backend backend, ClusterView members)
            throws IOException {
        store.load();
        if (backend.consistentIndex() <= members.members().size()) {
            backend.beginMaintenance();
            try {
                store.markAllAsOrphans();
            } finally {
                backend.endMaintenance();
            }
        }
    }

    /**
     * Reports a change of the members to the controller. A leader's snapshot causes this call too,
     * so it first reloads the catalog if the database was replaced.
     */
    @SuppressWarnings("ReferenceEquality")
    private void membersChanged() {
        if (member.backend().get() != loadedBackend) {
            loadedBackend = member.backend().get();
            try {
                store.load();
            } catch (IOException e) {
                throw new UncheckedIOException(unreadableMessage(e), e);
            }
        }
        events.membersChanged();
    }

    private static String unreadableMessage(IOException e) {
        return "cannot read the list of keyspaces: " + e.getMessage();
    }

    public CatalogStore store() {
        return store;
    }

    public ControllerEvents events() {
        return events;
    }

    /** Whether this member refuses peers that run etcd, or Plinth up to 0.4.0. Any thread. */
    public boolean refusesOlderMembers() {
        return store.refusesOlderMembers();
    }

    /** Whether the member needs a {@link ReplicaController}. Any thread. */
    public boolean needsController() {
        return !store.isUnused() || events.hasPeerRequest();
    }

    /** Creates the state that a controller updates and the rest of the member reads. */
    public ControllerState newControllerState() {
        return new ControllerState(
                store, MainStore.of(member), member.context().clock(), GroupView::of);
    }
}
