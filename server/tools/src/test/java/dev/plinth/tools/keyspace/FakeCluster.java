package dev.plinth.tools.keyspace;

import com.google.protobuf.StringValue;
import dev.plinth.keyspaces.admin.ClientListeners;
import dev.plinth.keyspaces.admin.KeyspaceAdmin;
import dev.plinth.keyspaces.admin.KeyspaceCalls;
import dev.plinth.keyspaces.admin.Transfer;
import dev.plinth.keyspaces.catalog.AccessPolicy;
import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.catalog.Keyspace.State;
import dev.plinth.keyspaces.local.KeyspaceControl;
import dev.plinth.keyspaces.local.LocalKeyspaces;
import dev.plinth.keyspaces.replica.Replica;
import dev.plinth.keyspaces.replica.Replicas;
import dev.plinth.keyspaces.routing.ClientInfo;
import dev.plinth.keyspaces.routing.RoutingDecision;
import dev.plinth.keyspaces.routing.RoutingRules;
import dev.plinth.server.boot.WholeMember;
import dev.plinth.server.clients.api.InsightCalls;
import dev.plinth.server.clients.api.TestStore;
import dev.plinth.server.clients.call.StreamSender;
import dev.plinth.server.clients.call.UnaryHandler;
import dev.plinth.server.clients.listener.ClientListener;
import dev.plinth.server.clients.listener.ListenerOptions;
import dev.plinth.server.clients.listener.SocketLoops;
import dev.plinth.server.diagnostics.MemberFindings;
import dev.plinth.server.state.auth.Caller;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.walio.io.LinuxDisk;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.reflect.Proxy;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/** Two members on loopback with the real service. They share one catalog, and have no raft. */
final class FakeCluster implements AutoCloseable {
    static final int MEMBER_PORT = 2380;

    final List<Member> members = new ArrayList<>();
    volatile Catalog catalog = Catalog.EMPTY;
    private final SocketLoops loops = SocketLoops.open(1);
    private long lastId = 0xa0;

    FakeCluster(Path folder, List<String> flags) throws IOException {
        for (long id = 1; id <= 2; id++) {
            members.add(new Member(id, Files.createDirectory(folder.resolve("m" + id)), flags));
        }
    }

    /** Ends a call with the status that a client gets when its connection breaks. */
    static void failAsLost() {
        throw Status.UNAVAILABLE.withDescription("io exception").asRuntimeException();
    }

    Keyspace named(String name) {
        return Objects.requireNonNull(catalog.byName(name));
    }

    private void put(Keyspace like, State state, Address address, long quota, long keepUntil) {
        List<Keyspace> all = new ArrayList<>(catalog.keyspaces());
        all.removeIf(each -> each.clusterId() == like.clusterId());
        all.add(
                new Keyspace(
                        like.name(),
                        like.clusterId(),
                        state,
                        address,
                        quota,
                        1,
                        Map.of(),
                        keepUntil));
        catalog = new Catalog(all, catalog.mainAddress(), Set.of()).with(catalog.policy());
    }

    private CompletionStage<Void> mark(long clusterId, State state, long keepUntil) {
        Keyspace old = Objects.requireNonNull(catalog.byClusterId(clusterId));
        put(old, state, old.address(), old.quotaBytes(), keepUntil);
        return CompletableFuture.completedStage(null);
    }

    @Override
    public void close() {
        members.forEach(Member::stop);
        loops.close();
    }

    /** The clock of deletions stands at 1970. */
    final class Member implements KeyspaceControl, LocalKeyspaces, ClientListeners {
        final long id;
        final Path folder;
        final TestStore main;
        final Map<Long, FakeReplica> running = new ConcurrentHashMap<>();
        final Map<Long, String> troubles = new ConcurrentHashMap<>();
        final Map<Integer, String> closedPorts = new ConcurrentHashMap<>();
        final List<ClientInfo> visitors = new CopyOnWriteArrayList<>();
        final List<ClientInfo> tenants = new CopyOnWriteArrayList<>();
        final List<Long> repaired = new CopyOnWriteArrayList<>();
        final Set<Long> stored = ConcurrentHashMap.newKeySet();
        volatile boolean hasTls = true;
        volatile boolean isLostInChange;
        volatile Runnable beforePiece = () -> {};
        volatile boolean streamsSnapshots = true;
        final KeyspaceAdmin admin;
        private ClientListener listener;
        private volatile String url;
        private boolean isStopped;

        Member(long id, Path folder, List<String> flags) throws IOException {
            this.id = id;
            this.folder = folder;
            this.main = new TestStore(folder);
            List<String> all = new ArrayList<>(flags);
            all.add("--data-dir=" + folder);
            admin =
                    new KeyspaceAdmin(
                            WholeMember.config(all),
                            new LinuxDisk(),
                            main.context(),
                            () ->
                                    new KeyspaceAdmin.Parts(
                                            this, this, this::files, this, _ -> null));
            Map<MethodDescriptor<StringValue, StringValue>, UnaryHandler.Method<StringValue>>
                    calls = new HashMap<>();
            admin.attach(calls::put);
            var transfer = Objects.requireNonNull(calls.get(KeyspaceCalls.TRANSFER));
            calls.put(
                    KeyspaceCalls.TRANSFER,
                    (request, call) -> {
                        Transfer step = InsightCalls.decode(request, Transfer.class);
                        if (step.action() == Transfer.Action.WRITE_PIECE) {
                            beforePiece.run();
                        }
                        transfer.start(request, call);
                    });
            calls.put(
                    InsightCalls.DOCTOR,
                    (_, call) ->
                            InsightCalls.respond(
                                    call, new MemberFindings("1", "test", List.of(), false, null)));
            listen(calls);
        }

        /** Moves to a port that has only etcd's calls. */
        void downgrade() throws IOException {
            listener.close();
            listen(Map.of());
        }

        private void listen(
                Map<MethodDescriptor<StringValue, StringValue>, UnaryHandler.Method<StringValue>>
                        calls)
                throws IOException {
            listener =
                    ClientListener.start(
                            new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), 0),
                            loops,
                            ListenerOptions.DEFAULT,
                            main.methods(
                                    calls,
                                    calls.isEmpty()
                                            ? Map.of()
                                            : Map.of(KeyspaceCalls.SNAPSHOT, this::sendSnapshot)),
                            null,
                            null);
            url = "http://127.0.0.1:" + listener.port();
        }

        private void sendSnapshot(StringValue request, Caller caller, StreamSender sender)
                throws RefusedException, InterruptedException {
            if (!streamsSnapshots) {
                throw Status.UNIMPLEMENTED.asRuntimeException();
            }
            admin.snapshotHandler().run(request, caller, sender);
        }

        String url() {
            return url;
        }

        FakeReplica replica(String name) {
            return Objects.requireNonNull(running.get(named(name).clusterId()));
        }

        private Replicas files() {
            return (Replicas)
                    Proxy.newProxyInstance(
                            getClass().getClassLoader(),
                            new Class<?>[] {Replicas.class},
                            (_, method, arguments) ->
                                    method.getName().equals("storedClusterIds")
                                            ? stored
                                            : directory((Keyspace) arguments[0]));
        }

        Path directory(Keyspace keyspace) {
            return folder.resolve("keyspaces")
                    .resolve(keyspace.name() + "." + Long.toHexString(keyspace.clusterId()));
        }

        private void open(Keyspace keyspace, @Nullable Path snapshot) {
            if (isLostInChange) {
                failAsLost();
            }
            try {
                Path directory = Files.createDirectories(directory(keyspace));
                if (snapshot != null) {
                    byte[] bytes = Files.readAllBytes(snapshot);
                    Files.write(directory.resolve("db"), Arrays.copyOf(bytes, bytes.length - 32));
                }
                running.put(
                        keyspace.clusterId(),
                        new FakeReplica(
                                keyspace.clusterId(),
                                id,
                                new TestStore(directory),
                                new ConcurrentHashMap<>()));
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }

        void stop() {
            if (!isStopped) {
                isStopped = true;
                listener.close();
                admin.close();
                running.values().forEach(FakeReplica::close);
                main.close();
            }
        }

        @Override
        public CompletionStage<Keyspace> create(
                String name, Address address, long quotaBytes, @Nullable Path snapshot) {
            Keyspace made =
                    new Keyspace(
                            name, ++lastId, State.ACTIVE, address, quotaBytes, id, Map.of(), 0);
            members.forEach(member -> member.open(made, snapshot));
            put(made, State.ACTIVE, address, quotaBytes, 0);
            return CompletableFuture.completedStage(made);
        }

        @Override
        public CompletionStage<Keyspace> restore(String name, Path snapshot, long keepMillis) {
            Keyspace old = named(name);
            return delete(old.clusterId(), keepMillis)
                    .thenCompose(_ -> create(name, old.address(), old.quotaBytes(), snapshot));
        }

        @Override
        public CompletionStage<Void> update(
                String name, Address before, Address after, long quotaBytes) {
            if (name.equals(Catalog.MAIN)) {
                catalog = catalog.withMainAddress(after);
            } else {
                put(named(name), State.ACTIVE, after, quotaBytes, 0);
            }
            return CompletableFuture.completedStage(null);
        }

        @Override
        public CompletionStage<Void> changeAccessPolicy(AccessPolicy.Decision decision) {
            catalog = catalog.with(catalog.policy().after(decision));
            return CompletableFuture.completedStage(null);
        }

        @Override
        public CompletionStage<Void> delete(long clusterId, long keepMillis) {
            return mark(clusterId, State.DELETED, keepMillis);
        }

        @Override
        public CompletionStage<Void> undelete(long clusterId) {
            return mark(clusterId, State.ACTIVE, 0);
        }

        @Override
        public CompletionStage<Void> repair(long clusterId) {
            repaired.add(clusterId);
            return CompletableFuture.completedStage(null);
        }

        @Override
        public Catalog catalog() {
            return catalog;
        }

        @Override
        public ClusterView members() {
            TreeMap<Long, ClusterMember> all = new TreeMap<>();
            for (Member each : members) {
                all.put(
                        each.id,
                        new ClusterMember(
                                each.id, "m" + each.id, List.of(), List.of(each.url), false));
            }
            return new ClusterView(all, Set.of(), null, null);
        }

        @Override
        public long memberId() {
            return id;
        }

        @Override
        public @Nullable Replica replica(long clusterId) {
            return troubles.containsKey(clusterId) ? null : running.get(clusterId);
        }

        @Override
        public Collection<Replica> replicas() {
            return List.copyOf(running.values());
        }

        @Override
        public @Nullable String whyNotServing(long clusterId) {
            return troubles.get(clusterId);
        }

        @Override
        public CompletionStage<Void> setLeaving(long memberId, boolean isLeaving) {
            throw new UnsupportedOperationException();
        }

        @Override
        public void onChange(Runnable listener) {}

        @Override
        public void onReplicaChange(LongConsumer listener) {}

        @Override
        public boolean hasTls() {
            return hasTls;
        }

        @Override
        public boolean verifiesCertificates() {
            return hasTls;
        }

        @Override
        public @Nullable String whyPortIsUnavailable(int port) {
            return port == MEMBER_PORT + id ? "it is in --listen-peer-urls" : null;
        }

        @Override
        public @Nullable String whyPortIsNotOpen(int port) {
            return closedPorts.get(port);
        }

        @Override
        public List<Names> clientsLockedOutBy(Catalog next) {
            RoutingRules rules = new RoutingRules(next, List.of(url));
            return visitors.stream()
                    .filter(clientInfo -> !rules.choose(clientInfo).equals(RoutingDecision.MAIN))
                    .map(clientInfo -> new Names(clientInfo.serverName(), clientInfo.clientName()))
                    .toList();
        }

        @Override
        public List<ClientInfo> tenantConnections() {
            return tenants;
        }

        @Override
        public CompletionStage<Void> whenMatchingCatalog() {
            return CompletableFuture.completedStage(null);
        }
    }
}
