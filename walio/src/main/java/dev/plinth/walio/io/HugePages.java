package dev.plinth.walio.io;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;

/**
 * Allocates native memory in transparent huge pages, for the source of large direct writes. The
 * kernel hands such a write to the device as a list of physically contiguous pieces. In ordinary
 * memory, a megabyte can have 256 of them, and may need two requests. In a huge page, it has one.
 *
 * <p>The memory consists of ordinary pages if the kernel has no huge page to give, or is told not
 * to use them. The same holds if Linux's system calls are not available, so that a log on another
 * implementation of {@link Disk} still works. Stateless.
 */
public final class HugePages {
    /** The size of a huge page where ordinary pages have 4 KiB. */
    public static final int BYTES = 2 << 20;

    private static final int PROT_READ_WRITE = 3;
    private static final int MAP_PRIVATE_ANONYMOUS = 0x22;
    private static final int MADV_HUGEPAGE = 14;
    private static final int BLOCK = 4096;

    private HugePages() {}

    /**
     * Allocates zeroed memory that is aligned for direct writes and lives as long as the arena.
     * Each full 2 MiB of it can be a huge page. It takes no space until it is written, because the
     * kernel serves reads from its shared page of zeros.
     *
     * @param bytes positive
     */
    public static MemorySegment allocate(Arena arena, long bytes) {
        // Older kernels do not align a mapping to a huge page, so map one page more and align the
        // start. The spare part is never touched.
        long mappedBytes = Math.addExact(bytes, BYTES);
        long address = map(mappedBytes);
        if (address == LinuxCalls.MAP_FAILED) {
            return arena.allocate(bytes, BLOCK);
        }
        long start = Math.ceilDiv(address, BYTES) * BYTES;
        var _ = LinuxCalls.madvise(start, bytes, MADV_HUGEPAGE); // only a hint
        return MemorySegment.ofAddress(start)
                .reinterpret(bytes, arena, _ -> LinuxCalls.munmap(address, mappedBytes));
    }

    private static long map(long bytes) {
        try {
            return LinuxCalls.mmap(
                    bytes, PROT_READ_WRITE, MAP_PRIVATE_ANONYMOUS, /* fd= */ -1, /* position= */ 0);
        } catch (LinkageError _) {
            // This is another system or processor, or the JVM denies native access.
            return LinuxCalls.MAP_FAILED;
        }
    }
}
