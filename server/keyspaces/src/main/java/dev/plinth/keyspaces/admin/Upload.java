package dev.plinth.keyspaces.admin;

import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.OpenFlag;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.ValueLayout;
import java.nio.file.Path;

/**
 * An operator's upload of a snapshot, which goes into a temporary file. Closing it deletes the
 * file. Thread-safe.
 */
final class Upload implements Transfers.OpenTransfer {
    private static final int MODE = 0600;

    private final Disk disk;
    private final DiskFile file;
    private final SnapshotDigest digest;
    private final long totalBytes;
    private volatile long missingBytes;
    private boolean isVerified;
    private boolean isClosed;

    Upload(Disk disk, Path path, long totalBytes) throws IOException {
        this.disk = disk;
        this.totalBytes = totalBytes;
        this.missingBytes = totalBytes;
        this.digest = new SnapshotDigest(totalBytes);
        this.file = disk.open(path, MODE, OpenFlag.WRITE, OpenFlag.CREATE, OpenFlag.EXCLUSIVE);
    }

    Path path() {
        return file.path();
    }

    @Override
    public long totalBytes() {
        return totalBytes;
    }

    /**
     * Returns the number of bytes that have yet to arrive. It is not synchronized, because {@link
     * #write} may hold the lock for a long time while the disk syncs or is throttled.
     */
    long missingBytes() {
        return missingBytes;
    }

    /** Whether the upload is complete, and its checksum is right. */
    synchronized boolean isVerified() {
        return isVerified;
    }

    synchronized void write(long offset, byte[] piece) throws IOException {
        if (isClosed) {
            throw new IOException("the upload has ended");
        }
        if (offset != digest.seenBytes() || piece.length == 0 || piece.length > missingBytes()) {
            throw new IOException(
                    "expected up to %s bytes at offset %s, not %s bytes at offset %s"
                            .formatted(missingBytes(), digest.seenBytes(), piece.length, offset));
        }
        try (Arena arena = Arena.ofConfined()) {
            file.pwrite(arena.allocateFrom(ValueLayout.JAVA_BYTE, piece), offset);
        }
        digest.add(piece);
        missingBytes = digest.missingBytes();
        isVerified = missingBytes() == 0 && digest.matches();
        if (missingBytes() == 0 && !isVerified) {
            throw new IOException("the snapshot is damaged: its content does not have its SHA-256");
        }
    }

    @Override
    public synchronized void close() throws IOException {
        if (!isClosed) {
            isClosed = true;
            try (file) {
                if (disk.exists(path())) {
                    disk.unlink(path());
                }
            }
        }
    }
}
