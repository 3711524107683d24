package dev.plinth.server.sim.keyspaces;

import dev.plinth.keyspaces.memory.KeyspaceEngines;
import dev.plinth.keyspaces.memory.OvercommitPool;
import dev.plinth.keyspaces.memory.ReplicaEngines;
import dev.plinth.mvcc.backend.BackendOptions;
import dev.plinth.server.boot.WholeMember;
import dev.plinth.server.boot.engine.MemberContext;
import dev.plinth.server.boot.engine.OpenedStorage;
import dev.plinth.server.lifecycle.RunningParts;
import dev.plinth.server.memory.StoreQuotas;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.server.state.storage.EngineOptions;
import dev.plinth.walio.WritePath;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.FileSystemStatus;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.util.List;
import java.util.Objects;

/** A server's engines for replicas, with sizes that a short run reaches. */
final class SmallEngines implements ReplicaEngines {

    static final long LOG_BYTES_MIN = 256 << 10;

    /** The size that a short disk seems to have. A tenth of it is the reserve. */
    static final long SHORT_DISK_BYTES = 1L << 30;

    private static final long QUIET_SEGMENT_BYTES = 16 << 10;
    private static final long MAP_BYTES = 256 << 10;

    private static final long GROWTH_BYTES = 32 << 10;
    private static final long MEMORY_BYTES = 64 << 20;

    private static final long SHARED_MEMORY_BYTES = 5 * MEMORY_BYTES;

    private final KeyspaceProcess process;
    private final KeyspaceEngines real;

    SmallEngines(KeyspaceProcess process, MemberContext main) {
        this.process = process;
        // The main store keeps its own memory, whose limits another check knows.
        StoreQuotas memory = new StoreQuotas();
        for (StoreQuotas.Kind kind : StoreQuotas.Kind.values()) {
            memory.of(kind)
                    .setTotalSource(() ->
                            kind == StoreQuotas.Kind.SHARED ? SHARED_MEMORY_BYTES : MEMORY_BYTES);
        }
        real =
                new KeyspaceEngines(
                        new MemberContext(
                                main.config(),
                                main.dir(),
                                sharedDisk(),
                                main.clock(),
                                main.metrics(),
                                main.log()),
                        List.of(WritePath.values())
                                .get(process.random.nextInt(WritePath.values().length)),
                        memory,
                        LOG_BYTES_MIN);
    }

    /** The disk with the files of other programs, which would take too much memory to simulate. */
    private Disk sharedDisk() {
        InvocationHandler calls =
                (_, method, arguments) -> {
                    Long free = process.world.freeBytes(process.machine);
                    if (free != null && method.getName().equals("fileSystem")) {
                        return new FileSystemStatus(0, 4096, SHORT_DISK_BYTES, free, free, false);
                    }
                    try {
                        return method.invoke(process.disk, arguments);
                    } catch (InvocationTargetException e) {
                        throw Objects.requireNonNull(e.getCause());
                    }
                };
        return (Disk)
                Proxy.newProxyInstance(
                        Disk.class.getClassLoader(), new Class<?>[] {Disk.class}, calls);
    }

    @Override
    public EngineOptions options() {
        EngineOptions usual = real.options();
        WholeMember.Limits limits = process.world.options.limits();
        return new EngineOptions(
                usual.wal()
                        .withQuietSegmentBytes(QUIET_SEGMENT_BYTES)
                        .withSegmentBytes(limits.segmentBytes())
                        .withBufferBytes(limits.logBufferBytes()),
                usual.database()
                        .withInitialMapBytes(MAP_BYTES)
                        .withAllocationStepBytes(GROWTH_BYTES),
                new BackendOptions(
                        usual.backend().flushIntervalNanos(),
                        limits.flushOperations(),
                        usual.backend().flushBytes(),
                        limits.checkpointNanos(),
                        limits.checkpointBytes()),
                () -> Long.MAX_VALUE,
                limits.exactSnapshotCountMax(),
                // With a single byte, each transaction with two changes spills.
                process.world.options.seed() % 3 == 1 ? 1 : usual.spillBytes(),
                usual.buildTurn(),
                usual.sortBytes());
    }

    @Override
    public long totalBytes(StoreQuotas.Kind kind) {
        return real.totalBytes(kind);
    }

    @Override
    public boolean mustStayStoppedForDiskSpace(long clusterId) {
        return real.mustStayStoppedForDiskSpace(clusterId);
    }

    @Override
    public OvercommitPool.Account addReplica(
            OpenedStorage engine, DataDir dir, RunningParts parts) {
        OvercommitPool.Account overcommit = real.addReplica(engine, dir, parts);
        process.world
                .tenant(engine.membership().clusterId())
                .slot(process.machine)
                .filesOpened(engine, parts);
        return overcommit;
    }
}
