package dev.plinth.keyspaces;

import dev.plinth.keyspaces.admin.KeyspaceAdmin;
import dev.plinth.keyspaces.admin.KeyspaceCalls;
import dev.plinth.keyspaces.admin.MemberListeners;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.controller.ControllerState;
import dev.plinth.keyspaces.controller.MemberCatalog;
import dev.plinth.keyspaces.links.sockets.KeyspacesPeerEndpoint;
import dev.plinth.keyspaces.membership.MembershipEndpoint;
import dev.plinth.keyspaces.replica.IncrementalDeleter;
import dev.plinth.keyspaces.replica.IncrementalDeletionDisk;
import dev.plinth.keyspaces.replica.Replica;
import dev.plinth.keyspaces.replica.Replicas;
import dev.plinth.keyspaces.routing.ClientFrontend;
import dev.plinth.server.boot.engine.MemberContext;
import dev.plinth.server.boot.extension.ClientPorts;
import dev.plinth.server.boot.extension.RunningMember;
import dev.plinth.server.boot.extension.StoreStates;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.replication.peer.endpoints.PeerRoute;
import dev.plinth.server.state.storage.DirectoryFence;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * One member's keyspaces. Until the cluster has a keyspace, this class only serves the peer routes
 * and the operator's calls, and has no thread, timer or connection. With the first keyspace, it
 * starts the {@link RunningKeyspaces}, which last until the member stops. Thread-safe.
 */
final class MemberKeyspaces implements AutoCloseable {
    private final RunningMember member;
    private final ClientPorts clients;
    private final MemberCatalog catalog;
    private final KeyspacesPeerEndpoint peerEndpoint = new KeyspacesPeerEndpoint();
    private final MembershipEndpoint membership;

    private final AtomicBoolean isStartQueued = new AtomicBoolean();

    /**
     * The catalog and the replicas as the other parts see them; created at first use. Guarded by
     * {@code catalog} and not by {@code this}, because an event loop must not wait for a start or a
     * stop.
     */
    private @Nullable ControllerState controllerState;

    private volatile @Nullable RunningKeyspaces running;

    /** Whether there has been an attempt to open the keyspaces' own ports. */
    private volatile boolean hasTriedPorts;

    /** Guarded by this. */
    private boolean isClosed;

    private MemberKeyspaces(RunningMember member, ClientPorts clients, MemberCatalog catalog) {
        this.member = member;
        this.clients = clients;
        this.catalog = catalog;
        this.membership = MembershipEndpoint.attach(member);
    }

    static MemberKeyspaces attach(RunningMember member, ClientPorts clients, MemberCatalog catalog)
            throws StartException {
        MemberKeyspaces keyspaces = new MemberKeyspaces(member, clients, catalog);
        // This closes the keyspaces if the member's start fails early. KeyspacesExtension.start
        // registers them again, at their proper place in the order of stopping.
        member.opened().parts().onClose("keyspaces", keyspaces);
        // Without the fence's mark file, an older release may have run here, and the other members
        // may still run it. So do not refuse them until the cluster has decided that again.
        if (!member.fence().hadAtStart(DirectoryFence.Reason.TENANTS)) {
            catalog.store().suspendRefusalOfOlderMembers();
        }
        member.transport().refuseOlderMembersWhile(catalog::refusesOlderMembers);
        member.fence().keepWhile(DirectoryFence.Reason.TENANTS, catalog::refusesOlderMembers);
        keyspaces.registerHandlers();
        if (catalog.needsController() || hasFiles(member.opened().context())) {
            var _ = keyspaces.ensureRunning(); // starts them
        } else {
            catalog.events().wakeWith(keyspaces::startSoonIfNeeded);
        }
        return keyspaces;
    }

    private void registerHandlers() {
        MemberContext context = member.opened().context();
        member.serve(PeerRoute.KEYSPACES, peerEndpoint);
        member.serve(
                PeerRoute.CATALOG, exchange -> HttpCatalogPeers.serve(controllerState(), exchange));
        KeyspaceAdmin admin =
                new KeyspaceAdmin(
                        context.config(),
                        new IncrementalDeletionDisk(context.disk(), this::deleter),
                        member.services(),
                        this::adminParts);
        admin.attach(member::serve);
        member.serveStream(KeyspaceCalls.SNAPSHOT, admin.snapshotHandler());
        member.opened().parts().onClose("transfers of keyspaces", admin);
    }

    private KeyspaceAdmin.Parts adminParts() {
        return new KeyspaceAdmin.Parts(
                new LazyKeyspaceControl(this),
                controllerState(),
                this::replicas,
                new MemberListeners(member, clients, controllerState(), this::frontend),
                keyspaceCount -> {
                    RunningKeyspaces started = running;
                    return started == null
                            ? null
                            : started.engines().whyTooLittleMemoryFor(keyspaceCount);
                });
    }

    /**
     * Whether the data directory has files of keyspaces. The controller must then run even with an
     * empty catalog, to report these files or to clean up after a failed creation.
     */
    private static boolean hasFiles(MemberContext context) throws StartException {
        Path folder = context.dir().root().resolve("keyspaces");
        try {
            return context.disk().exists(folder)
                    && context.disk().list(folder).stream().anyMatch(name -> !name.startsWith("."));
        } catch (IOException e) {
            throw new StartException("cannot list " + folder + ": " + e.getMessage(), e);
        }
    }

    private ControllerState controllerState() {
        synchronized (catalog) {
            if (controllerState == null) {
                controllerState = catalog.newControllerState();
                controllerState.onChange(member.fence()::reconcileInBackground);
            }
            return controllerState;
        }
    }

    /**
     * Returns the replicas, and starts the keyspaces if necessary. If they were started earlier,
     * this works even while the member stops, because a call may still ask for their files.
     */
    private synchronized Replicas replicas() {
        RunningKeyspaces started = running;
        if (started == null && isClosed) {
            throw new RejectedExecutionException("the member is stopping");
        }
        try {
            return (started != null ? started : ensureRunning()).replicas();
        } catch (StartException e) {
            throw new IllegalStateException(e.getMessage(), e);
        }
    }

    private @Nullable IncrementalDeleter deleter() {
        RunningKeyspaces started = running;
        return started == null ? null : started.replicas().deleter();
    }

    private @Nullable ClientFrontend frontend() {
        RunningKeyspaces started = running;
        return started == null ? null : started.frontend();
    }

    /** Returns the number of operations that the running replicas have served. */
    long operationCount() {
        long total = 0;
        if (running != null) {
            for (Replica replica : controllerState().replicas()) {
                total += replica.services().measurements().recorder().operations().operationCount();
            }
        }
        return total;
    }

    /** Says which active keyspaces cannot serve on this member, and whether others still start. */
    StoreStates states() {
        ClientFrontend frontend = frontend();
        if (frontend == null) {
            return StoreStates.NONE;
        }
        ControllerState state = controllerState();
        Map<String, String> troubles = new TreeMap<>();
        boolean areStarting = !hasTriedPorts;
        for (Keyspace keyspace : state.catalog().keyspaces()) {
            if (keyspace.state() == Keyspace.State.ACTIVE) {
                String trouble = state.whyNotServing(keyspace.clusterId());
                int port = keyspace.address().port();
                String whyClosed = frontend.whyPortIsNotOpen(port);
                if (trouble != null) {
                    troubles.put(keyspace.name(), trouble);
                } else if (whyClosed != null) {
                    troubles.put(keyspace.name(), "port " + port + " is not open: " + whyClosed);
                } else {
                    areStarting |= state.replica(keyspace.clusterId()) == null;
                }
            }
        }
        return new StoreStates(troubles, areStarting);
    }

    /**
     * Starts the keyspaces in the background, because the caller is the apply loop, in the middle
     * of an entry.
     */
    private void startSoonIfNeeded() {
        if (catalog.needsController() && !isStartQueued.getAndSet(true)) {
            try {
                member.services().threads().background().execute(this::startIfNeeded);
            } catch (RejectedExecutionException _) {
                // The member is stopping.
            }
        }
    }

    synchronized void startIfNeeded() {
        isStartQueued.set(false);
        try {
            if (!isClosed && catalog.needsController()) {
                var _ = ensureRunning();
            }
        } catch (StartException | RuntimeException | Error e) {
            // Without the routing of connections, the clients of keyspaces would reach the main
            // store.
            member.opened().context().log().error("cannot start the keyspaces", e);
            member.fail(e);
        }
    }

    /** Returns the running parts, and starts them at the first call. */
    synchronized RunningKeyspaces ensureRunning() throws StartException {
        if (isClosed) {
            throw new StartException("the member is stopping");
        }
        RunningKeyspaces started = running;
        if (started == null) {
            started =
                    RunningKeyspaces.start(
                            member,
                            clients,
                            catalog.events(),
                            controllerState(),
                            peerEndpoint,
                            membership);
            running = started;
            var _ = started.frontend().requestReview().thenRun(() -> hasTriedPorts = true);
        }
        return started;
    }

    @Override
    public void close() {
        synchronized (this) {
            isClosed = true;
        }
        RunningKeyspaces started = running;
        if (started != null) {
            started.parts().close();
        }
    }
}
