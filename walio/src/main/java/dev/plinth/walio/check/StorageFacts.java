package dev.plinth.walio.check;

import dev.plinth.walio.io.FileSystemStatus;
import java.nio.file.Path;
import java.util.Optional;

/**
 * Facts about the file system and the device on which a path is stored.
 *
 * @param path the path itself or its nearest existing parent, without symbolic links
 * @param kernel the running kernel
 * @param mount the mount that contains the path; empty if the mount table is not readable
 * @param kind the type of file system
 * @param space its size and free space
 * @param ext4 details, if it is an ext4
 * @param device the block device that directly holds the file system; empty for network, memory and
 *     stacked file systems
 * @param directAlignmentBytes required alignment for direct writes; 0 if they are not supported, -1
 *     if unknown
 * @param swapUsedBytes how much of the machine's memory is swapped out
 */
public record StorageFacts(
        Path path,
        KernelVersion kernel,
        Optional<Mount> mount,
        FileSystemKind kind,
        FileSystemStatus space,
        Optional<Ext4Facts> ext4,
        Optional<BlockDevice> device,
        int directAlignmentBytes,
        long swapUsedBytes) {
    /**
     * Creates facts in which the alignment for direct writes is unknown.
     *
     * @deprecated use the canonical constructor
     */
    @Deprecated(since = "0.2.0")
    @SuppressWarnings("InlineMeSuggester")
    public StorageFacts(
            Path path,
            KernelVersion kernel,
            Optional<Mount> mount,
            FileSystemKind kind,
            FileSystemStatus space,
            Optional<Ext4Facts> ext4,
            Optional<BlockDevice> device,
            long swapUsedBytes) {
        this(
                path,
                kernel,
                mount,
                kind,
                space,
                ext4,
                device,
                /* directAlignmentBytes= */ -1,
                swapUsedBytes);
    }

    /** Whether the device loses its write cache in a power loss. */
    public BlockDevice.WriteCache writeCache() {
        return device.map(BlockDevice::cache).orElse(BlockDevice.WriteCache.UNKNOWN);
    }

    /** Whether an option of the mount or the file system is set. */
    public boolean hasOption(String option) {
        return mount.map(m -> m.hasOption(option)).orElse(false)
                || ext4.map(e -> e.options().contains(option)).orElse(false);
    }

    /** The file system's name, as in the mount table. */
    public String typeName() {
        return mount.map(Mount::type)
                .orElseGet(() -> "type 0x" + Long.toHexString(space.typeMagic()));
    }
}
