package dev.plinth.server.state.storage;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.BackendOptions;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.options.LockWait;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.memory.MemoryQuota;
import dev.plinth.server.memory.StoreQuotas;
import dev.plinth.server.observability.Log;
import dev.plinth.server.state.apply.QuotaSwitch;
import dev.plinth.text.GoDuration;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import java.nio.file.Path;

/** Opens database files with the member's settings. */
public final class BackendOpener {
    /**
     * How long to wait for the lock of the file before logging that another process holds it. etcd
     * waits for ten seconds, but an operator should know immediately.
     */
    private static final long LOCK_NOTICE_NANOS = 100_000_000L;

    /**
     * The file for changes that are too large for the heap. {@link DataDir#removeLeftovers} deletes
     * it by the beginning of its name.
     */
    private static final String SCRATCH_NAME = "tmp.spill";

    private final ServerConfig config;
    private final EngineOptions options;
    private final Disk disk;
    private final Clock clock;
    private final PageDamage damage;
    private final Log log;
    private final StoreQuotas quotas = new StoreQuotas();

    public BackendOpener(
            ServerConfig config,
            EngineOptions options,
            Disk disk,
            Clock clock,
            PageDamage damage,
            Log log) {
        this.damage = damage;
        this.config = config;
        this.options = options;
        this.disk = disk;
        this.clock = clock;
        this.log = log;
    }

    /** The memory and disk quotas of the store whose files this opens. */
    public StoreQuotas quotas() {
        return quotas;
    }

    /**
     * Makes the write buffer of the backend follow its memory quota, which may change while other
     * stores share the process.
     */
    private void limitBuffer(Backend backend) {
        MemoryQuota bufferQuota =
                quotas.of(StoreQuotas.Kind.WRITE_BUFFER)
                        .setTotalSource(backend::usualBufferBytesMax)
                        .setUsageSource(backend::bufferedHeapBytes);
        backend.limitBuffer(() -> {
            bufferQuota.refresh();
            return bufferQuota.limitBytes();
        });
    }

    public EngineOptions options() {
        return options;
    }

    /**
     * Opens the file. Creates it if it does not exist.
     *
     * @throws RuntimeException if it is damaged or not an etcd database
     */
    public Backend open(Path file) {
        long start = clock.monotonicNanos();
        Database database =
                Database.openWithChecksums(
                        disk,
                        file,
                        options.database()
                                .withLockInMemory(config.storage().isLockedInMemory())
                                .withLockWait(
                                        LockWait.forever(clock)
                                                .withNotice(
                                                        LOCK_NOTICE_NANOS,
                                                        () -> logWaitingForLock(file))));
        // Damage that was found in a previous file does not concern this one.
        damage.forget();
        database.onDamage(damage::record);
        // The file may use half of the memory as page cache. The other half is for the heap, the
        // key index and other programs.
        database.limitCache(() -> options.memoryBytes().getAsLong() / 2);
        database.loadPagesOutsideJava();
        // etcd makes the checksums void with its first commit, and its snapshots have none.
        boolean mayBeFromEtcd = !database.hasFoundChecksums();
        // Only keyspaces have an elastic log, whose segment size follows the load.
        boolean isKeyspace = options.wal().isElastic();
        Backend backend;
        try {
            backend = Backend.open(database, backendOptions());
            QuotaSwitch.prepare(backend, mayBeFromEtcd, isKeyspace);
        } catch (RuntimeException e) {
            // The database must be closed, because its lock would stop a repair, or another start
            // in this process.
            try {
                database.close();
            } catch (RuntimeException second) {
                e.addSuppressed(second);
            }
            throw e;
        }
        limitBuffer(backend);
        if (options.spillBytes() > 0) {
            backend.spillTo(disk, file.resolveSibling(SCRATCH_NAME), options.spillBytes());
        }
        // Keyspaces are often idle, so their committer may sleep for long.
        if (isKeyspace) {
            backend.restWhenIdle();
        }
        log.info(
                "opened backend db",
                "path",
                file.toString(),
                "took",
                GoDuration.format(clock.monotonicNanos() - start));
        return backend;
    }

    /** The damaged pages that readers have found in the file that was opened last. */
    public PageDamage damage() {
        return damage;
    }

    private BackendOptions backendOptions() {
        BackendOptions defaults = options.backend();
        return new BackendOptions(
                config.storage().batchIntervalNanos(),
                (int) Math.min(config.storage().batchLimit(), Integer.MAX_VALUE),
                defaults.flushBytes(),
                defaults.checkpointIntervalNanos(),
                defaults.checkpointBytes());
    }

    private void logWaitingForLock(Path database) {
        log.info(
                "db file is flocked by another process, or taking too long",
                "path",
                database.toString());
    }
}
