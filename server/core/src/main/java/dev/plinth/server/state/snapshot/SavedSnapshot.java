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
 * Copies the database out of a file from {@code snapshot save}, and holds the checksum that was
 * computed and the one that the file contains.
 *
 * <pre>
 * snapshot file   database, a multiple of 512 bytes; 32 bytes SHA-256 of it (absent from a copy of a
 *                 member's own file)
 * </pre>
 */
public final class SavedSnapshot {
    private static final int GRAIN_BYTES = 512;
    private static final int CHECKSUM_BYTES = 32;
    private static final int BUFFER_BYTES = 1 << 20;

    /** Is told how many bytes of the database have been copied so far. */
    public interface Progress {
        void copied(long bytes) throws IOException;
    }

    private final byte[] found;
    private final byte @Nullable [] expected;

    private SavedSnapshot(byte[] found, byte @Nullable [] expected) {
        this.found = found;
        this.expected = expected;
    }

    /** Whether a snapshot file of this size has a database and a checksum. */
    public static boolean hasChecksum(long fileBytes) {
        return fileBytes > GRAIN_BYTES && fileBytes % GRAIN_BYTES == CHECKSUM_BYTES;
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
        boolean hasChecksum = read % GRAIN_BYTES == CHECKSUM_BYTES;
        int end = hasChecksum ? read - CHECKSUM_BYTES : read;
        out.write(buffer, 0, end);
        progress.copied(copied + end);
        return new SavedSnapshot(
                digest.digest(), hasChecksum ? Arrays.copyOfRange(buffer, end, read) : null);
    }

    /** The checksum of what was copied. */
    public byte[] found() {
        return found.clone();
    }

    /** The checksum in the file; null if it has none. */
    public byte @Nullable [] expected() {
        return expected == null ? null : expected.clone();
    }

    public static MessageDigest sha256() {
        try {
            return MessageDigest.getInstance("SHA-256");
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every Java has SHA-256", e);
        }
    }
}
