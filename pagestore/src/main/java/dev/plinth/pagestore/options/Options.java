package dev.plinth.pagestore.options;

import dev.plinth.walio.io.AddressSpace;
import dev.plinth.walio.io.SystemClock;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * How to open a database. Start with {@link #defaults} or {@link #etcd} and change single settings
 * with the {@code with} methods.
 *
 * @param pageSize page size of a new file in bytes, a power of two from 1 KiB to 64 KiB; an
 *     existing file keeps its own
 * @param initialMapBytes minimum address space to map; a file smaller than this can grow without a
 *     new mapping
 * @param populate load the file into memory when mapping it
 * @param freelist how to manage free pages in memory
 * @param persistFreelist store the list of free pages with each commit; otherwise, opening for
 *     writing scans the trees
 * @param preloadFreelist load the list of free pages even when opening for reading
 * @param readOnly open for reading, with a lock that readers can share; never writes
 * @param durability when commits reach stable storage
 * @param maxSizeBytes the file never grows beyond this; 0 for no limit
 * @param allocationStepBytes once the file is larger than this, it grows by at least this much at a
 *     time
 * @param sparePercent how many free pages to tolerate for faster commits, as a percentage of the
 *     used pages. With {@link Durability#EVERY_COMMIT}, a commit that finds too few adjacent free
 *     pages extends the file instead of using scattered pages, until this limit is reached. It does
 *     so only if the disk and {@code maxSizeBytes} would let the file double. With any durability,
 *     commits spread their pages over at most this many free ones, which leaves the others for
 *     large values. Has no effect with {@link FreelistKind#ARRAY}
 * @param syncGrowth resize and sync the file when it grows, as bbolt does by default
 * @param strict check the whole file in each commit, before the commit becomes durable
 * @param verifyKeyOrder when a page is first read, reject it if its keys are out of order
 * @param lockInMemory keep the mapped file in memory ({@code mlock})
 * @param lockWait what to do while another process has locked the file
 */
public record Options(
        int pageSize,
        long initialMapBytes,
        boolean populate,
        FreelistKind freelist,
        boolean persistFreelist,
        boolean preloadFreelist,
        boolean readOnly,
        Durability durability,
        long maxSizeBytes,
        long allocationStepBytes,
        int sparePercent,
        boolean syncGrowth,
        boolean strict,
        boolean verifyKeyOrder,
        boolean lockInMemory,
        LockWait lockWait) {
    /** Smallest page size that we can write. */
    public static final int PAGE_BYTES_MIN = 1 << 10;

    /** Largest page size that we can write. */
    public static final int PAGE_BYTES_MAX = 1 << 16;

    /** Largest page size that we can read. */
    public static final int PAGE_BYTES_READABLE_MAX = 1 << 24;

    /** bbolt's growth step. */
    public static final long ALLOCATION_STEP_BYTES = 16L << 20;

    private static final int SPARE_PERCENT = 50;

    private static final long ETCD_MAP_BYTES = 10L << 30;

    public Options {
        if (Integer.bitCount(pageSize) != 1
                || pageSize < PAGE_BYTES_MIN
                || pageSize > PAGE_BYTES_MAX) {
            throw new IllegalArgumentException(
                    "page size " + pageSize + " is not a power of two from 1024 to 65536");
        }
        if (initialMapBytes < 0
                || maxSizeBytes < 0
                || allocationStepBytes < 0
                || sparePercent < 0) {
            throw new IllegalArgumentException("negative size");
        }
    }

    /**
     * Returns options for durable commits and a stored list of free pages, as in bbolt. Pages are
     * placed for fast commits; with {@link FreelistKind#ARRAY}, they are placed exactly as bbolt
     * places them.
     */
    public static Options defaults() {
        return new Options(
                /* pageSize= */ 4096,
                /* initialMapBytes= */ 0,
                /* populate= */ false,
                FreelistKind.BITMAP,
                /* persistFreelist= */ true,
                /* preloadFreelist= */ false,
                /* readOnly= */ false,
                Durability.EVERY_COMMIT,
                /* maxSizeBytes= */ 0,
                ALLOCATION_STEP_BYTES,
                SPARE_PERCENT,
                /* syncGrowth= */ true,
                /* strict= */ false,
                /* verifyKeyOrder= */ false,
                /* lockInMemory= */ false,
                LockWait.forever(new SystemClock()));
    }

    /** The options that etcd uses for its database. Maps less if the address space is limited. */
    public static Options etcd() {
        return defaults()
                .withInitialMapBytes(AddressSpace.affordableBytes(ETCD_MAP_BYTES))
                .withPopulate(true)
                .withPersistFreelist(false);
    }

    public Options withPageSize(int value) {
        return with(draft -> draft.pageSize = value);
    }

    public Options withInitialMapBytes(long value) {
        return with(draft -> draft.initialMapBytes = value);
    }

    public Options withPopulate(boolean value) {
        return with(draft -> draft.populate = value);
    }

    public Options withFreelist(FreelistKind value) {
        return with(draft -> draft.freelist = value);
    }

    public Options withPersistFreelist(boolean value) {
        return with(draft -> draft.persistFreelist = value);
    }

    public Options withPreloadFreelist(boolean value) {
        return with(draft -> draft.preloadFreelist = value);
    }

    public Options withReadOnly(boolean value) {
        return with(draft -> draft.readOnly = value);
    }

    public Options withDurability(Durability value) {
        return with(draft -> draft.durability = value);
    }

    /** Sets {@link Durability#AT_CHECKPOINT}. */
    public Options withSyncAtCheckpoints() {
        return withDurability(Durability.AT_CHECKPOINT);
    }

    /** Sets {@link Durability#NEVER}. */
    public Options withoutSync() {
        return withDurability(Durability.NEVER);
    }

    public Options withMaxSizeBytes(long value) {
        return with(draft -> draft.maxSizeBytes = value);
    }

    public Options withAllocationStepBytes(long value) {
        return with(draft -> draft.allocationStepBytes = value);
    }

    public Options withSparePercent(int value) {
        return with(draft -> draft.sparePercent = value);
    }

    public Options withSyncGrowth(boolean value) {
        return with(draft -> draft.syncGrowth = value);
    }

    public Options withStrict(boolean value) {
        return with(draft -> draft.strict = value);
    }

    public Options withVerifyKeyOrder(boolean value) {
        return with(draft -> draft.verifyKeyOrder = value);
    }

    public Options withLockInMemory(boolean value) {
        return with(draft -> draft.lockInMemory = value);
    }

    public Options withLockWait(LockWait value) {
        return with(draft -> draft.lockWait = value);
    }

    /** Gives up waiting for the file's lock after this time. With zero, it tries only once. */
    public Options withLockTimeout(Duration timeout) {
        // For LockWait, 0 would mean waiting forever.
        long nanos = Math.max(1, TimeUnit.NANOSECONDS.convert(timeout));
        return withLockWait(
                new LockWait(
                        nanos,
                        lockWait.noticeAfterNanos(),
                        lockWait.notice(),
                        lockWait.clock(),
                        lockWait.pause()));
    }

    private Options with(Consumer<Draft> change) {
        Draft draft = new Draft(this);
        change.accept(draft);
        return draft.options();
    }

    /** A mutable copy of all settings, for changing one of them. */
    private static final class Draft {
        int pageSize;
        long initialMapBytes;
        boolean populate;
        FreelistKind freelist;
        boolean persistFreelist;
        boolean preloadFreelist;
        boolean readOnly;
        Durability durability;
        long maxSizeBytes;
        long allocationStepBytes;
        int sparePercent;
        boolean syncGrowth;
        boolean strict;
        boolean verifyKeyOrder;
        boolean lockInMemory;
        LockWait lockWait;

        Draft(Options options) {
            pageSize = options.pageSize;
            initialMapBytes = options.initialMapBytes;
            populate = options.populate;
            freelist = options.freelist;
            persistFreelist = options.persistFreelist;
            preloadFreelist = options.preloadFreelist;
            readOnly = options.readOnly;
            durability = options.durability;
            maxSizeBytes = options.maxSizeBytes;
            allocationStepBytes = options.allocationStepBytes;
            sparePercent = options.sparePercent;
            syncGrowth = options.syncGrowth;
            strict = options.strict;
            verifyKeyOrder = options.verifyKeyOrder;
            lockInMemory = options.lockInMemory;
            lockWait = options.lockWait;
        }

        Options options() {
            return new Options(
                    pageSize,
                    initialMapBytes,
                    populate,
                    freelist,
                    persistFreelist,
                    preloadFreelist,
                    readOnly,
                    durability,
                    maxSizeBytes,
                    allocationStepBytes,
                    sparePercent,
                    syncGrowth,
                    strict,
                    verifyKeyOrder,
                    lockInMemory,
                    lockWait);
        }
    }
}
