package dev.plinth.walio.check;

/**
 * The rules of the storage check for free space, swap and the kernel's version. Each finding has an
 * id, a fact, its consequence and a remedy.
 */
record HostRules(StorageFacts facts, Findings findings) {
    /** The size of a segment of the write-ahead log. */
    private static final long SEGMENT_BYTES = 64_000_000;

    /** A member needs space for the current segment, the next one, and one waiting for release. */
    private static final int SEGMENTS_MIN = 3;

    private static final double FREE_SHARE_MIN = 0.10;

    void apply() {
        long available = facts.space().availableBytes();
        long total = facts.space().totalBytes();
        boolean lacksRoomForSegments = available < SEGMENTS_MIN * SEGMENT_BYTES;
        if (lacksRoomForSegments || (total > 0 && available < total * FREE_SHARE_MIN)) {
            findings.warning(
                    "low-space",
                    (available >> 20) + " MiB of " + (total >> 20) + " MiB are free",
                    lacksRoomForSegments
                            ? "This is less than three log segments. The member stops when it"
                                    + " cannot allocate the next one."
                            : "Above 90 % usage, allocation becomes slower, and the database may"
                                    + " soon be unable to grow.",
                    "Free up space, or move the directory to a larger file system.");
        }
        if (facts.swapUsedBytes() > 0) {
            findings.warning(
                    "swap-in-use",
                    (facts.swapUsedBytes() >> 20) + " MiB of memory are swapped out",
                    "If the garbage collector has to read swapped pages, the member stops for"
                            + " seconds, misses heartbeats and triggers an election.",
                    "Turn swap off, or give the machine more memory.");
        }
        if (!facts.kernel().isKnown()) {
            findings.info(
                    "kernel-unknown",
                    "the kernel version is unknown",
                    "This check cannot tell whether the kernel has known bugs.",
                    "Make /proc/sys/kernel/osrelease readable.");
        }
    }
}
