package dev.plinth.server.boot;

import dev.plinth.server.boot.process.Lifecycle;
import dev.plinth.server.boot.takeover.InheritedState;
import dev.plinth.server.boot.takeover.SocketTable;
import dev.plinth.server.config.ConfigException;
import dev.plinth.server.config.ConfigRules;
import dev.plinth.server.config.FlagException;
import dev.plinth.server.config.FlagParser;
import dev.plinth.server.config.FlagTable;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.lifecycle.RunningParts;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.state.storage.EngineOptions;
import dev.plinth.walio.WalOptions;
import dev.plinth.walio.WriteAheadLog;
import dev.plinth.walio.WriteAheadLog.ClosedLog;
import dev.plinth.walio.WritePath;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.MemoryDisk;
import java.io.IOException;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * Starts and restarts a whole member that has no ports, and whose files are in memory. A new
 * process does this before it takes over from an old one. The first start in a process spends most
 * of its time on loading classes, and clients would otherwise wait for that during the take-over.
 */
final class DryRunStart {
    private static final int STARTS = 2;
    private static final int FILE_BYTES = 512 << 10;
    private static final long START_TIMEOUT_SECONDS = 30;

    private static final EngineOptions OPTIONS =
            new EngineOptions(
                    WalOptions.defaults().withSegmentBytes(FILE_BYTES),
                    EngineOptions.SERVER.database().withInitialMapBytes(FILE_BYTES),
                    EngineOptions.SERVER.backend());

    private DryRunStart() {}

    /** Runs both starts. A failure is only logged, because it merely makes the take-over slower. */
    static void run(Clock clock, Log log) {
        try (MemoryDisk disk = new MemoryDisk()) {
            List<String> flags = List.of("--data-dir=/rehearsal");
            ServerConfig config =
                    ConfigRules.buildConfig(
                                    new FlagParser(FlagTable.standard()).parse(flags).values())
                            .withoutListeners();
            ClosedLog closed = null;
            for (int i = 0; i < STARTS; i++) {
                closed = startAndStop(config, disk, closed, clock);
            }
        } catch (FlagException
                | ConfigException
                | StartException
                | IOException
                | ExecutionException
                | TimeoutException
                | RuntimeException e) {
            log.warn("take-over: cannot rehearse the start", "error", e.toString());
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }

    /**
     * Starts the member as in a take-over, waits until it is ready, and stops it. Returns the
     * description of its closed log for the next start, if there is one.
     *
     * @param closed the result of the previous call; null for the first start
     */
    private static @Nullable ClosedLog startAndStop(
            ServerConfig config, Disk disk, @Nullable ClosedLog closed, Clock clock)
            throws ConfigException,
                    StartException,
                    ExecutionException,
                    TimeoutException,
                    InterruptedException {
        Log silent = Log.silent();
        InheritedState inherited =
                new InheritedState(
                        new SocketTable(silent),
                        () -> new InheritedState.ClosedFiles(WritePath.BUFFERED_DSYNC, closed));
        AtomicReference<@Nullable WriteAheadLog> wal = new AtomicReference<>();
        StartContext context =
                new StartContext(
                        disk,
                        OPTIONS,
                        inherited,
                        /* isProvisional= */ () -> false,
                        (member, _) -> wal.set(member.wal()),
                        /* onFilesClosed= */ () -> {});
        Lifecycle lifecycle =
                new Lifecycle(silent, /* haltEmbedded= */ () -> {}, /* onServing= */ _ -> {});
        Extensions extensions = Extensions.load(config, /* environment= */ null, clock, silent);
        try (CheckedStart checked = CheckedStart.of(config, extensions, disk, clock, silent);
                RunningParts _ =
                        new Bootstrap(checked, clock, silent, lifecycle, context).start()) {
            lifecycle.serving().get(START_TIMEOUT_SECONDS, TimeUnit.SECONDS);
        }
        return Objects.requireNonNull(wal.get()).closedLog().orElse(null);
    }
}
