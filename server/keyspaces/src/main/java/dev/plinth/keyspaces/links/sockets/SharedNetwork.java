package dev.plinth.keyspaces.links.sockets;

import dev.plinth.keyspaces.links.Links;
import dev.plinth.keyspaces.replica.ReplicaNetwork;
import dev.plinth.raft.WireForm;
import dev.plinth.server.agent.TimerBudget;
import dev.plinth.server.boot.engine.MemberContext;
import dev.plinth.server.boot.engine.MemberCore;
import dev.plinth.server.boot.engine.OpenedStorage;
import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.boot.extension.RunningMember;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.lifecycle.RunningParts;
import dev.plinth.server.memory.MemoryPlan;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.consensus.Consensus;
import dev.plinth.server.replication.consensus.ConsensusMember;
import dev.plinth.server.replication.peer.NetworkMetrics;
import dev.plinth.server.replication.peer.endpoints.PeerRoute;
import dev.plinth.server.replication.peer.http.PeerDialer;
import dev.plinth.server.replication.peer.http.PeerExchange;
import dev.plinth.server.replication.peer.http.PeerIdentity;
import dev.plinth.server.replication.peer.http.RequestBody;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.threads.ThreadPools;
import dev.plinth.walio.io.Clock;
import io.netty.channel.EventLoop;
import io.netty.util.concurrent.Future;
import java.security.SecureRandom;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.LongConsumer;
import java.util.function.Supplier;

/**
 * Connects the keyspace replicas on this member with those on the other members. Its work runs on
 * the event loop of the peer port, and it has threads of its own only while snapshots are under
 * way. Any thread may use it.
 */
public final class SharedNetwork implements ReplicaNetwork, AutoCloseable {
    /**
     * How many snapshots a member sends at a time. It is more than one, so that a large snapshot
     * does not hold up the rest.
     */
    static final int SNAPSHOTS_MAX = 4;

    /**
     * How many raft groups may tick at the full rate, for each core. Each tick costs turns and
     * heartbeats on all members. If ticks filled the processor, heartbeats would be late, and
     * elections would add to the work.
     */
    private static final int TICKING_GROUPS_PER_CORE = 50;

    /**
     * The limits for the links and for snapshots.
     *
     * @param isSnapshotRateFixed whether the rate is the operator's limit for the whole member.
     *     Only one snapshot is then sent at a time
     */
    record Settings(
            Links.Settings links, long snapshotBytesPerSecond, boolean isSnapshotRateFixed) {}

    private final KeyspacesPeerEndpoint peerEndpoint;
    private final EventLoop loop;
    private final LinkHandshake handshake;
    private final Links links;
    private final RunningParts pools;
    private final AttachedReplica.Shared shared;
    private final Future<?> ticks;
    private final TimerBudget tickBudget;
    private final Log log;

    /** The attached replicas, by their cluster ID in hexadecimal, as in a request's path. */
    private final Map<String, AttachedReplica> attached = new ConcurrentHashMap<>();

    /**
     * Starts the network of a member. It opens connections once a replica runs.
     *
     * @param peerEndpoint what the member serves as {@link PeerRoute#KEYSPACES}
     */
    public static SharedNetwork start(RunningMember member, KeyspacesPeerEndpoint peerEndpoint) {
        OpenedMember main = member.opened();
        ServerConfig config = main.context().config();
        long bytesMax = MemoryPlan.ofProcess().linkBytes();
        SharedNetwork network =
                new SharedNetwork(
                        identity(main.consensus()),
                        main.membership()::view,
                        member.http().dialer(),
                        new Settings(
                                new Links.Settings(
                                        TimeUnit.MILLISECONDS.toNanos(config.raft().tickMillis()),
                                        TimeUnit.MILLISECONDS.toNanos(
                                                config.raft().electionMillis()),
                                        bytesMax),
                                config.peers().snapshotBytesPerSecond(),
                                config.peers().isSnapshotRateFixed()),
                        peerEndpoint,
                        main.context().clock(),
                        main.context().log());
        network.links.setIsColdTest(member.transport()::isCold);
        return network;
    }

    /**
     * @param dialer must have only one event loop, which is also that of the peer port
     */
    SharedNetwork(
            PeerIdentity self,
            Supplier<ClusterView> members,
            PeerDialer dialer,
            Settings settings,
            KeyspacesPeerEndpoint peerEndpoint,
            Clock clock,
            Log log) {
        this.peerEndpoint = peerEndpoint;
        this.log = log;
        this.loop = dialer.nextLoop();
        this.handshake = new LinkHandshake(self, members, dialer, loop, log);
        this.links =
                new Links(
                        self.memberId(),
                        settings.links(),
                        new Links.Environment(
                                members,
                                handshake,
                                ignoringRejections(loop),
                                clock,
                                new SecureRandom(),
                                log));
        this.tickBudget =
                TimerBudget.ofTicks(
                        TICKING_GROUPS_PER_CORE * Runtime.getRuntime().availableProcessors(),
                        settings.links().heartbeatNanos(),
                        settings.links().electionNanos(),
                        clock.monotonicNanos());
        this.pools = new RunningParts(log);
        Executor transfers =
                ignoringRejections(
                        new ThreadPools(pools, /* cores= */ 1).newBackgroundTransferPool());
        this.shared =
                new AttachedReplica.Shared(
                        links,
                        members,
                        dialer.withSharedPool(),
                        settings.snapshotBytesPerSecond(),
                        new TaskLimiter(
                                settings.isSnapshotRateFixed() ? 1 : SNAPSHOTS_MAX, transfers),
                        transfers,
                        clock);
        this.ticks =
                loop.scheduleWithFixedDelay(
                        this::tick, links.tickNanos(), links.tickNanos(), TimeUnit.NANOSECONDS);
        peerEndpoint.setTarget(this::route);
    }

    /**
     * Sets the listener that is called when another member asks this one to start a replica. The
     * listener gets the replica's cluster ID, and must not block.
     */
    public void onStartRequest(LongConsumer listener) {
        links.setStartRequestListener(listener);
    }

    private static Executor ignoringRejections(Executor threads) {
        return task -> {
            try {
                threads.execute(task);
            } catch (RejectedExecutionException _) {
                // This member is stopping.
            }
        };
    }

    /**
     * Returns the identity that goes into requests. It has no URLs, because receivers look those up
     * in the main store.
     */
    private static PeerIdentity identity(Consensus consensus) {
        ConsensusMember member = consensus.member();
        return new PeerIdentity(
                member.memberId(),
                member.clusterId(),
                member.serverVersion(),
                WireForm.V3_7,
                List::of);
    }

    private void tick() {
        try {
            links.tick();
        } catch (RuntimeException | Error fault) {
            // An exception that escaped would cancel all further ticks.
            log.error("failed to keep up the links for keyspaces", fault);
        }
    }

    @Override
    public Attachment attach(
            MemberContext context, OpenedStorage engine, MemberCore core, RunningParts parts) {
        Consensus consensus = core.consensus();
        consensus.allowQuiescence();
        consensus.useTickBudget(tickBudget);
        return attach(
                new AttachedReplica.Parts(
                        identity(consensus),
                        consensus.receiver(),
                        core.snapshotSource(),
                        core.receivedSnapshots(),
                        new NetworkMetrics(context.metrics()),
                        context.log()),
                parts);
    }

    Attachment attach(AttachedReplica.Parts replica, RunningParts parts) {
        String name = MemberIds.text(replica.self().clusterId());
        AttachedReplica added = new AttachedReplica(replica, shared);
        attached.put(name, added);
        parts.onClose(
                "links",
                () -> {
                    attached.remove(name, added);
                    added.close();
                });
        return added;
    }

    private RequestBody route(PeerExchange exchange) {
        String path = exchange.path();
        if (path.equals(LinkHandshake.PATH)) {
            return RequestBody.discardThen(() -> handshake.accept(exchange, links));
        }
        int end = path.indexOf('/', KeyspacesPeerEndpoint.PREFIX.length());
        AttachedReplica replica =
                end < 0
                        ? null
                        : attached.get(path.substring(KeyspacesPeerEndpoint.PREFIX.length(), end));
        if (replica == null) {
            return KeyspacesPeerEndpoint.notFound(exchange);
        }
        exchange.stripPathPrefix(end);
        return replica.begin(exchange);
    }

    /** Closes the links. Call this after the replicas have stopped. */
    @Override
    public void close() {
        peerEndpoint.setTarget(null);
        ticks.cancel(false);
        ignoringRejections(loop).execute(links::close);
        pools.close();
    }
}
