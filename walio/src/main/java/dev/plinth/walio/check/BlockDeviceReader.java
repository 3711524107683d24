package dev.plinth.walio.check;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Reads the stack of devices below a mount from {@code /sys}. It finds a device by its number,
 * because the mount table may contain links or names that no longer exist ({@code /dev/root}). A
 * partition's directory is inside its disk's directory, which contains the queue settings.
 */
record BlockDeviceReader(SystemView system) {
    /** Ignores devices below this depth. */
    private static final int DEPTH_MAX = 8;

    /** Reads at most this many of the devices directly below another one. */
    private static final int LOWER_MAX = 32;

    /** The device below a mount, if there is one. */
    Optional<BlockDevice> deviceOf(Mount mount) {
        // Major number 0 means that the file system is not on a single block device.
        if (mount.major() != 0) {
            String link = "/sys/dev/block/" + mount.major() + ":" + mount.minor();
            Optional<String> folder = system.target(link);
            if (folder.isPresent()) {
                return Optional.of(read(folder.get(), /* depth= */ 0));
            }
        }
        // btrfs uses device numbers that do not exist in /sys. The mount's source is one of its
        // devices.
        if (!mount.source().startsWith("/dev/")) {
            return Optional.empty();
        }
        String device = system.target(mount.source()).orElse(mount.source());
        return system.target("/sys/class/block/" + baseName(device))
                .map(path -> read(path, /* depth= */ 0));
    }

    private BlockDevice read(String folder, int depth) {
        String name = baseName(folder);
        boolean partition = system.text(folder + "/partition").isPresent();
        String disk = partition ? folder.substring(0, folder.lastIndexOf('/')) : folder;
        String queue = disk + "/queue/";
        return new BlockDevice(
                name,
                baseName(disk),
                disk,
                writeCacheOf(queue),
                readFlag(queue + "fua"),
                readFlag(queue + "rotational"),
                readNumber(queue + "logical_block_size"),
                readNumber(queue + "physical_block_size"),
                scheduler(queue),
                readText(disk + "/device/model"),
                readText(disk + "/dm/uuid"),
                system.text(disk + "/loop/backing_file").map(String::strip),
                readFlag(disk + "/loop/dio"),
                readNumber(folder + "/alignment_offset"),
                isThinProvisioned(disk),
                depth < DEPTH_MAX ? readLowerDevices(disk, depth) : List.of(),
                readText(queue + "write_zeroes_unmap_max_bytes").matches("[1-9]\\d*"));
    }

    private List<BlockDevice> readLowerDevices(String disk, int depth) {
        List<BlockDevice> lower = new ArrayList<>();
        for (String name : system.names(disk + "/slaves").stream().limit(LOWER_MAX).toList()) {
            system.target(disk + "/slaves/" + name).ifPresent(p -> lower.add(read(p, depth + 1)));
        }
        return List.copyOf(lower);
    }

    private BlockDevice.WriteCache writeCacheOf(String queue) {
        return switch (readText(queue + "write_cache")) {
            case "write back" -> BlockDevice.WriteCache.VOLATILE;
            case "write through" -> BlockDevice.WriteCache.SAFE;
            default -> BlockDevice.WriteCache.UNKNOWN;
        };
    }

    /** Finds the scheduler in brackets, as in {@code none [mq-deadline] kyber}. */
    private String scheduler(String queue) {
        String all = readText(queue + "scheduler");
        int open = all.indexOf('[');
        int close = all.indexOf(']', open + 1);
        return open >= 0 && close > open ? all.substring(open + 1, close) : all;
    }

    /**
     * Whether this is the pool of LVM's thin or VDO volumes, a separate VDO volume, or a SCSI disk
     * that reports thin provisioning.
     */
    private boolean isThinProvisioned(String disk) {
        String uuid = readText(disk + "/dm/uuid");
        if (uuid.endsWith("-tpool") || uuid.endsWith("-vpool") || uuid.startsWith("VDO-")) {
            return true;
        }
        String scsi = disk + "/device/scsi_disk";
        return system.names(scsi).stream()
                .anyMatch(address -> readFlag(scsi + "/" + address + "/thin_provisioning"));
    }

    private boolean readFlag(String path) {
        return readText(path).equals("1");
    }

    /**
     * Reads a file with a decimal number. Returns 0 if it is missing or has anything but one to
     * nine digits.
     */
    private int readNumber(String path) {
        String text = readText(path);
        boolean hasValidLength = !text.isEmpty() && text.length() <= 9;
        return hasValidLength && text.chars().allMatch(c -> c >= '0' && c <= '9')
                ? Integer.parseInt(text)
                : 0;
    }

    private String readText(String path) {
        return system.text(path).map(String::strip).orElse("");
    }

    /** The part of a path after its last slash. */
    static String baseName(String path) {
        return path.substring(path.lastIndexOf('/') + 1);
    }
}
