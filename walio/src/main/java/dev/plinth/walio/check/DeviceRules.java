package dev.plinth.walio.check;

import java.util.Locale;

/**
 * The rules of the storage check for the block devices below a file system. Each finding that they
 * add has an id, a fact, its consequence and a remedy.
 */
record DeviceRules(Findings findings) {
    /**
     * Checks the top device, then each one below it. The kernel passes the cache's kind and the
     * alignment up through the stack, so these are checked only at the top.
     */
    void apply(BlockDevice outermost) {
        checkCache(outermost);
        if (outermost.alignmentOffsetBytes() != 0) {
            findings.info(
                    "misaligned",
                    outermost.name()
                            + " starts "
                            + outermost.alignmentOffsetBytes()
                            + " bytes after the start of a physical block",
                    "For each block written, the device reads one block and writes two.",
                    "Move the partition to a multiple of 1 MiB.");
        }
        checkStack(outermost);
    }

    private void checkCache(BlockDevice device) {
        if (device.cache() == BlockDevice.WriteCache.VOLATILE && !device.forceUnitAccess()) {
            findings.info(
                    "no-fua",
                    device.name() + " has a volatile cache and no FUA writes",
                    "A commit takes two commands, a write and then a flush, and the flush also"
                            + " writes out other programs' data.",
                    "Nothing required. A disk with power-loss protection commits several times"
                            + " faster.");
        }
    }

    /** Checks a device and, recursively, all devices below it. */
    private void checkStack(BlockDevice device) {
        checkKind(device);
        checkCloudModel(device);
        if (device.thin()) {
            findings.warning(
                    "thin-provisioning",
                    device.name() + " allocates on first write",
                    "When the pool is full, writes fail although the file system still shows free"
                            + " space, and the member stops. Zero-filled log segments may not"
                            + " reserve space.",
                    "Use a fully allocated volume, or monitor the pool.");
        }
        if (device.scheduler().equals("bfq")) {
            findings.info(
                    "scheduler-bfq",
                    device.disk() + " uses the bfq scheduler",
                    "It shares the disk fairly between programs, at the cost of each one's"
                            + " latency.",
                    "Write none (for NVMe) or mq-deadline to /sys/block/"
                            + device.disk()
                            + "/queue/scheduler.");
        }
        if (device.rotational() && !device.isVirtual() && device.lower().isEmpty()) {
            findings.info(
                    "rotational",
                    device.disk() + " is a rotating disk according to the kernel",
                    "A commit waits for the platter to turn, which takes several milliseconds. If"
                            + " log and database share the disk, its head moves back and forth"
                            + " between them.",
                    "Use an SSD, or put the log on a separate disk (--wal-dir).");
        }
        device.lower().forEach(this::checkStack);
    }

    private void checkKind(BlockDevice device) {
        if (device.hasDriver("loop")) {
            findings.info(
                    "loop-device",
                    device.name()
                            + device.backingFile().map(f -> " is backed by " + f).orElse("")
                            + (device.loopDirect() ? "" : ", buffered"),
                    "Each sync passes through two file systems.",
                    "Use a block device; if you need a loop device, set it up with losetup"
                            + " --direct-io=on.");
        } else if (device.hasDriver("ram") || device.hasDriver("zram")) {
            findings.error(
                    "memory-device",
                    device.name() + " keeps its blocks in memory",
                    "This member loses all data when the machine stops.",
                    "Use it only for tests.");
        } else if (device.hasDriver("nbd") || device.hasDriver("rbd") || device.hasDriver("drbd")) {
            reportNetworkDevice(device, /* protocolSuffix= */ "");
        } else if (device.sysPath().contains("/session") && device.sysPath().contains("/target")) {
            reportNetworkDevice(device, " (iSCSI)");
        } else if (device.mapperUuid().startsWith("CRYPT-")) {
            findings.info(
                    "encrypted-device",
                    device.name() + " is encrypted by dm-crypt",
                    "By default, worker threads handle each write. This adds about 10 to 100 µs per"
                            + " commit.",
                    "Run cryptsetup refresh --perf-no_write_workqueue --perf-no_read_workqueue"
                            + " --persistent on the device (needs kernel 5.9).");
        }
    }

    private void reportNetworkDevice(BlockDevice device, String protocolSuffix) {
        findings.info(
                "network-block-device",
                device.name() + " is reached over a network" + protocolSuffix,
                "A commit waits for the network and the remote storage, typically 0.5 to"
                        + " 10 ms with a long tail. Its durability depends on the remote cache"
                        + " settings.",
                "Measure it with `plinth disk bench`; prefer a local disk.");
    }

    /** Recognises the disks of the large cloud providers by their model names. */
    private void checkCloudModel(BlockDevice device) {
        String model = device.model().toLowerCase(Locale.ROOT);
        boolean ephemeral =
                model.contains("instance storage")
                        || model.equals("nvme_card")
                        || model.contains("nvme direct disk");
        boolean volume =
                model.contains("elastic block store")
                        || model.equals("nvme_card-pd")
                        || model.equals("persistentdisk")
                        || model.contains("nvme accelerator");
        if (ephemeral) {
            findings.warning(
                    "ephemeral-disk",
                    device.disk() + " is a cloud machine's local disk (" + device.model() + ")",
                    "It is fast, but its data is lost when the machine is stopped or moved.",
                    "Acceptable if you replace a lost member quickly and run the others elsewhere;"
                            + " take backups.");
        } else if (volume) {
            findings.info(
                    "cloud-volume",
                    device.disk() + " is a cloud volume (" + device.model() + ")",
                    "A commit waits for the network. Rate limits and exhausted burst credits cause"
                            + " latency spikes.",
                    "Choose a volume type with provisioned IOPS; measure it with"
                            + " `plinth disk bench --seconds 600`.");
        }
    }
}
