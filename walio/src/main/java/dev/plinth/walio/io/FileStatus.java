package dev.plinth.walio.io;

/**
 * The result of {@code statx(2)}.
 *
 * @param kind type of the file
 * @param mode permission bits, without the type
 * @param sizeBytes length of the file
 * @param allocatedBytes space that it takes in the file system
 * @param inode number of the file in its file system
 * @param deviceMajor major number of the device with the file system; 0 for file systems without a
 *     device
 * @param deviceMinor minor number of that device
 * @param directMemoryAlignment required alignment of memory buffers for direct I/O, in bytes; 0 if
 *     the file does not support {@link OpenFlag#DIRECT}, -1 if the kernel does not say
 * @param directOffsetAlignment required alignment of file offsets and lengths for direct I/O, in
 *     bytes; 0 and -1 mean the same as for {@code directMemoryAlignment}
 */
public record FileStatus(
        Kind kind,
        int mode,
        long sizeBytes,
        long allocatedBytes,
        long inode,
        int deviceMajor,
        int deviceMinor,
        int directMemoryAlignment,
        int directOffsetAlignment) {
    /** The type of a file. */
    public enum Kind {
        REGULAR,
        DIRECTORY,
        BLOCK_DEVICE,
        OTHER
    }

    /**
     * Required alignment in bytes for direct I/O, for memory, offsets and lengths alike. 0 if the
     * file does not support direct I/O, -1 if the kernel does not say.
     */
    public int directAlignment() {
        return Math.min(directMemoryAlignment, directOffsetAlignment) <= 0
                ? Math.min(directMemoryAlignment, directOffsetAlignment)
                : Math.max(directMemoryAlignment, directOffsetAlignment);
    }

    /** Whether this status and the other one belong to the same file, whatever its name. */
    public boolean isSameFile(FileStatus other) {
        return inode == other.inode
                && deviceMajor == other.deviceMajor
                && deviceMinor == other.deviceMinor;
    }

    public boolean isDirectory() {
        return kind == Kind.DIRECTORY;
    }

    public boolean isRegular() {
        return kind == Kind.REGULAR;
    }
}
