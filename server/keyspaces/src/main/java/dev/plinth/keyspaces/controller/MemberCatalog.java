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
 * Connects the catalog with a member's main store. While there are no keyspaces, it is the only
 * part of their code that runs. It has neither sockets nor threads.
 */
public final class MemberCatalog {
    private final OpenedMember member;
    private final ControllerEvents events = new ControllerEvents();
    private final CatalogStore store;

    /**
     * The database from which the catalog was read. A leader's snapshot replaces it. After the
     * start, only the apply loop uses this field.
     */
    private Backend loaded;

    private MemberCatalog(OpenedMember member) {
        Membership membership = member.membership();
        this.member = member;
        this.store =
                new CatalogStore(
                        CatalogRows.of(member.backend()),
                        membership.clusterId(),
                        membership::view,
                        events);
        this.loaded = member.backend().get();
    }

    /**
     * Loads the catalog, and makes the main store pass it the log entries that change it. Call this
     * before the first entry is applied, and never for a keyspace's own store.
     */
    public static MemberCatalog open(OpenedMember member) throws StartException {
        MemberCatalog catalog = new MemberCatalog(member);
        try {
            loadAtStart(catalog.store, catalog.loaded, member.membership().view());
        } catch (IOException e) {
            throw new StartException(unreadable(e), e);
        }
        member.additions().accept(catalog.store);
        member.membership().onChange(catalog::membersChanged);
        return catalog;
    }

    /**
     * Loads the catalog. If the main store has just been restored without its keyspaces, this marks
     * them as <em>orphans</em>: the catalog lists them, but no replica of theirs may run. The marks
     * become durable with the next consistent index at the latest.
     *
     * <p>The consistent index shows such a restore: a restore, also by etcdutl, begins a log with
     * one entry for each member. Any other log is longer than that by the time it has a keyspace,
     * and so is the log of a restore that has brought the keyspaces back too.
     */
    static void loadAtStart(CatalogStore store, Backend backend, ClusterView members)
            throws IOException {
        store.load();
        if (backend.consistentIndex() <= members.members().size()) {
            backend.beginMaintenance();
            try {
                store.disown();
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
        if (member.backend().get() != loaded) {
            loaded = member.backend().get();
            try {
                store.load();
            } catch (IOException e) {
                throw new UncheckedIOException(unreadable(e), e);
            }
        }
        events.membersChanged();
    }

    private static String unreadable(IOException e) {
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
        return !store.isUnused() || events.isAsked();
    }

    /** Creates the state that a controller updates and the rest of the member reads. */
    public ControllerState newView() {
        return new ControllerState(
                store, MainStore.of(member), member.around().clock(), GroupView::of);
    }
}
