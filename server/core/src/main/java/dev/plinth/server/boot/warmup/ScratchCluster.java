package dev.plinth.server.boot.warmup;

import dev.plinth.mvcc.backend.BackendOptions;
import dev.plinth.server.agent.DedicatedThreads;
import dev.plinth.server.boot.engine.MemberThreads;
import dev.plinth.server.clients.listener.SocketLoops;
import dev.plinth.server.config.ConfigException;
import dev.plinth.server.config.ConfigRules;
import dev.plinth.server.config.FlagException;
import dev.plinth.server.config.FlagParser;
import dev.plinth.server.config.FlagTable;
import dev.plinth.server.config.ListenUrl;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.lifecycle.RunningParts;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.LogLevel;
import dev.plinth.server.observability.LogSink;
import dev.plinth.server.outbound.Endpoint;
import dev.plinth.server.state.storage.EngineOptions;
import dev.plinth.server.threads.CallThreads;
import dev.plinth.server.threads.ThreadPools;
import dev.plinth.server.tls.ClientTls;
import dev.plinth.server.tls.TlsException;
import dev.plinth.walio.WalOptions;
import dev.plinth.walio.WritePath;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.MemoryDisk;
import dev.plinth.walio.io.OpenFlag;
import io.netty.channel.EventLoop;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.StringJoiner;
import org.jspecify.annotations.Nullable;

/**
 * The throwaway cluster to which the warm-up sends its calls: one or three members whose files are
 * in memory, and which only this process can reach. They share nothing with the real member but its
 * code. Not thread-safe.
 */
final class ScratchCluster implements AutoCloseable {
    /**
     * The properties of a cluster that decide which code its members run.
     *
     * @param certificate a certificate and its key as PEM text; null without TLS
     * @param flags further command-line flags that all members get
     */
    record Shape(
            int members,
            boolean hasClientTls,
            boolean hasPeerTls,
            @Nullable String certificate,
            List<String> flags) {
        /** One member without TLS, which costs the least. */
        static final Shape PLAIN =
                new Shape(
                        /* members= */ 1,
                        /* hasClientTls= */ false,
                        /* hasPeerTls= */ false,
                        /* certificate= */ null,
                        /* flags= */ List.of());

        /** Returns the shape that runs the same code as the real member. */
        static Shape of(ServerConfig real, boolean isAlone) throws GeneralSecurityException {
            boolean hasClientTls = real.listeners().client().stream().anyMatch(ListenUrl::isSecure);
            boolean hasPeerTls =
                    !isAlone && real.listeners().peer().stream().anyMatch(ListenUrl::isSecure);
            return new Shape(
                    isAlone ? 1 : 3,
                    hasClientTls,
                    hasPeerTls,
                    hasClientTls || hasPeerTls ? ScratchCertificate.make() : null,
                    List.of(
                            "--client-cert-auth="
                                    + (hasClientTls && real.clients().hasClientCertAuth()),
                            "--fairness=" + real.clients().isFair(),
                            "--metrics="
                                    + (real.clients().hasExtensiveMetrics()
                                            ? "extensive"
                                            : "basic")));
        }
    }

    /**
     * How much the clients may write. The log must stay in its first segment, because starting
     * another segment would write a line to the real process's log output.
     */
    static final int WRITTEN_BYTES_MAX = 3 << 20;

    private static final int SEGMENT_BYTES = 4 << 20;
    private static final int BUFFER_BYTES = 256 << 10;
    private static final int DATABASE_BYTES = 1 << 20;

    /** The prefix of the threads' names. */
    private static final String THREAD_PREFIX = "warm-up-";

    private static final int START_POLLS_MAX = 10_000;
    private static final Duration START_POLL = Duration.ofMillis(5);

    /**
     * Small files and buffers. Writes are buffered, because not all kernels allow direct I/O on
     * files in memory.
     */
    private static final EngineOptions OPTIONS =
            new EngineOptions(
                    WalOptions.defaults()
                            .withSegmentBytes(SEGMENT_BYTES)
                            .withBufferBytes(BUFFER_BYTES)
                            .withWritePath(WritePath.BUFFERED_DSYNC)
                            .withZeroAhead(false)
                            .withBackgroundFiller(false),
                    EngineOptions.SERVER.database().withInitialMapBytes(DATABASE_BYTES),
                    new BackendOptions(
                            BackendOptions.DEFAULT.flushIntervalNanos(),
                            BackendOptions.DEFAULT.flushOperations(),
                            /* flushBytes= */ BUFFER_BYTES,
                            BackendOptions.DEFAULT.checkpointIntervalNanos(),
                            /* checkpointBytes= */ BUFFER_BYTES));

    private static final List<String> FLAGS =
            List.of(
                    // A member that waits for a core must not lose its leader.
                    "--election-timeout=10000",
                    "--snapshot-count=500",
                    "--snapshot-catchup-bytes=" + BUFFER_BYTES,
                    "--backend-batch-interval=20ms",
                    // The first calls are slow, and logging them would only delay the next ones.
                    "--warning-apply-duration=1h",
                    "--warning-unary-request-duration=1h");

    private final Shape shape;
    private final Clock clock;

    /** Discards all lines. */
    private final Log log =
            new Log(
                    new LogSink(
                            InstantSource.system(),
                            ZoneOffset.UTC,
                            new LogSink.Settings(LogLevel.FATAL, LogSink.Format.JSON, List.of())),
                    /* name= */ "");

    private final RunningParts parts = new RunningParts(log);

    ScratchCluster(Shape shape, Clock clock) {
        this.shape = shape;
        this.clock = clock;
    }

    /**
     * Starts the members, and connects the clients, spread evenly over the members. Each step first
     * waits for spare CPU time.
     */
    List<ScratchClient> start(ScratchHost.Starter starter, int clientCount, WarmUpPacer pacer)
            throws StartException, IOException, InterruptedException {
        MemoryDisk disk = new MemoryDisk();
        parts.onClose("files", disk);
        Path pem = shape.certificate() == null ? null : writePem(disk, shape.certificate());
        ScratchHost host = startHost(disk);
        List<ServerConfig> configs = new ArrayList<>();
        List<ScratchHost.StartedMember> members = new ArrayList<>();
        for (int member = 0; member < shape.members(); member++) {
            pacer.awaitSpareCpu();
            configs.add(config(member, pem));
            members.add(starter.start(configs.getLast(), host));
        }
        awaitServing(members, pacer);
        ClientTls tls = shape.hasClientTls() ? clientTls(configs.getFirst()) : null;
        EventLoop loop = host.sockets().peerLoop();
        List<ScratchClient> connected = new ArrayList<>();
        for (int client = 0; client < clientCount; client++) {
            pacer.awaitSpareCpu();
            Endpoint member = Endpoint.of(clientUrl(client % shape.members()));
            connected.add(ScratchClient.connect(host.network(), member, loop, tls, clock));
            parts.onClose("client", connected.getLast());
        }
        return connected;
    }

    /**
     * Writes the text to a file on the disk in memory. Returns a path under which the code for TLS
     * can read it, until the disk is closed.
     */
    private static Path writePem(MemoryDisk disk, String text) throws IOException {
        Path path = Path.of("/certificate.pem");
        try (DiskFile file = disk.open(path, Disk.OWNER_FILE, OpenFlag.WRITE, OpenFlag.CREATE);
                Arena arena = Arena.ofConfined()) {
            MemorySegment bytes = arena.allocateFrom(text);
            file.pwrite(bytes.asSlice(0, text.length()), 0);
        }
        return disk.systemPath(path);
    }

    private ScratchHost startHost(Disk disk) {
        // With more than one loop, calls change threads as in a real member.
        SocketLoops sockets =
                SocketLoops.open(
                        /* loops= */ 2, /* sharesPorts= */ false, ScratchCluster::withThreadName);
        parts.onClose("sockets", sockets);
        ThreadPools pools = new ThreadPools(parts, /* cores= */ 1, THREAD_PREFIX);
        CallThreads calls = pools.newCallThreads();
        // If a loop fails, calls get no response, which ends the warm-up.
        DedicatedThreads agents =
                new DedicatedThreads(
                        /* onFailure= */ (_, _) -> {},
                        Runtime.getRuntime().availableProcessors(),
                        THREAD_PREFIX);
        MemberThreads threads =
                new MemberThreads(
                        pools.newPasswordPool(),
                        pools.newTransferPool(),
                        () -> calls,
                        agents,
                        sockets.group());
        return new ScratchHost(
                disk, OPTIONS, sockets, new PrivateNetwork(sockets), threads, clock, log, parts);
    }

    private static Runnable withThreadName(Runnable loop) {
        return () -> {
            Thread.currentThread().setName(THREAD_PREFIX + "socket");
            loop.run();
        };
    }

    private ServerConfig config(int member, @Nullable Path pem) {
        StringJoiner cluster = new StringJoiner(",", "--initial-cluster=", "");
        for (int each = 0; each < shape.members(); each++) {
            cluster.add("scratch" + each + "=" + peerUrl(each));
        }
        List<String> flags = new ArrayList<>(FLAGS);
        flags.addAll(shape.flags());
        flags.addAll(
                List.of(
                        "--name=scratch" + member,
                        "--data-dir=/scratch" + member,
                        "--listen-client-urls=" + clientUrl(member),
                        "--advertise-client-urls=" + clientUrl(member),
                        "--listen-peer-urls=" + peerUrl(member),
                        "--initial-advertise-peer-urls=" + peerUrl(member),
                        cluster.toString()));
        for (String file : List.of("cert-file=", "key-file=", "trusted-ca-file=")) {
            if (shape.hasClientTls()) {
                flags.add("--" + file + pem);
            }
            if (shape.hasPeerTls()) {
                flags.add("--peer-" + file + pem);
            }
        }
        try {
            return ConfigRules.buildConfig(
                    new FlagParser(FlagTable.standard()).parse(flags).values());
        } catch (FlagException | ConfigException e) {
            throw new IllegalStateException("the scratch member's flags are not valid", e);
        }
    }

    /**
     * The port in this URL, as in the peer URL, only names a listener of the {@link
     * PrivateNetwork}. It is never bound.
     */
    private String clientUrl(int member) {
        return url(shape.hasClientTls(), 1 + 2 * member);
    }

    private String peerUrl(int member) {
        return url(shape.hasPeerTls(), 2 + 2 * member);
    }

    private static String url(boolean isSecure, int port) {
        return (isSecure ? "https://127.0.0.1:" : "http://127.0.0.1:") + port;
    }

    private ClientTls clientTls(ServerConfig member) throws StartException {
        try {
            return ClientTls.open(member.clients().tls(), InstantSource.system(), log);
        } catch (TlsException e) {
            throw new StartException(String.valueOf(e.getMessage()), e);
        }
    }

    private void awaitServing(List<ScratchHost.StartedMember> members, WarmUpPacer pacer)
            throws StartException, IOException, InterruptedException {
        int polls = 0;
        for (ScratchHost.StartedMember member : members) {
            while (!member.servesClients().getAsBoolean()) {
                if (++polls > START_POLLS_MAX) {
                    throw new StartException("a scratch member does not serve");
                }
                pacer.awaitSpareCpu();
                // Elect the first member now, without waiting for the long election timeout.
                members.getFirst().campaign().run();
                Thread.sleep(START_POLL);
            }
        }
    }

    @Override
    public void close() {
        parts.close();
    }
}
