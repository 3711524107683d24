package dev.plinth.pagestore;

/**
 * How to open a database. This record remains for programs written for release 0.1.0, and converts
 * to its successor with {@link #current}. The successor documents the settings. A wildcard import
 * of this package selects this class, so either import the new one by name, or use {@link
 * Database#open(java.nio.file.Path, java.util.function.UnaryOperator)}, which needs no import.
 *
 * @deprecated use {@link dev.plinth.pagestore.options.Options}
 */
@Deprecated(since = "0.2.0")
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
    public static final int PAGE_BYTES_MIN = 1 << 10;
    public static final int PAGE_BYTES_MAX = 1 << 16;
    public static final int PAGE_BYTES_READABLE_MAX = 1 << 24;
    public static final long ALLOCATION_STEP_BYTES = 16L << 20;

    public Options {
        // Rejects what the new type rejects.
        var _ =
                dev.plinth.pagestore.options.Options.defaults()
                        .withPageSize(pageSize)
                        .withInitialMapBytes(initialMapBytes)
                        .withMaxSizeBytes(maxSizeBytes)
                        .withAllocationStepBytes(allocationStepBytes)
                        .withSparePercent(sparePercent);
    }

    public static Options defaults() {
        return of(dev.plinth.pagestore.options.Options.defaults());
    }

    public static Options etcd() {
        return of(dev.plinth.pagestore.options.Options.etcd());
    }

    public Options withPageSize(int value) {
        return of(current().withPageSize(value));
    }

    public Options withInitialMapBytes(long value) {
        return of(current().withInitialMapBytes(value));
    }

    public Options withPopulate(boolean value) {
        return of(current().withPopulate(value));
    }

    public Options withFreelist(FreelistKind value) {
        return of(
                current()
                        .withFreelist(
                                dev.plinth.pagestore.options.FreelistKind.valueOf(value.name())));
    }

    public Options withPersistFreelist(boolean value) {
        return of(current().withPersistFreelist(value));
    }

    public Options withPreloadFreelist(boolean value) {
        return of(current().withPreloadFreelist(value));
    }

    public Options withReadOnly(boolean value) {
        return of(current().withReadOnly(value));
    }

    public Options withDurability(Durability value) {
        return of(
                current()
                        .withDurability(
                                dev.plinth.pagestore.options.Durability.valueOf(value.name())));
    }

    public Options withMaxSizeBytes(long value) {
        return of(current().withMaxSizeBytes(value));
    }

    public Options withAllocationStepBytes(long value) {
        return of(current().withAllocationStepBytes(value));
    }

    public Options withSparePercent(int value) {
        return of(current().withSparePercent(value));
    }

    public Options withSyncGrowth(boolean value) {
        return of(current().withSyncGrowth(value));
    }

    public Options withStrict(boolean value) {
        return of(current().withStrict(value));
    }

    public Options withVerifyKeyOrder(boolean value) {
        return of(current().withVerifyKeyOrder(value));
    }

    public Options withLockInMemory(boolean value) {
        return of(current().withLockInMemory(value));
    }

    public Options withLockWait(LockWait value) {
        return of(current().withLockWait(value.current()));
    }

    /** Converts options of the new type to this deprecated one. */
    public static Options of(dev.plinth.pagestore.options.Options options) {
        return new Options(
                options.pageSize(),
                options.initialMapBytes(),
                options.populate(),
                FreelistKind.valueOf(options.freelist().name()),
                options.persistFreelist(),
                options.preloadFreelist(),
                options.readOnly(),
                Durability.valueOf(options.durability().name()),
                options.maxSizeBytes(),
                options.allocationStepBytes(),
                options.sparePercent(),
                options.syncGrowth(),
                options.strict(),
                options.verifyKeyOrder(),
                options.lockInMemory(),
                LockWait.of(options.lockWait()));
    }

    /** Converts these options to the type that replaces this one. */
    public dev.plinth.pagestore.options.Options current() {
        return new dev.plinth.pagestore.options.Options(
                pageSize,
                initialMapBytes,
                populate,
                dev.plinth.pagestore.options.FreelistKind.valueOf(freelist.name()),
                persistFreelist,
                preloadFreelist,
                readOnly,
                dev.plinth.pagestore.options.Durability.valueOf(durability.name()),
                maxSizeBytes,
                allocationStepBytes,
                sparePercent,
                syncGrowth,
                strict,
                verifyKeyOrder,
                lockInMemory,
                lockWait.current());
    }
}
