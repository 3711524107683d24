package dev.plinth.server.sim.keyspaces;

import dev.plinth.keyspaces.memory.KeyspaceEngines;
import dev.plinth.keyspaces.memory.ReplicaEngines;
import dev.plinth.mvcc.backend.BackendOptions;
import dev.plinth.server.boot.WholeMember;
import dev.plinth.server.boot.engine.Engine;
import dev.plinth.server.boot.engine.Surroundings;
import dev.plinth.server.shared.lifecycle.RunningParts;
import dev.plinth.server.shared.memory.MemoryShare;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.server.state.storage.EngineOptions;
import dev.plinth.walio.WritePath;
import java.util.List;

/** A server's engines for replicas, with sizes that a short run reaches. */
final class SmallEngines implements ReplicaEngines {
    private static final long QUIET_SEGMENT_BYTES = 16 << 10;
    private static final long MAP_BYTES = 256 << 10;
    private static final long GROWTH_BYTES = 32 << 10;
    private static final long MEMORY_BYTES = 64 << 20;

    private final KeyspaceProcess process;
    private final KeyspaceEngines real;

    SmallEngines(KeyspaceProcess process, Surroundings main) {
        this.process = process;
        // The main store keeps its own memory, whose limits another check knows.
        MemoryShare memory = new MemoryShare();
        for (MemoryShare.Kind kind : MemoryShare.Kind.values()) {
            memory.of(kind).outOf(() -> MEMORY_BYTES);
        }
        real =
                new KeyspaceEngines(
                        main,
                        List.of(WritePath.values())
                                .get(process.random.nextInt(WritePath.values().length)),
                        memory);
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
                usual.buildTurn());
    }

    @Override
    public long totalBytes(MemoryShare.Kind kind) {
        return real.totalBytes(kind);
    }

    @Override
    public boolean lacksRoom(long clusterId) {
        return real.lacksRoom(clusterId);
    }

    @Override
    public void join(Engine engine, DataDir dir, RunningParts parts) {
        real.join(engine, dir, parts);
        process.world
                .tenant(engine.membership().clusterId())
                .slot(process.machine)
                .filesOpened(engine, parts);
    }
}
