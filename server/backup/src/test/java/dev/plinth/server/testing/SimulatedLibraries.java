package dev.plinth.server.testing;

import dev.plinth.server.backup.archive.KeyFile;
import dev.plinth.server.backup.archive.Libraries;
import dev.plinth.server.backup.archive.S3Location;
import dev.plinth.server.backup.archive.Target;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.util.Arrays;
import java.util.List;

/**
 * Stands in for the backup's libraries, whose module depends on this one. It neither compresses nor
 * hides anything: the simulator only needs an object to open with no other key than its own.
 */
public final class SimulatedLibraries implements Libraries {
    /** A file with one key. */
    public KeyFile keyFile(byte id) {
        return new KeyFile(
                Path.of("key" + id), List.of(new KeyFile.Key(id, cipher(new byte[] {id}))));
    }

    @Override
    public int compressedBytesMax(int length) {
        return length;
    }

    @Override
    public int compress(byte[] plain, int length, byte[] out, int at) {
        System.arraycopy(plain, 0, out, at, length);
        return length;
    }

    @Override
    public byte[] decompress(byte[] frame, int length) {
        return frame;
    }

    @Override
    public Cipher cipher(byte[] key) {
        return new Cipher() {
            @Override
            public byte[] encrypt(byte[] plain, byte[] context) {
                byte[] marked = Arrays.copyOf(plain, plain.length + 1);
                marked[plain.length] = key[0];
                return marked;
            }

            @Override
            public byte[] decrypt(byte[] marked, byte[] context) throws GeneralSecurityException {
                if (marked[marked.length - 1] != key[0]) {
                    throw new GeneralSecurityException("another key");
                }
                return Arrays.copyOf(marked, marked.length - 1);
            }
        };
    }

    @Override
    public Target s3(S3Location location) {
        throw new UnsupportedOperationException();
    }
}
