package dev.plinth.server.backup.libraries;

import com.google.crypto.tink.Aead;
import com.google.crypto.tink.subtle.AesGcmJce;
import dev.plinth.server.backup.archive.Libraries;
import dev.plinth.server.backup.archive.S3Location;
import dev.plinth.server.backup.archive.Target;
import io.airlift.compress.zstd.ZstdCompressor;
import io.airlift.compress.zstd.ZstdDecompressor;
import java.io.IOException;
import java.security.GeneralSecurityException;

/**
 * Implements the backup's {@link Libraries} with zstd from aircompressor, AES-256-GCM from Tink,
 * and S3 from the AWS SDK. None of them has native code, so none needs a temporary directory or
 * holds up the garbage collector.
 */
public final class BackupLibraries implements Libraries {
    private final ZstdCompressor compressor = new ZstdCompressor();

    /** For the service loader. */
    public BackupLibraries() {}

    @Override
    public int compressedBytesMax(int length) {
        return compressor.maxCompressedLength(length);
    }

    @Override
    public int compress(byte[] plain, int length, byte[] out, int outOffset) {
        return compressor.compress(plain, 0, length, out, outOffset, out.length - outOffset);
    }

    @Override
    public byte[] decompress(byte[] frame, int plainLength) throws IOException {
        byte[] plain = new byte[plainLength];
        try {
            int found =
                    new ZstdDecompressor()
                            .decompress(frame, 0, frame.length, plain, 0, plainLength);
            if (found != plainLength) {
                throw new IOException("expected " + plainLength + " bytes, found " + found);
            }
            return plain;
        } catch (RuntimeException e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    @Override
    public Cipher cipher(byte[] key) throws GeneralSecurityException {
        Aead aead = new AesGcmJce(key);
        return new Cipher() {
            @Override
            public byte[] encrypt(byte[] plain, byte[] associatedData)
                    throws GeneralSecurityException {
                return aead.encrypt(plain, associatedData);
            }

            @Override
            public byte[] decrypt(byte[] encrypted, byte[] associatedData)
                    throws GeneralSecurityException {
                return aead.decrypt(encrypted, associatedData);
            }
        };
    }

    @Override
    public Target s3(S3Location location) throws IOException {
        return new S3Target(location);
    }
}
