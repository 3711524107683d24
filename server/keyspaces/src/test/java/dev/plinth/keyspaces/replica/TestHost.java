package dev.plinth.keyspaces.replica;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.memory.KeyspaceEngines;
import dev.plinth.keyspaces.threads.SharedThreads;
import dev.plinth.raft.Message;
import dev.plinth.raft.Snapshot;
import dev.plinth.server.boot.engine.MemberContext;
import dev.plinth.server.boot.engine.MemberCore;
import dev.plinth.server.boot.engine.OpenedStorage;
import dev.plinth.server.clients.fair.Fairness;
import dev.plinth.server.config.ConfigRules;
import dev.plinth.server.config.FlagParser;
import dev.plinth.server.config.FlagTable;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.diagnostics.InsightProvider;
import dev.plinth.server.lifecycle.RunningParts;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.memory.StoreQuotas;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.replication.consensus.PeerTransport;
import dev.plinth.server.replication.maintenance.InternalProposer;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.replication.peer.endpoints.PeerRoute;
import dev.plinth.server.replication.peer.endpoints.PeerRouter;
import dev.plinth.server.replication.peer.http.PeerDialer;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.snapshot.SnapshotSink;
import dev.plinth.server.state.snapshot.SnapshotSource;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.server.testing.CapturedLog;
import dev.plinth.walio.WritePath;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.SystemClock;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioSocketChannel;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.Semaphore;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** A member without sockets that has only replicas. Its peers are the others in the same map. */
final class TestHost implements ReplicaNetwork, AutoCloseable {
    private static final EventLoopGroup UNUSED_LOOPS =
            new MultiThreadIoEventLoopGroup(1, NioIoHandler.newFactory());

    final CapturedLog lines = new CapturedLog();
    final MemberReplicas replicas;
    final KeyspaceEngines engines;
    private final Map<List<Long>, MemberCore> network;
    private final ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();
    private volatile String version = "3.7.0";

    /**
     * @param network the replicas by cluster ID and replica ID
     */
    TestHost(Disk disk, Path folder, Map<List<Long>, MemberCore> network, String... flags)
            throws Exception {
        this(disk, new SystemClock(), folder, network, flags);
    }

    TestHost(
            Disk disk,
            Clock clock,
            Path folder,
            Map<List<Long>, MemberCore> network,
            String... flags)
            throws Exception {
        this.network = network;
        MemberContext usual = surroundings(disk, folder, lines.log(), flags);
        MemberContext main =
                new MemberContext(
                        usual.config(), usual.dir(), disk, clock, usual.metrics(), usual.log());
        SharedThreads threads = new SharedThreads(List.of(), 2, main.clock());
        engines = new KeyspaceEngines(main, WritePath.BUFFERED_DSYNC, mainMemory());
        replicas =
                new MemberReplicas(
                        new ReplicaContext(
                                main,
                                () -> new ClusterView(new TreeMap<>(), Set.of(), version, null),
                                this,
                                threads,
                                engines,
                                new SecureRandom(),
                                List.of(new InsightProvider()),
                                fairness(main)),
                        threads::close);
    }

    /** Calls are scheduled, as they are by default. */
    private Fairness fairness(MemberContext main) {
        ServerConfig config = main.config();
        Fairness.Settings settings =
                new Fairness.Settings(
                        config.clients().isFair(),
                        config.clients().limits(),
                        2,
                        config.raft().requestTimeoutNanos(),
                        () -> -1);
        return new Fairness(settings, timer, main.clock(), main.metrics());
    }

    private static StoreQuotas mainMemory() {
        StoreQuotas quotas = new StoreQuotas();
        for (StoreQuotas.Kind kind : StoreQuotas.Kind.values()) {
            long bytes =
                    switch (kind) {
                        case SETTINGS, TOKENS, CALLS -> 1 << 20;
                        case LEASES -> 4 << 20;
                        default -> 64 << 20;
                    };
            quotas.of(kind).setTotalSource(() -> bytes);
        }
        for (StoreQuotas.Kind kind : List.of(StoreQuotas.Kind.SHARED, StoreQuotas.Kind.REQUESTS)) {
            quotas.of(kind).setSharedTotalSource(() -> 61 << 20);
        }
        return quotas;
    }

    static MemberContext surroundings(Disk disk, Path folder, Log log, String... flags)
            throws Exception {
        List<String> all =
                new ArrayList<>(
                        List.of(
                                "--data-dir=" + folder,
                                "--heartbeat-interval=10",
                                "--election-timeout=100"));
        all.addAll(List.of(flags));
        ServerConfig config =
                ConfigRules.buildConfig(new FlagParser(FlagTable.standard()).parse(all).values());
        DataDir dir = new DataDir(disk, folder, config.identity().walDir(), log);
        dir.prepare();
        return new MemberContext(config, dir, disk, new SystemClock(), new Metrics(), log);
    }

    static Keyspace keyspace(String name, long clusterId, int port, long quotaBytes) {
        return new Keyspace(
                name,
                clusterId,
                Keyspace.State.ACTIVE,
                new Address(port, List.of(), List.of()),
                quotaBytes,
                1,
                Map.of(),
                0);
    }

    void setVersion(String newVersion) {
        version = newVersion;
        replicas.propagateMainVersion();
    }

    Watched open(Keyspace keyspace) throws StartException {
        Semaphore changes = new Semaphore(0);
        return new Watched(replicas.open(keyspace, changes::release), changes);
    }

    /** A replica, and a permit for each change that it has reported. */
    record Watched(Replica replica, Semaphore changes) {
        /** Looks again only after a report, so a change that is not reported fails the test. */
        Watched await(Predicate<Replica> condition) throws InterruptedException {
            while (!condition.test(replica)) {
                changes.acquire();
            }
            return this;
        }

        Watched announced() throws InterruptedException {
            return await(Replica::isAnnounced);
        }

        LocalMember member() {
            return replica.opened().consensus().member();
        }

        void put(String key, String value) {
            PutRequest put =
                    PutRequest.newBuilder()
                            .setKey(ByteString.copyFromUtf8(key))
                            .setValue(ByteString.copyFromUtf8(value))
                            .build();
            execute(InternalRaftRequest.PUT_FIELD_NUMBER, put);
        }

        void execute(int field, MessageLite request) {
            new InternalProposer(member())
                    .proposeAsync(field, request)
                    .toCompletableFuture()
                    .join();
        }

        long revision() {
            new InternalProposer(member()).readBarrier().toCompletableFuture().join();
            return replica.opened().store().currentRevision();
        }
    }

    @Override
    public Attachment attach(
            MemberContext around, OpenedStorage engine, MemberCore core, RunningParts parts) {
        long clusterId = engine.membership().clusterId();
        List<Long> self = List.of(clusterId, engine.membership().localId());
        ExecutorService sender = Executors.newSingleThreadExecutor();
        network.put(self, core);
        parts.onClose(
                "network",
                () -> {
                    network.remove(self);
                    sender.close();
                });
        PeerTransport transport =
                new PeerTransport() {
                    @Override
                    public void send(List<Message> messages) {
                        for (Message message : messages) {
                            sender.execute(() ->
                                    deliver(
                                            core,
                                            message,
                                            network.get(List.of(clusterId, message.to()))));
                        }
                    }

                    @Override
                    public void setMembers(ClusterView view) {}

                    @Override
                    public OptionalLong connectedSinceNanos(long memberId) {
                        return OptionalLong.of(around.clock().monotonicNanos());
                    }
                };
        return new Attachment() {
            @Override
            public PeerTransport transport() {
                return transport;
            }

            @Override
            public PeerDialer dialer() {
                return new PeerDialer(UNUSED_LOOPS, NioSocketChannel.class, 1, null);
            }

            @Override
            public void serve(PeerRoute route, PeerRouter.Endpoint endpoint) {}
        };
    }

    private static void deliver(MemberCore from, Message message, @Nullable MemberCore to) {
        if (message.snapshot() == null) {
            if (to != null) {
                var _ = to.consensus().receiver().receive(List.of(message), () -> {});
            }
            return;
        }
        if (to != null) {
            try (SnapshotSource.PinnedSnapshot pinned = from.snapshotSource().pin(message)) {
                ByteArrayOutputStream bytes = new ByteArrayOutputStream();
                pinned.writeTo(Channels.newChannel(bytes), 0);
                Snapshot snapshot = Objects.requireNonNull(pinned.message().snapshot());
                SnapshotSink.IncomingDatabase database =
                        to.receivedSnapshots().begin(snapshot.metadata());
                database.write(ByteBuffer.wrap(bytes.toByteArray()));
                var _ = database.persist(snapshot);
                var _ = to.consensus().receiver().receive(List.of(pinned.message()), () -> {});
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
        from.consensus().receiver().snapshotSent(message.to(), to != null);
    }

    @Override
    public void close() {
        replicas.close();
        timer.shutdownNow();
    }
}
