package dev.plinth.keyspaces.admin;

import dev.plinth.server.state.snapshot.SavedSnapshot;
import java.security.MessageDigest;

/**
 * Hashes a snapshot file piece by piece, and compares the result with the SHA-256 at the file's
 * end.
 */
public final class SnapshotDigest {
    public static final int CHECKSUM_BYTES = 32;

    private final MessageDigest digest = SavedSnapshot.sha256();
    private final byte[] checksum = new byte[CHECKSUM_BYTES];
    private final long totalBytes;
    private long seenBytes;

    public SnapshotDigest(long totalBytes) {
        this.totalBytes = totalBytes;
    }

    /** Takes the next piece, which must not be longer than {@link #missingBytes}. */
    public void add(byte[] piece) {
        long bodyBytes = totalBytes - CHECKSUM_BYTES;
        // The piece may end with part of the checksum, which is kept instead of hashed.
        int bytesToHash = Math.clamp(bodyBytes - seenBytes, 0, piece.length);
        digest.update(piece, 0, bytesToHash);
        if (bytesToHash < piece.length) {
            int offset = (int) (seenBytes + bytesToHash - bodyBytes);
            System.arraycopy(piece, bytesToHash, checksum, offset, piece.length - bytesToHash);
        }
        seenBytes += piece.length;
    }

    public long seenBytes() {
        return seenBytes;
    }

    public long missingBytes() {
        return totalBytes - seenBytes;
    }

    /**
     * Returns whether the file is complete and its checksum is right. Call this once, after the
     * last piece.
     */
    public boolean matches() {
        return missingBytes() == 0 && MessageDigest.isEqual(digest.digest(), checksum);
    }
}
