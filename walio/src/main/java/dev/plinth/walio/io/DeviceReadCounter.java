package dev.plinth.walio.io;

import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Tells how many sectors all programs together have read from a block device. The kernel counts a
 * read before anybody can see its bytes. So while the count stays the same, no page has come from
 * the device into the page cache, and pages that were verified need no new check. Any thread may
 * use this class.
 */
final class DeviceReadCounter implements AutoCloseable {
    /**
     * The sectors read are the third number in the device's {@code stat} file, after the counts of
     * finished and merged reads.
     */
    private static final int SECTORS_FIELD = 3;

    /** Enough for three numbers of 64 bits. */
    private static final int TEXT_BYTES = 64;

    private static final int NOT_OPENED = -2;
    private static final int UNAVAILABLE = -1;

    private final Path device;
    private final MemorySegment text = Arena.ofAuto().allocate(TEXT_BYTES);
    private int fd = NOT_OPENED;

    /**
     * Creates a counter for the device with this folder in {@code /sys}. The folder need not exist.
     */
    DeviceReadCounter(Path device) {
        this.device = device;
    }

    /** Creates a counter for the device that holds a file. */
    static DeviceReadCounter forDeviceOf(FileStatus file) {
        return new DeviceReadCounter(
                Path.of("/sys/dev/block", file.deviceMajor() + ":" + file.deviceMinor()));
    }

    /**
     * Returns the count, or {@link Mapping#UNKNOWN}, which is 0. A real count is never 0, because
     * mounting a device already reads from it.
     */
    synchronized long sectorsRead() {
        if (fd == NOT_OPENED) {
            fd = isCounting() ? open() : UNAVAILABLE;
        }
        if (fd == UNAVAILABLE) {
            return Mapping.UNKNOWN;
        }
        long length = LinuxCalls.pread(fd, text, TEXT_BYTES, 0);
        int fields = 0;
        // The number whose digits are being parsed; -1 between two numbers.
        long number = -1;
        for (long at = 0; at < length; at++) {
            int digit = text.get(JAVA_BYTE, at) - '0';
            if (digit >= 0 && digit <= 9) {
                number = Math.max(number, 0) * 10 + digit;
            } else if (number >= 0) {
                if (++fields == SECTORS_FIELD) {
                    return number;
                }
                number = -1;
            }
        }
        return Mapping.UNKNOWN;
    }

    /**
     * Whether the kernel keeps statistics for the device, which an administrator can switch off.
     * For a partition, that switch is in its disk's folder.
     */
    private boolean isCounting() {
        Path disk = Files.exists(device.resolve("partition")) ? device.resolve("..") : device;
        try {
            return Files.readString(disk.resolve("queue/iostats"), ISO_8859_1).startsWith("1");
        } catch (IOException noSuchDevice) {
            return false;
        }
    }

    private int open() {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment name = arena.allocateFrom(device.resolve("stat").toString());
            return LinuxCalls.open(name, LinuxCalls.O_RDONLY | LinuxCalls.O_CLOEXEC, /* mode= */ 0);
        }
    }

    @Override
    public synchronized void close() {
        if (fd >= 0) {
            LinuxCalls.close(fd);
        }
        fd = UNAVAILABLE;
    }
}
