package dev.plinth.server.state.snapshot;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.security.DigestOutputStream;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Copies the database out of a file from {@code snapshot save}. An instance is the result of that:
 * the computed checksum, and the one that the file contains.
 *
 * <p>The file has the database, whose size is a multiple of 512 bytes, followed by its SHA-256 of
 * 32 bytes. A plain copy of a member's database file has no checksum.
 */
public final class SavedSnapshot {
    private static final int BLOCK_BYTES = 512;
    private static final int CHECKSUM_BYTES = 32;
    private static final int BUFFER_BYTES = 1 << 20;

    /** Is told how many bytes of the database have been copied so far. */
    public interface Progress {
        void copied(long bytes) throws IOException;
    }

    private final byte[] computedChecksum;
    private final byte @Nullable [] storedChecksum;

    private SavedSnapshot(byte[] computedChecksum, byte @Nullable [] storedChecksum) {
        this.computedChecksum = computedChecksum;
        this.storedChecksum = storedChecksum;
    }

    /** Whether a snapshot file of this size has a database and a checksum. */
    public static boolean hasChecksum(long fileBytes) {
        return fileBytes > BLOCK_BYTES && fileBytes % BLOCK_BYTES == CHECKSUM_BYTES;
    }

    /** Copies the database out of the file. The caller compares the checksums. */
    public static SavedSnapshot copy(InputStream file, OutputStream database, Progress progress)
            throws IOException {
        MessageDigest digest = sha256();
        OutputStream out = new DigestOutputStream(database, digest);
        byte[] buffer = new byte[BUFFER_BYTES];
        long copied = 0;
        int read;
        while ((read = file.readNBytes(buffer, 0, BUFFER_BYTES)) == BUFFER_BYTES) {
            out.write(buffer);
            copied += read;
            progress.copied(copied);
        }
        // The database and the buffer are multiples of 512 bytes, so the last read contains the
        // whole checksum.
        boolean hasChecksum = read % BLOCK_BYTES == CHECKSUM_BYTES;
        int end = hasChecksum ? read - CHECKSUM_BYTES : read;
        out.write(buffer, 0, end);
        progress.copied(copied + end);
        return new SavedSnapshot(
                digest.digest(), hasChecksum ? Arrays.copyOfRange(buffer, end, read) : null);
    }

    /** The checksum of what was copied. */
    public byte[] computedChecksum() {
        return computedChecksum.clone();
    }

    /** The checksum in the file; null if it has none. */
    public byte @Nullable [] storedChecksum() {
        return storedChecksum == null ? null : storedChecksum.clone();
    }

    public static MessageDigest sha256() {
        try {
            return MessageDigest.getInstance("SHA-256");
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every Java has SHA-256", e);
        }
    }
}
