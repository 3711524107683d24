package dev.plinth.keyspaces;

import dev.plinth.keyspaces.controller.ControllerEvents;
import dev.plinth.keyspaces.controller.ControllerState;
import dev.plinth.keyspaces.controller.PendingCreations;
import dev.plinth.keyspaces.controller.ReplicaController;
import dev.plinth.keyspaces.links.sockets.KeyspacesPeerEndpoint;
import dev.plinth.keyspaces.links.sockets.SharedNetwork;
import dev.plinth.keyspaces.local.KeyspaceControl;
import dev.plinth.keyspaces.membership.MembershipEndpoint;
import dev.plinth.keyspaces.memory.KeyspaceEngines;
import dev.plinth.keyspaces.replica.MemberReplicas;
import dev.plinth.keyspaces.routing.ClientFrontend;
import dev.plinth.server.agent.Agent;
import dev.plinth.server.agent.AgentThread;
import dev.plinth.server.boot.engine.MemberContext;
import dev.plinth.server.boot.extension.ClientPorts;
import dev.plinth.server.boot.extension.RunningMember;
import dev.plinth.server.lifecycle.RunningParts;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.state.storage.MarkFile;
import dev.plinth.server.threads.ThreadScheduling;
import java.security.SecureRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;

/**
 * Creates and connects everything that runs on a member with keyspaces: the links that carry raft
 * messages to other members, the replicas, the controllers for replicas and for group membership,
 * and the routing of clients.
 *
 * @param parts stops all of these, in the right order
 */
record RunningKeyspaces(
        KeyspaceControl control,
        MemberReplicas replicas,
        KeyspaceEngines engines,
        ClientFrontend frontend,
        RunningParts parts) {
    /**
     * How many tasks on the replicas' files may run at once for each core. It is more than one,
     * because opening or closing a replica mostly waits for syncs, which the disk can combine.
     */
    private static final int FILE_TASKS_PER_CORE = 4;

    /**
     * How long the member's stop waits for the file workers after it has interrupted them. One may
     * still be reading a new keyspace from a snapshot.
     */
    private static final long STOP_SECONDS = 10;

    static RunningKeyspaces start(
            RunningMember member,
            ClientPorts clients,
            ControllerEvents events,
            ControllerState state,
            KeyspacesPeerEndpoint peerEndpoint,
            MembershipEndpoint membership)
            throws StartException {
        MemberContext context = member.opened().context();
        RunningParts parts = new RunningParts(context.log());
        try {
            SharedNetwork network = SharedNetwork.start(member, peerEndpoint);
            parts.onClose("links of keyspaces", network);
            // Another member asks for our replica when one of its clients waits for that keyspace.
            network.onStartRequest(state::notePeerDemand);
            KeyspaceEngines engines =
                    new KeyspaceEngines(member.opened(), member.services().memory().quotas());
            MemberReplicas replicas = MemberReplicas.of(member, network, engines);
            parts.onClose("threads of keyspaces", replicas);
            ReplicaController controller =
                    new ReplicaController(
                            state,
                            events,
                            new ReplicaController.Host(
                                    replicas,
                                    PendingCreations.storedIn(
                                            MarkFile.ofNewKeyspaces(context.disk(), context.dir())),
                                    new HttpCatalogPeers(member.http()),
                                    newFileWorkers(parts),
                                    FILE_TASKS_PER_CORE
                                            * Runtime.getRuntime().availableProcessors(),
                                    context.config().steward().repairsItself(),
                                    context.clock(),
                                    new SecureRandom(),
                                    context.log()));
            ClientFrontend frontend = ClientFrontend.open(member, clients, state);
            parts.onClose("ports of keyspaces", frontend);
            // Lets the controller wait until the ports and open connections follow the current
            // catalog. A review is the frontend's pass that updates them.
            state.setRoutingBarrier(frontend::requestReview);
            engines.reclaimWith(
                    new KeyspaceMemoryReclaimer(
                            state, frontend, member.services().threads().timer()));
            // Completes if a controller's thread has failed, so that the stop does not wait for it.
            CompletableFuture<Void> agentFailed = new CompletableFuture<>();
            events.wakeWith(startAgent(controller, member, parts, agentFailed));

            parts.onClose(
                    "replicas",
                    () ->
                            CompletableFuture.anyOf(
                                            controller.stop().toCompletableFuture(), agentFailed)
                                    .join());
            membership.start(state, agent -> startAgent(agent, member, parts, agentFailed));
            parts.onClose("leadership of keyspaces", membership::handOver);
            return new RunningKeyspaces(controller.control(), replicas, engines, frontend, parts);
        } catch (StartException | RuntimeException | Error e) {
            parts.close();
            throw e;
        }
    }

    /**
     * Creates the pool for blocking work on the replicas' files. Its threads end when they have
     * been idle for a minute.
     */
    private static ExecutorService newFileWorkers(RunningParts parts) {
        ThreadFactory named = Thread.ofPlatform().daemon().name("keyspace-files-", 0).factory();
        ExecutorService workers =
                Executors.newCachedThreadPool(
                        work -> named.newThread(ThreadScheduling.inBackground(work)));
        parts.onClose(
                "work on the files of keyspaces",
                () -> {
                    workers.shutdownNow();
                    var _ = workers.awaitTermination(STOP_SECONDS, TimeUnit.SECONDS);
                });
        return workers;
    }

    /**
     * Runs an agent on a new thread, and returns the action that wakes it. If the agent throws,
     * this completes {@code failed} and makes the member fail.
     *
     * <p>The thread stops with {@code parts}. If it were registered with the member, it would stop
     * before everything else, because it was started last.
     */
    private static Runnable startAgent(
            Agent agent, RunningMember member, RunningParts parts, CompletableFuture<Void> failed) {
        AgentThread thread =
                new AgentThread(
                        agent,
                        /* spins= */ 0,
                        (name, cause) -> {
                            member.opened()
                                    .context()
                                    .log()
                                    .error("a loop has failed", cause, "loop", name);
                            failed.complete(null);
                            member.fail(cause);
                        });
        thread.start();
        parts.onClose(agent.name(), thread);
        return thread::wake;
    }
}
