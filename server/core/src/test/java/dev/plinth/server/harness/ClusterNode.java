package dev.plinth.server.harness;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.HashKVRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.StatusRequest;
import dev.plinth.api.etcdserverpb.StatusResponse;
import dev.plinth.server.error.EtcdError;
import io.grpc.Channel;
import io.grpc.ChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.NettyChannelBuilder;
import java.nio.channels.ClosedChannelException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** One member of a local cluster, either Plinth or the real etcd. Can be restarted. */
public final class ClusterNode implements AutoCloseable {
    private static final long CALL_SECONDS = 15;
    private static final int READS_MAX = 10;
    private static final int PUTS_MAX = 30;
    private static final String LOOPBACK = "127.0.0.1";

    /** Under the {@link KeyspaceSwitch}: the newest member in each folder. */
    private static final Map<Path, ClusterNode> NEWEST = new ConcurrentHashMap<>();

    private final String name;
    private boolean isEtcd;
    private final Path dataDir;
    private final String host;
    private final List<String> runner;
    private boolean isSecure;
    private final int clientPort;
    private final int peerPort = LoopbackPorts.free();
    private ManagedChannel channel;
    private @Nullable ServerProcess process;
    private String[] startedWith = {};

    private ClusterNode(String name, boolean isEtcd, Path root, String host, List<String> runner) {
        this(name, isEtcd, root, host, runner, LoopbackPorts.free());
    }

    private ClusterNode(
            String name,
            boolean isEtcd,
            Path root,
            String host,
            List<String> runner,
            int clientPort) {
        this.clientPort = clientPort;
        this.name = name;
        this.isEtcd = isEtcd;
        this.dataDir = root.resolve(name);
        this.host = host;
        this.runner = runner;
        this.channel = NettyChannelBuilder.forAddress(host, clientPort).usePlaintext().build();
    }

    public static ClusterNode etcd(String name, Path root) {
        return new ClusterNode(name, true, root, LOOPBACK, List.of());
    }

    public static ClusterNode plinth(String name, Path root) {
        if (KeyspaceSwitch.IS_ON) {
            return NEWEST.compute(
                    root,
                    (_, last) ->
                            last == null
                                    ? new ClusterNode(name, false, root, LOOPBACK, List.of())
                                    : last.neighbour(name, root));
        }
        return new ClusterNode(name, false, root, LOOPBACK, List.of());
    }

    /**
     * A Plinth member on the next loopback address, with the same client port. A keyspace has one
     * port for all members, so they cannot share an address.
     */
    public ClusterNode neighbour(String name, Path root) {
        int number = Integer.parseInt(host.substring(host.lastIndexOf('.') + 1));
        return new ClusterNode(name, false, root, "127.0.0." + (number + 1), runner, clientPort);
    }

    /**
     * A Plinth member that starts through a wrapper, which runs the command in its last arguments.
     */
    public static ClusterNode plinthBy(List<String> runner, String name, Path root) {
        return new ClusterNode(name, false, root, LOOPBACK, runner);
    }

    /** A Plinth member on its own host. */
    public static ClusterNode plinthOn(Namespaces network, int host, String name, Path root) {
        return new ClusterNode(name, false, root, network.address(host), network.runOn(host));
    }

    /** Uses https for the peer URLs. The caller must pass the TLS flags. */
    public ClusterNode withSecurePeers() {
        isSecure = true;
        return this;
    }

    /** Makes all later calls with TLS, at a port on which the caller lets the member listen. */
    public void callWithTls(int port, ChannelCredentials credentials) {
        channel.shutdownNow();
        channel = NettyChannelBuilder.forAddress(host, port, credentials).build();
    }

    /** The {@code --initial-cluster} value for these members. */
    public static String cluster(List<ClusterNode> nodes) {
        return String.join(
                ",", nodes.stream().map(node -> node.name + "=" + node.peerUrl()).toList());
    }

    /** Starts the process without waiting for it. */
    public ClusterNode start(String cluster, String state, List<String> flags) {
        String client = "http://" + endpoint();
        List<String> all =
                new ArrayList<>(
                        List.of(
                                "--name=" + name,
                                "--listen-client-urls=" + client,
                                "--advertise-client-urls=" + client,
                                "--listen-peer-urls=" + peerUrl(),
                                "--initial-advertise-peer-urls=" + peerUrl(),
                                "--initial-cluster=" + cluster,
                                "--initial-cluster-state=" + state));
        all.addAll(flags);
        startedWith = all.toArray(String[]::new);
        return startAgain();
    }

    /** Restarts the process with the same flags, without waiting for it. */
    public ClusterNode startAgain() {
        process =
                isEtcd
                        ? ServerProcess.etcdStarting(dataDir, flagsOfEtcd())
                        : ServerProcess.plinthStartingBy(runner, dataDir, startedWith);
        return this;
    }

    /**
     * Starts Plinth with {@code --take-over} and this member's flags, without waiting for it.
     *
     * @param javaOption may be empty
     * @param flags replace those of the same name
     */
    public ServerProcess startBeside(String javaOption, String... flags) {
        List<String> all = new ArrayList<>(List.of(startedWith));
        all.add("--take-over");
        all.addAll(List.of(flags));
        List<String> wrapper = new ArrayList<>(runner);
        if (!javaOption.isEmpty()) {
            wrapper.addAll(List.of("env", "PLINTH_SERVER_OPTS=" + javaOption));
        }
        return ServerProcess.plinthStartingBy(wrapper, dataDir, all.toArray(String[]::new));
    }

    /** Makes a process from {@link #startBeside} this member's, and returns it. */
    public ServerProcess follow(ServerProcess next) {
        isEtcd = false;
        process = next;
        return next;
    }

    /** Replaces the process with {@code --take-over}, and waits for the end of the old one. */
    public void takeOver(String... flags) {
        try (ServerProcess old = process()) {
            follow(startBeside("", flags)).awaitStartLine("take-over: complete");
            assertThat(old.awaitExit()).as("%s", old.log()).isZero();
        }
    }

    private String[] flagsOfEtcd() {
        return Arrays.stream(startedWith)
                .filter(flag -> !flag.startsWith("--compat-version="))
                .toArray(String[]::new);
    }

    /** Starts the real etcd on the files that Plinth wrote. */
    public ClusterNode startAgainAsEtcd() {
        isEtcd = true;
        return startAgain();
    }

    /** Starts Plinth on the files that the real etcd wrote. */
    public ClusterNode startAgainAsPlinth() {
        isEtcd = false;
        return startAgain();
    }

    public boolean isEtcd() {
        return isEtcd;
    }

    public ServerProcess process() {
        ServerProcess started = process;
        if (started == null) {
            throw new IllegalStateException(name + " was not started");
        }
        return started;
    }

    public String name() {
        return name;
    }

    public String host() {
        return host;
    }

    public String peerUrl() {
        return (isSecure ? "https://" : "http://") + host + ":" + peerPort;
    }

    public String endpoint() {
        return host + ":" + clientPort;
    }

    public Channel channel() {
        return channel;
    }

    /** A key-value stub whose calls have a deadline. */
    public KVGrpc.KVBlockingStub keys() {
        return KVGrpc.newBlockingStub(channel).withDeadlineAfter(CALL_SECONDS, TimeUnit.SECONDS);
    }

    /**
     * Puts a key and retries temporary failures. Members refuse requests until they know the
     * cluster's version, and a request that was sent to a stopped leader times out.
     */
    public void putPatiently(ByteString key, ByteString value) {
        PutRequest request = PutRequest.newBuilder().setKey(key).setValue(value).build();
        for (int attempt = 1; ; attempt++) {
            try {
                var _ = keys().withWaitForReady().put(request);
                return;
            } catch (StatusRuntimeException e) {
                if (attempt == PUTS_MAX) {
                    throw e;
                }
                if (EtcdError.of(e.getStatus().getDescription()) == EtcdError.NOT_CAPABLE) {
                    process().awaitLine("enabled capabilities for version");
                } else if (!isTemporary(e.getStatus())) {
                    throw e;
                }
            }
        }
    }

    /**
     * Whether a call may succeed if it is repeated. grpc-java reports {@code UNKNOWN} if it writes
     * a call to a connection that has just broken, for example because the member was killed.
     */
    public static boolean isTemporary(Status status) {
        return status.getCode() == Status.Code.UNAVAILABLE
                || (status.getCode() == Status.Code.UNKNOWN
                        && status.getCause() instanceof ClosedChannelException);
    }

    public StatusResponse status() {
        return MaintenanceGrpc.newBlockingStub(channel)
                .withWaitForReady()
                .withDeadlineAfter(CALL_SECONDS, TimeUnit.SECONDS)
                .status(StatusRequest.getDefaultInstance());
    }

    public long id() {
        return status().getHeader().getMemberId();
    }

    public boolean isLeader() {
        StatusResponse status = status();
        return status.getLeader() == status.getHeader().getMemberId();
    }

    /** Waits until one of these members leads. An election may be under way at any time. */
    public static ClusterNode awaitLeader(List<ClusterNode> nodes) {
        long end = System.nanoTime() + TimeUnit.MINUTES.toNanos(1);
        while (true) {
            nodes.forEach(ClusterNode::revision);
            for (ClusterNode node : nodes) {
                if (node.isLeader()) {
                    return node;
                }
            }
            assertThat(end - System.nanoTime()).as("none of %s leads", nodes).isPositive();
        }
    }

    /** The revision of a linearizable read through this member. Retries if there is an election. */
    public long revision() {
        RangeRequest anyKey =
                RangeRequest.newBuilder().setKey(ByteString.copyFromUtf8("?")).build();
        // After a long outage, gRPC would wait long before it connects again.
        channel.resetConnectBackoff();
        for (int attempt = 1; ; attempt++) {
            try {
                return keys().withWaitForReady().range(anyKey).getHeader().getRevision();
            } catch (StatusRuntimeException e) {
                if (attempt == READS_MAX || !isTemporary(e.getStatus())) {
                    throw e;
                }
            }
        }
    }

    /** The hash of the keys at a revision. The member must have reached it. */
    public int hash(long revision) {
        return MaintenanceGrpc.newBlockingStub(channel)
                .withDeadlineAfter(CALL_SECONDS, TimeUnit.SECONDS)
                .hashKV(HashKVRequest.newBuilder().setRevision(revision).build())
                .getHash();
    }

    /** Asserts that members at the same revision have the same keys. */
    public static void assertSameHash(List<ClusterNode> nodes) {
        long least = Long.MAX_VALUE;
        for (ClusterNode node : nodes) {
            least = Math.min(least, node.revision());
        }
        long revision = least;
        int expected = nodes.getFirst().hash(revision);
        assertThat(nodes)
                .allSatisfy(node ->
                        assertThat(node.hash(revision))
                                .as("hash of %s at %d", node, revision)
                                .isEqualTo(expected));
    }

    @Override
    public void close() {
        channel.shutdownNow();
        if (process != null) {
            process.close();
        }
    }

    @Override
    public String toString() {
        return name;
    }
}
