package dev.plinth.server.backup.archive;

import dev.plinth.server.boot.extension.LibraryFolder;
import java.io.IOException;
import java.security.GeneralSecurityException;
import java.util.ServiceLoader;

/**
 * The compression, encryption and S3 client that a backup takes from third-party libraries. The
 * module {@code server/backup-libraries} implements this. Its jars are on no class path, so they
 * cost nothing without a backup. Any thread.
 */
public interface Libraries {
    /**
     * Authenticated encryption with one key. The context is the associated data: it is
     * authenticated too, but is not part of the result.
     */
    interface Cipher {
        byte[] encrypt(byte[] plain, byte[] context) throws GeneralSecurityException;

        /** Fails unless key and context are those of the encryption, and no byte has changed. */
        byte[] decrypt(byte[] encrypted, byte[] context) throws GeneralSecurityException;
    }

    /** The room that {@link #compress} needs for so many bytes. */
    int compressedBytesMax(int length);

    /** Writes one zstd frame to {@code out}, starting at {@code at}. Returns its size. */
    int compress(byte[] plain, int length, byte[] out, int at);

    /** Reads a zstd frame whose content has exactly {@code length} bytes. */
    byte[] decompress(byte[] frame, int length) throws IOException;

    /** A cipher for a key of 32 bytes. */
    Cipher cipher(byte[] key) throws GeneralSecurityException;

    /** Opens a target without contacting it. */
    Target s3(S3Location location) throws IOException;

    /** Finds the implementation on the class path, or else in the folder {@code lib/backup}. */
    static Libraries load() throws IOException {
        LibraryFolder folder = LibraryFolder.named("backup");
        return ServiceLoader.load(Libraries.class, folder.loader())
                .findFirst()
                .orElseThrow(() ->
                        new IOException(
                                "plinth-backup is neither on the class path nor in "
                                        + folder.path()));
    }
}
