package dev.plinth.server.boot.warmup;

import dev.plinth.server.boot.engine.Engine;
import dev.plinth.server.boot.engine.EngineOpener;
import dev.plinth.server.boot.engine.Loops;
import dev.plinth.server.boot.engine.MemberCore;
import dev.plinth.server.boot.engine.PromotionMetrics;
import dev.plinth.server.boot.engine.Surroundings;
import dev.plinth.server.boot.formation.NewCluster;
import dev.plinth.server.clients.api.OwnLeases;
import dev.plinth.server.clients.context.ClusterActions;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.replication.consensus.ConsensusMember;
import dev.plinth.server.replication.consensus.PeerTransport;
import dev.plinth.server.replication.reconfiguration.ClusterOperations;
import dev.plinth.server.replication.versions.Downgrades;
import dev.plinth.server.replication.versions.Upgrades;
import dev.plinth.server.shared.agent.OwnThreads;
import dev.plinth.server.shared.config.ConfigException;
import dev.plinth.server.shared.config.ConfigRules;
import dev.plinth.server.shared.config.FlagException;
import dev.plinth.server.shared.config.FlagParser;
import dev.plinth.server.shared.config.FlagTable;
import dev.plinth.server.shared.config.ServerConfig;
import dev.plinth.server.shared.lifecycle.RunningParts;
import dev.plinth.server.shared.lifecycle.StartException;
import dev.plinth.server.shared.observe.Log;
import dev.plinth.server.shared.observe.LogLevel;
import dev.plinth.server.shared.observe.LogMetrics;
import dev.plinth.server.shared.observe.LogSink;
import dev.plinth.server.shared.observe.Metrics;
import dev.plinth.server.shared.threads.CallThreads;
import dev.plinth.server.shared.threads.ThreadPools;
import dev.plinth.server.state.auth.Passwords;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.server.state.storage.EngineOptions;
import dev.plinth.walio.WalOptions;
import dev.plinth.walio.WritePath;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.MemoryDisk;
import java.security.SecureRandom;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * A cluster of one member whose files are in memory, and which has no sockets. A new process sends
 * it calls, so that the code of the real member is compiled before the first client comes. It
 * shares nothing with the real member, and logs nothing.
 */
final class ScratchMember implements AutoCloseable {
    /** Room for all calls of a warm-up. */
    private static final int FILE_BYTES = 512 << 10;

    private static final int BUFFER_BYTES = 64 << 10;

    private static final EngineOptions OPTIONS =
            new EngineOptions(
                    WalOptions.defaults()
                            .withSegmentBytes(FILE_BYTES)
                            .withBufferBytes(BUFFER_BYTES)
                            .withWritePath(WritePath.BUFFERED_DSYNC)
                            .withZeroAhead(false)
                            .withBackgroundFiller(false),
                    EngineOptions.SERVER
                            .database()
                            .withInitialMapBytes(FILE_BYTES)
                            .withPopulate(false),
                    EngineOptions.SERVER.backend());

    private final Clock clock;
    private final Log log =
            new Log(
                    new LogSink(
                            InstantSource.system(),
                            ZoneOffset.UTC,
                            new LogSink.Settings(LogLevel.FATAL, LogSink.Format.JSON, List.of())),
                    "");
    private final Metrics metrics = new Metrics();
    private final RunningParts parts = new RunningParts(log);

    ScratchMember(Clock clock) {
        this.clock = clock;
    }

    /**
     * Starts the member. Calls that it gets before it has elected itself wait for that.
     *
     * @throws StartException also if the system has no files in memory
     */
    ServiceContext start() throws StartException {
        ServerConfig config = config();
        MemoryDisk disk = new MemoryDisk();
        parts.onClose("files", disk);
        DataDir dir = new DataDir(disk, config.identity().dataDir(), null, log);
        dir.prepare();
        Engine engine =
                new EngineOpener(config, OPTIONS, disk, clock, new LogMetrics(metrics), log)
                        .open(dir, new NewCluster(config).founded(), parts);
        // Calls are refused until the cluster has a version, and there is nobody to agree with.
        engine.membership().setClusterVersion(config.compat().minor().concat(".0"), false);
        Surroundings around = new Surroundings(config, dir, disk, clock, metrics, log);
        ThreadPools pools = new ThreadPools(parts, 1);
        SecureRandom random = new SecureRandom();
        Passwords passwords = new Passwords(config.auth().bcryptCost(), random, pools.passwords());
        MemberCore core =
                MemberCore.wire(
                        around,
                        engine,
                        Runtime.getRuntime().maxMemory(),
                        random,
                        passwords,
                        pools.transfers(),
                        () -> {});
        CallThreads threads = pools.calls();
        // If a loop fails, calls get no response, and the warm-up ends at its time limit.
        new Loops(clock, metrics, new OwnThreads((_, _) -> {}, 1), parts)
                .start(engine, core.consensus(), PeerTransport.NONE, List.of());
        parts.onClose("proposals", core.consensus());
        core.consensus().begin();
        return core.services(
                around, engine, actions(engine, core, config, threads), threads, passwords, random);
    }

    private static ServerConfig config() {
        try {
            // The first calls are slow, and describing them would only delay the next ones.
            List<String> flags = List.of("--data-dir=/scratch", "--warning-apply-duration=1h");
            return ConfigRules.conclude(new FlagParser(FlagTable.standard()).parse(flags).values());
        } catch (FlagException | ConfigException e) {
            throw new IllegalStateException("the default settings are not valid", e);
        }
    }

    /** The member is its own leader, so it has nobody to forward to. */
    private ClusterActions actions(
            Engine engine, MemberCore core, ServerConfig config, CallThreads threads) {
        ConsensusMember local = core.consensus().member();
        return new ClusterActions(
                new ClusterOperations(
                        local,
                        engine.membership()::view,
                        PeerTransport.NONE,
                        (_, _) ->
                                CompletableFuture.failedStage(
                                        RefusedException.of(EtcdError.NOT_LEADER)),
                        new PromotionMetrics(metrics),
                        new ClusterOperations.Settings(true, clock)),
                new OwnLeases(
                        local,
                        engine.lessor(),
                        (int) config.requests().requestBytesMax(),
                        threads.background(),
                        clock),
                new Downgrades(local, log),
                new Upgrades(local, _ -> null, threads.background(), log));
    }

    @Override
    public void close() {
        parts.close();
    }
}
