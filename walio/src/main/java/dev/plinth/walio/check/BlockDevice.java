package dev.plinth.walio.check;

import java.util.List;
import java.util.Optional;

/**
 * One device in the stack below a file system, as described by {@code /sys}.
 *
 * @param name the kernel's name, such as {@code nvme0n1p2} or {@code dm-3}
 * @param disk name of the whole device; same as {@code name} unless this is a partition
 * @param sysPath real path of the whole device below {@code /sys}; shows which bus it is on
 * @param cache whether its write cache is volatile
 * @param forceUnitAccess whether the device supports FUA (forced unit access), so that a single
 *     write can bypass its cache
 * @param rotational whether the kernel thinks it is a rotating disk; wrong on many virtual machines
 * @param logicalBlockBytes unit of addressing, 0 if unknown
 * @param physicalBlockBytes smallest unit that the device can write without reading first, 0 if
 *     unknown
 * @param scheduler the active I/O scheduler, empty if unknown
 * @param model the device's model name, empty if it reports none
 * @param mapperUuid the device-mapper id, such as {@code CRYPT-LUKS2-…}; empty for other devices
 * @param backingFile the file behind a loop device
 * @param loopDirect whether a loop device bypasses the page cache of its backing file
 * @param alignmentOffsetBytes how far its start is from the start of a physical block
 * @param thin whether it reports that it allocates space on first write
 * @param lower the devices directly below it
 * @param writeZeroes whether kernel and device support {@code FALLOC_FL_WRITE_ZEROES}
 */
public record BlockDevice(
        String name,
        String disk,
        String sysPath,
        WriteCache cache,
        boolean forceUnitAccess,
        boolean rotational,
        int logicalBlockBytes,
        int physicalBlockBytes,
        String scheduler,
        String model,
        String mapperUuid,
        Optional<String> backingFile,
        boolean loopDirect,
        int alignmentOffsetBytes,
        boolean thin,
        List<BlockDevice> lower,
        boolean writeZeroes) {

    /** Creates a device that cannot zero a range itself. */
    public BlockDevice(
            String name,
            String disk,
            String sysPath,
            WriteCache cache,
            boolean forceUnitAccess,
            boolean rotational,
            int logicalBlockBytes,
            int physicalBlockBytes,
            String scheduler,
            String model,
            String mapperUuid,
            Optional<String> backingFile,
            boolean loopDirect,
            int alignmentOffsetBytes,
            boolean thin,
            List<BlockDevice> lower) {
        this(
                name,
                disk,
                sysPath,
                cache,
                forceUnitAccess,
                rotational,
                logicalBlockBytes,
                physicalBlockBytes,
                scheduler,
                model,
                mapperUuid,
                backingFile,
                loopDirect,
                alignmentOffsetBytes,
                thin,
                lower,
                /* writeZeroes= */ false);
    }

    /** What the kernel knows about a device's write cache. */
    public enum WriteCache {
        /** A power loss empties the cache, so the kernel sends flushes. */
        VOLATILE,
        /** There is no cache, or it survives a power loss, so the kernel sends no flushes. */
        SAFE,
        UNKNOWN
    }

    /**
     * Whether the disk's name is this driver's name followed by a digit, as in {@code loop0} or
     * {@code nbd1}.
     */
    boolean hasDriver(String driver) {
        return disk.startsWith(driver)
                && disk.length() > driver.length()
                && Character.isDigit(disk.charAt(driver.length()));
    }

    /**
     * Whether this is a virtio disk, a Xen disk or a loop device. For these, {@code rotational}
     * says nothing about the hardware.
     */
    boolean isVirtual() {
        return disk.startsWith("vd") || disk.startsWith("xvd") || hasDriver("loop");
    }
}
