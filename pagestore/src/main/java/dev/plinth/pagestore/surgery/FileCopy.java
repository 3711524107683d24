package dev.plinth.pagestore.surgery;

import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.file.MetaMarks;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.OpenFlag;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.Objects;

/** Copies a database file, so that repairs change only the copy. */
public final class FileCopy {
    private static final int TRANSFER_BYTES = 1 << 20;
    private static final int MODE = 0666;

    private FileCopy() {}

    /**
     * Copies a file to a path that must not exist yet. The copy is durable on return. If copying
     * fails, the partial copy is deleted. The copy has no page checksums, because a repaired page
     * would fail the original's checksum.
     *
     * @throws SurgeryException if the path exists
     */
    public static void make(Disk disk, Path from, Path to) {
        try {
            if (disk.exists(to)) {
                throw new SurgeryException("output file \"" + to + "\" already exists");
            }
            try (DiskFile source = disk.open(from, /* mode= */ 0, OpenFlag.READ);
                    DiskFile target =
                            disk.open(
                                    to,
                                    MODE,
                                    OpenFlag.READ,
                                    OpenFlag.WRITE,
                                    OpenFlag.CREATE,
                                    OpenFlag.EXCLUSIVE)) {
                try {
                    copy(source, target);
                    disk.syncDirectory(
                            Objects.requireNonNull(to.toAbsolutePath().getParent(), "directory"));
                } catch (IOException e) {
                    disk.unlink(to);
                    throw e;
                }
            }
        } catch (IOException e) {
            throw new DatabaseException.Failed(from, "copy to " + to, e);
        }
    }

    private static void copy(DiskFile source, DiskFile target) throws IOException {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment buffer = arena.allocate(TRANSFER_BYTES);
            long position = 0;
            long read;
            while ((read = source.pread(buffer, position)) > 0) {
                target.pwrite(buffer.asSlice(0, read), position);
                position += read;
            }
            // Erase the marks that tie the meta pages to the original's checksums.
            MetaMarks.erase(target);
            target.fsync();
        }
    }
}
