package dev.plinth.walio.check;

import dev.plinth.walio.frame.FrameBuffer;

/**
 * The rules of the storage check for the type of file system and its mount options. {@link
 * Ext4Rules} has the rules that are specific to ext4. Each finding has an id, a fact, its
 * consequence and a remedy.
 */
record FileSystemRules(StorageFacts facts, Findings findings) {
    private static final String USE_LOCAL = "Put the directory on a local ext4 or xfs file system.";

    void apply() {
        checkKind();
        checkBarriers();
        checkDirectWrites();
        if (facts.space().readOnly() || facts.mount().map(m -> m.hasOption("ro")).orElse(false)) {
            findings.error(
                    "read-only",
                    "the file system is mounted read-only",
                    "Nothing can be written. The kernel may have remounted it after an error.",
                    "Look for errors in the kernel log, check the file system, then mount it"
                            + " read-write.");
        }
        // f2fs sends TRIM in the background, so it delays no commit. So does btrfs with
        // discard=async, which does not match the plain option here.
        if (facts.hasOption("discard") && facts.kind() != FileSystemKind.F2FS) {
            findings.info(
                    "online-discard",
                    "mount option discard: every deletion sends TRIM to the device",
                    "Deleting log segments can delay commits by milliseconds.",
                    "Mount with nodiscard and run fstrim from a timer.");
        }
    }

    /**
     * Checks whether the log can write its blocks with direct I/O, which bypasses the page cache.
     */
    private void checkDirectWrites() {
        int alignment = facts.directAlignmentBytes();
        // A negative alignment is unknown, and 0 means that direct writes are not supported.
        if (alignment < 0 || (alignment > 0 && FrameBuffer.BLOCK % alignment == 0)) {
            return;
        }
        findings.info(
                "no-direct-writes",
                alignment == 0
                        ? "the file system does not support direct writes here"
                        : "direct writes here must be multiples of " + alignment + " bytes",
                "The log writes blocks of "
                        + FrameBuffer.BLOCK
                        + " bytes through the page cache and syncs them. That is just as safe, but"
                        + " costs a few microseconds per commit.",
                "Nothing required.");
    }

    private void checkKind() {
        String type = facts.typeName();
        switch (facts.kind()) {
            case EXT4, XFS, F2FS, OTHER -> {}
            case BTRFS ->
                    findings.info(
                            "copy-on-write",
                            "btrfs writes each change to a new place",
                            "Blocks are never overwritten in place, so each sync also writes"
                                    + " metadata, and files become fragmented.",
                            "Prefer ext4 or xfs, or set chattr +C on the empty directory (which"
                                    + " gives up btrfs's checksums there).");
            case ZFS ->
                    findings.info(
                            "copy-on-write",
                            "zfs writes each change to a new place and syncs to its intent log",
                            "Zero-filled log segments bring no benefit. With sync=disabled,"
                                    + " acknowledged writes are lost in a power loss.",
                            "Make sure that sync=standard is set, and give the pool a fast log"
                                    + " device.");
            case NFS, CIFS, CEPH -> reportNetworkFileSystem(type);
            case PLAN9 ->
                    findings.warning(
                            "host-file-system",
                            type + " shares a directory with the host",
                            "The host's cache mode decides whether a sync reaches a disk.",
                            "Give the virtual machine a dedicated block device.");
            case OVERLAY -> reportOverlay();
            case MEMORY ->
                    findings.error(
                            "memory-file-system",
                            type + " keeps files in memory",
                            "This member loses all data when the machine stops or the file system"
                                    + " is unmounted.",
                            "Use it only for tests. " + USE_LOCAL);
            case FUSE ->
                    findings.warning(
                            "fuse",
                            type + " is implemented by a user-space program",
                            "That program decides what a sync does, and each call costs two"
                                    + " extra context switches.",
                            USE_LOCAL);
            case ECRYPTFS ->
                    findings.info(
                            "stacked-encryption",
                            "ecryptfs encrypts individual files",
                            "Direct I/O falls back to buffered I/O.",
                            "Prefer an encrypted block device.");
        }
    }

    private void reportNetworkFileSystem(String type) {
        findings.warning(
                "network-file-system",
                type + " is a network file system",
                "Durability depends on the server's settings (an async export loses"
                        + " acknowledged writes), locks and renames behave differently, and each"
                        + " commit waits for the network.",
                USE_LOCAL);
    }

    private void reportOverlay() {
        if (facts.hasOption("volatile")) {
            findings.error(
                    "overlay-volatile",
                    "overlay with option volatile ignores syncs",
                    "Acknowledged writes are lost when the machine crashes.",
                    "Remove the option, or mount a volume for the data directory.");
        }
        findings.warning(
                "overlay",
                "the directory is in a container's writable layer",
                "Its data is deleted with the container. Direct I/O depends on the layer below,"
                        + " which this check cannot see.",
                "Mount a volume for the data directory.");
    }

    private void checkBarriers() {
        boolean off = facts.hasOption("nobarrier") || facts.hasOption("barrier=0");
        if (!off) {
            return;
        }
        String fact = "mount option nobarrier: syncs do not flush the device's cache";
        String remedy = "Mount with barriers (the default).";
        switch (facts.writeCache()) {
            case VOLATILE ->
                    findings.error(
                            "no-barrier",
                            fact,
                            "The device reports a volatile cache, so acknowledged writes"
                                    + " are lost in a power loss.",
                            remedy);
            case SAFE ->
                    findings.info(
                            "no-barrier",
                            fact,
                            "The device reports no volatile cache, so nothing is"
                                    + " lost, but the option does not make it faster either.",
                            remedy);
            case UNKNOWN ->
                    findings.warning(
                            "no-barrier",
                            fact,
                            "If the device's cache is volatile, acknowledged writes are lost"
                                    + " in a power loss.",
                            remedy);
        }
    }
}
