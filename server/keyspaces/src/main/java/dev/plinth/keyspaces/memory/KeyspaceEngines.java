package dev.plinth.keyspaces.memory;

import dev.plinth.server.boot.engine.Engine;
import dev.plinth.server.boot.engine.MemberCore;
import dev.plinth.server.boot.engine.Surroundings;
import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.shared.lifecycle.RunningParts;
import dev.plinth.server.shared.memory.MemoryPlan;
import dev.plinth.server.shared.memory.MemoryShare;
import dev.plinth.server.shared.memory.MemoryShare.Kind;
import dev.plinth.server.state.storage.BackendSlot;
import dev.plinth.server.state.storage.EngineOptions;
import dev.plinth.server.state.storage.WalEntryLog;
import dev.plinth.walio.WalOptions;
import dev.plinth.walio.WriteAheadLog;
import dev.plinth.walio.WritePath;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * What the engines of all replicas on a member have in common: settings that keep them small, and
 * the memory and the disk that they share with the main store. Any thread.
 */
public final class KeyspaceEngines implements ReplicaEngines {
    private static final long QUIET_SEGMENT_BYTES = 256 << 10;

    /** Most databases need one mapping, and a thousand of them fit any address space. */
    private static final long MAP_BYTES = 128 << 20;

    private static final long GROWTH_BYTES = 1 << 20;

    private final EngineOptions options;
    private final Map<Kind, MemoryDivision> divisions = new EnumMap<>(Kind.class);
    private final DiskReserve disk;
    private final MemoryShare mainMemory;

    /** Null without {@code --wal-dir}. */
    private final @Nullable DiskReserve logDisk;

    /**
     * @param memory the main store's; its services must exist
     */
    public KeyspaceEngines(OpenedMember main, MemoryShare memory) {
        this(main.around(), writePathOf(main), memory);
    }

    /**
     * @param writePath measuring it again for each replica would take too long
     */
    public KeyspaceEngines(Surroundings main, WritePath writePath, MemoryShare memory) {
        options =
                new EngineOptions(
                                WalOptions.defaults()
                                        .withQuietSegmentBytes(QUIET_SEGMENT_BYTES)
                                        .withWritePath(writePath),
                                EngineOptions.SERVER
                                        .database()
                                        .withInitialMapBytes(MAP_BYTES)
                                        .withAllocationStepBytes(GROWTH_BYTES)
                                        .withPopulate(false),
                                EngineOptions.SERVER.backend())
                        .forMemory(MemoryPlan.ofProcess(), MemberCore::memoryBytes);
        mainMemory = memory;
        for (Kind kind : Kind.values()) {
            divisions.put(kind, new MemoryDivision(memory.of(kind), totalBytes(kind)));
        }
        disk = new DiskReserve(main.disk(), main.dir().root(), main.clock(), main.log());
        logDisk =
                main.config().identity().walDir() == null
                        ? null
                        : new DiskReserve(main.disk(), main.dir().wal(), main.clock(), main.log());
    }

    private static WritePath writePathOf(OpenedMember main) {
        WriteAheadLog wal = main.wal();
        return wal == null ? WritePath.DIRECT_DSYNC : wal.writePath().path();
    }

    @Override
    public EngineOptions options() {
        return options;
    }

    /** The limits that only keyspaces have come out of the shared part of the heap. */
    @Override
    public long totalBytes(Kind kind) {
        long shared = mainMemory.of(Kind.SHARED).totalBytes();
        for (Kind own : List.of(Kind.SETTINGS, Kind.TOKENS, Kind.CALLS)) {
            shared -= mainMemory.of(own).totalBytes();
        }
        long most =
                switch (kind) {
                    case SHARED, REQUESTS -> shared;
                    case LEASES -> shared - MemoryPlan.REQUEST_BYTES_MIN;
                    default -> Long.MAX_VALUE;
                };
        return Math.min(mainMemory.of(kind).totalBytes(), Math.max(1, most));
    }

    @Override
    public void join(Engine engine, RunningParts parts) {
        MemoryShare share = engine.opener().share();
        BackendSlot backend = engine.backend();
        LongSupplier sizeBytes = () -> backend.get().sizeBytes();
        divisions.forEach((kind, division) -> division.add(share.of(kind)));
        disk.add(sizeBytes);
        BooleanSupplier logMayGrow = joinLogs(engine, parts);
        share.limitDisk(() -> disk.mayGrow(sizeBytes) && logMayGrow.getAsBoolean());
        parts.onClose(
                "share of the memory",
                () -> {
                    disk.remove(sizeBytes);
                    divisions.forEach((kind, division) -> division.remove(share.of(kind)));
                });
    }

    /** The size of a log follows that of its segments. */
    private BooleanSupplier joinLogs(Engine engine, RunningParts parts) {
        DiskReserve reserve = logDisk;
        if (reserve == null || !(engine.found().log() instanceof WalEntryLog log)) {
            return () -> true;
        }
        LongSupplier sizeBytes = log.wal()::segmentBytes;
        reserve.add(sizeBytes);
        parts.onClose("share of the log's disk", () -> reserve.remove(sizeBytes));
        return () -> reserve.mayGrow(sizeBytes);
    }
}
