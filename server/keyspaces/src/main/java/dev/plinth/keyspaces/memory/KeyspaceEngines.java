package dev.plinth.keyspaces.memory;

import dev.plinth.keyspaces.memory.QuotaAllocator.Reclaimable;
import dev.plinth.mvcc.backend.BackendOptions;
import dev.plinth.mvcc.watch.BuildTurn;
import dev.plinth.server.boot.engine.MemberContext;
import dev.plinth.server.boot.engine.MemberCore;
import dev.plinth.server.boot.engine.OpenedStorage;
import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.lifecycle.RunningParts;
import dev.plinth.server.memory.MemoryPlan;
import dev.plinth.server.memory.StoreQuotas;
import dev.plinth.server.memory.StoreQuotas.Kind;
import dev.plinth.server.state.storage.BackendSlot;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.server.state.storage.EngineOptions;
import dev.plinth.walio.WalOptions;
import dev.plinth.walio.WriteAheadLog;
import dev.plinth.walio.WritePath;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Semaphore;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Holds what the storage engines (log and database) of all replicas on a member have in common:
 * settings that keep them small, and the memory and the disk that they share with the main store.
 * Any thread may use it.
 */
public final class KeyspaceEngines implements ReplicaEngines {
    /** The size of the log segments of a keyspace that writes little. */
    private static final long QUIET_SEGMENT_BYTES = 256 << 10;

    /**
     * The buffer of a replica's log. It is half as large as the main store's, because many logs may
     * have a large batch at the same time.
     */
    private static final int LOG_BUFFER_BYTES = 1 << 20;

    /**
     * How much of a database is mapped at first. That is enough for most databases, and a thousand
     * such mappings fit any address space.
     */
    private static final long INITIAL_MAP_BYTES = 128 << 20;

    private static final long FILE_GROWTH_STEP_BYTES = 1 << 20;

    /**
     * The write buffer is flushed at this size, and holds up to 32 times as much. A larger buffer
     * would overflow the collector's survivor space, and the long pauses that follow stop all
     * keyspaces.
     */
    private static final long FLUSH_BYTES = 128 << 10;

    /**
     * The changes of one entry go to a scratch file beyond this size. It is more than the usual
     * largest request, so that only an entry that writes more than its own size needs such a file.
     */
    private static final int SPILL_BYTES = 2 << 20;

    /**
     * Each keyspace is guaranteed some memory of each kind. These are the smallest guarantees that
     * make it usable: enough for two calls at once, and about 2,000 keys.
     */
    private static final Map<Kind, Long> GUARANTEE_BYTES_MIN =
            Map.of(Kind.CALLS, 14L << 10, Kind.INDEX, 128L << 10);

    /** Takes memory from a keyspace that holds more than its share, while another one lacks it. */
    public interface Reclaimer {
        /** Runs a short task after one second. */
        void runAfterOneSecond(Runnable task);

        /**
         * Closes a keyspace's client connections at this member, which ends their calls and
         * watchers. {@code lacking} is the kind of memory that is short.
         */
        void disconnect(long clusterId, Kind lacking);

        /** Invalidates a keyspace's auth tokens at this member. */
        void forgetTokens(long clusterId);
    }

    private final EngineOptions options;
    private final Map<Kind, QuotaAllocator> allocators = new EnumMap<>(Kind.class);
    private final OvercommitPool overcommit;
    private final SharedDisk disk;
    private final StoreQuotas mainMemory;

    private volatile @Nullable Reclaimer reclaimer;

    /**
     * @param memory the main store's quotas. The main store's services must have been created
     *     already
     */
    public KeyspaceEngines(OpenedMember main, StoreQuotas memory) {
        this(main.context(), writePathOf(main), memory);
    }

    /**
     * @param writePath how the main store writes its log. Measuring that again for each replica
     *     would take too long
     */
    public KeyspaceEngines(MemberContext main, WritePath writePath, StoreQuotas memory) {
        this(main, writePath, memory, SharedDisk.LOG_BYTES_MIN);
    }

    /**
     * @param logBytesMin the size that each log may reach in any case. A simulation passes less,
     *     because its logs would never reach a server's value
     */
    public KeyspaceEngines(
            MemberContext main, WritePath writePath, StoreQuotas memory, long logBytesMin) {
        options =
                new EngineOptions(
                                WalOptions.defaults()
                                        .withQuietSegmentBytes(QUIET_SEGMENT_BYTES)
                                        .withBufferBytes(LOG_BUFFER_BYTES)
                                        .withWritePath(writePath),
                                EngineOptions.SERVER
                                        .database()
                                        .withInitialMapBytes(INITIAL_MAP_BYTES)
                                        .withAllocationStepBytes(FILE_GROWTH_STEP_BYTES)
                                        .withPopulate(false),
                                withSmallBuffer(EngineOptions.SERVER.backend()))
                        .forSharedHeap(
                                SPILL_BYTES,
                                historyReadLimit(),
                                new Semaphore(MemoryPlan.ofProcess().indexRebuildBytes()))
                        .forMemory(MemoryPlan.ofProcess(), MemberCore::systemMemoryBytes);
        mainMemory = memory;
        for (Kind kind : Kind.values()) {
            allocators.put(
                    kind,
                    new QuotaAllocator(
                            memory.of(kind),
                            totalBytes(kind),
                            task -> withReclaimer(it -> it.runAfterOneSecond(task))));
        }
        overcommit =
                new OvercommitPool(
                        MemoryPlan.tenantOvercommitBytes(totalBytes(Kind.REQUESTS)),
                        task -> withReclaimer(it -> it.runAfterOneSecond(task)));
        disk =
                new SharedDisk(
                        main.disk(),
                        main.dir().root(),
                        main.config().identity().walDir() == null ? null : main.dir().wal(),
                        logBytesMin,
                        main.clock(),
                        main.log());
    }

    private static BackendOptions withSmallBuffer(BackendOptions usual) {
        return new BackendOptions(
                usual.flushIntervalNanos(),
                usual.flushOperations(),
                FLUSH_BYTES,
                usual.checkpointIntervalNanos(),
                usual.checkpointBytes());
    }

    private static WritePath writePathOf(OpenedMember main) {
        WriteAheadLog wal = main.wal();
        return wal == null ? WritePath.DIRECT_DSYNC : wal.writePath().path();
    }

    private static BuildTurn historyReadLimit() {
        return new BuildTurn(new Semaphore(MemoryPlan.ofProcess().historyReadsMax(), true));
    }

    @Override
    public EngineOptions options() {
        return options;
    }

    @Override
    public long totalBytes(Kind kind) {
        return mainMemory.of(kind).sharedTotalBytes();
    }

    @Override
    public OvercommitPool.Account addReplica(
            OpenedStorage engine, DataDir dir, RunningParts parts) {
        StoreQuotas quotas = engine.backendOpener().quotas();
        BackendSlot backend = engine.backend();
        long clusterId = engine.membership().clusterId();
        allocators.forEach((kind, allocator) ->
                allocator.add(quotas.of(kind), reclaimable(kind, quotas, clusterId)));
        OvercommitPool.Account account =
                overcommit.open(() -> withReclaimer(it -> it.disconnect(clusterId, Kind.SHARED)));
        SharedDisk.Quota diskQuota =
                disk.addReplica(clusterId, dir, () -> backend.get().sizeBytes());
        quotas.limitDisk(diskQuota);
        parts.onClose(
                "share of the memory",
                () -> {
                    account.close();
                    diskQuota.close();
                    allocators.forEach((kind, allocator) -> allocator.remove(quotas.of(kind)));
                });
        return account;
    }

    @Override
    public boolean mustStayStoppedForDiskSpace(long clusterId) {
        return disk.mustStayStopped(clusterId);
    }

    /**
     * Sets how memory is taken back from a keyspace. Call this before the first replica joins.
     * Without it, nothing is taken back.
     */
    public void reclaimWith(Reclaimer newReclaimer) {
        reclaimer = newReclaimer;
    }

    private void withReclaimer(Consumer<Reclaimer> step) {
        Reclaimer present = reclaimer;
        if (present != null) {
            step.accept(present);
        }
    }

    private Reclaimable reclaimable(Kind kind, StoreQuotas quotas, long clusterId) {
        LongSupplier used = quotas.of(kind)::usedBytes;
        Runnable disconnect = () -> withReclaimer(it -> it.disconnect(clusterId, kind));
        return switch (kind) {
            case CALLS, REQUESTS, UNRESERVED -> new Reclaimable(used, disconnect);
            case SHARED ->
                    new Reclaimable(
                            () -> used.getAsLong() - quotas.of(Kind.LEASES).usedBytes(),
                            disconnect);
            case TOKENS ->
                    new Reclaimable(used, () -> withReclaimer(it -> it.forgetTokens(clusterId)));
            case LOG, FORWARDED, WRITE_BUFFER, LEASES, INDEX, SETTINGS -> Reclaimable.NONE;
        };
    }

    /** Why this member cannot give each of so many keyspaces a usable guarantee; null if it can. */
    public @Nullable String whyTooLittleMemoryFor(int keyspaceCount) {
        long keyspacesMax =
                GUARANTEE_BYTES_MIN.entrySet().stream()
                        .mapToLong(
                                least -> allocator(least.getKey()).keyspacesMax(least.getValue()))
                        .min()
                        .orElseThrow();
        if (keyspaceCount > keyspacesMax) {
            return "the member's memory is enough for %s keyspaces; delete one, or give the members more memory"
                    .formatted(keyspacesMax);
        }
        for (Kind kind : List.of(Kind.INDEX, Kind.LEASES, Kind.SETTINGS)) {
            if (!allocator(kind).canGuarantee(keyspaceCount)) {
                return "the stores have used up the memory for %s, so another keyspace would have none; make room in them, or give the members more memory"
                        .formatted(label(kind));
            }
        }
        return null;
    }

    /** What the memory is for, in the words of the manual. */
    public static String label(Kind kind) {
        return switch (kind) {
            case LOG, FORWARDED, WRITE_BUFFER -> "writes";
            case REQUESTS, UNRESERVED -> "requests";
            case SHARED -> "watchers and requests";
            case LEASES -> "leases";
            case INDEX -> "the key index";
            case SETTINGS -> "users and roles";
            case TOKENS -> "tokens";
            case CALLS -> "open calls";
        };
    }

    private QuotaAllocator allocator(Kind kind) {
        return Objects.requireNonNull(allocators.get(kind));
    }
}
