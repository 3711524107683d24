package dev.plinth.walio.snap;

import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.OpenFlag;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.HexFormat;

/**
 * A database that is being received from the leader. It has a temporary name until it is complete,
 * and is then kept or deleted. Only one thread at a time may use it.
 */
public final class ReceivedDatabase implements AutoCloseable {
    private static final System.Logger LOG = System.getLogger("dev.plinth.walio.snap");

    private final Disk disk;
    private final Path directory;
    private final Path temporary;
    private final DiskFile file;
    private long size;
    private boolean isKept;

    ReceivedDatabase(Disk disk, Path directory, Path temporary) throws IOException {
        this.disk = disk;
        this.directory = directory;
        this.temporary = temporary;
        this.file =
                disk.open(
                        temporary,
                        Disk.OWNER_FILE,
                        OpenFlag.WRITE,
                        OpenFlag.CREATE,
                        OpenFlag.EXCLUSIVE);
    }

    /** Appends bytes from native memory. */
    public void write(MemorySegment bytes) throws IOException {
        file.pwrite(bytes, size);
        size += bytes.byteSize();
    }

    /** Number of bytes received so far. */
    public long size() {
        return size;
    }

    /**
     * Durably gives the complete database its final name, {@code INDEX.snap.db}. If that file
     * already exists, it stays, and {@link #close} deletes the new one.
     *
     * @param index the index of the leader's snapshot
     */
    public void keep(long index) throws IOException {
        file.fsync();
        Path target = directory.resolve(HexFormat.of().toHexDigits(index) + ".snap.db");
        if (disk.exists(target)) {
            return;
        }
        disk.rename(temporary, target);
        isKept = true;
        disk.syncDirectory(directory);
        LOG.log(
                System.Logger.Level.INFO,
                "saved database snapshot to disk: path={0}, bytes={1}",
                target,
                Long.toString(size));
    }

    /** Closes the file, and deletes it unless it was kept. */
    @Override
    public void close() throws IOException {
        file.close();
        if (!isKept && disk.exists(temporary)) {
            disk.unlink(temporary);
        }
    }
}
