package dev.plinth.walio;

import dev.plinth.walio.frame.FrameBuffer;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.OpenFlag;
import dev.plinth.walio.io.PosixException;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.file.Path;

/**
 * Finds out whether the log can bypass the page cache (O_DIRECT) in a directory. The file system
 * may not support direct writes, or the device may need blocks of 8 or 16 KiB, while the log writes
 * blocks of 4 KiB. Newer kernels report this ({@code STATX_DIOALIGN}). Older ones do not, and some
 * file systems refuse a write although they allow the open, so this class also tries to write one
 * block. Stateless.
 */
final class DirectWrites {
    private static final System.Logger LOG = System.getLogger("dev.plinth.walio");
    private static final int BLOCK = FrameBuffer.BLOCK;

    private DirectWrites() {}

    /**
     * Tries a direct write to a temporary file in the directory, and returns whether it works. If
     * not, this logs the reason.
     */
    static boolean areSupported(Disk disk, Path directory) throws IOException {
        Path path = directory.resolve("probe-direct.tmp");
        try {
            String refusal = probeForRefusal(disk, path);
            if (!refusal.isEmpty()) {
                LOG.log(
                        System.Logger.Level.INFO,
                        "{0}: the log is written through the page cache: path={1}",
                        refusal,
                        directory);
            }
            return refusal.isEmpty();
        } finally {
            // A refused open may still have created the file.
            if (disk.exists(path)) {
                disk.unlink(path);
            }
        }
    }

    /** Tries a direct write. Returns why it is not possible, or an empty string if it is. */
    private static String probeForRefusal(Disk disk, Path path) throws IOException {
        boolean wasOpened = false;
        try (DiskFile file =
                        disk.open(
                                path,
                                Disk.OWNER_FILE,
                                OpenFlag.READ,
                                OpenFlag.WRITE,
                                OpenFlag.CREATE,
                                OpenFlag.DIRECT);
                Arena arena = Arena.ofConfined()) {
            wasOpened = true;
            int alignment = file.status().directAlignment();
            if (alignment > 0 && BLOCK % alignment != 0) {
                return "direct writes have to be multiples of " + alignment + " bytes";
            }
            // Align the write to one block but not to two, both in memory and in the file, because
            // the log's writes guarantee no more than that.
            file.pwrite(arena.allocate(2L * BLOCK, 2L * BLOCK).asSlice(BLOCK, BLOCK), BLOCK);
            return "";
        } catch (PosixException e) {
            return switch (e.errno()) {
                case EINVAL ->
                        wasOpened
                                ? "direct writes of " + BLOCK + " bytes are refused"
                                : "the file system has no direct writes";
                // A full disk does not rule out direct writes. The code that needs the space
                // reports it later.
                case ENOSPC, EDQUOT -> "";
                default -> throw e;
            };
        }
    }
}
