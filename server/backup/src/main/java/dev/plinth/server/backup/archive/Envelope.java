package dev.plinth.server.backup.archive;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.StringJoiner;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * Compresses, encrypts and checksums one object of a backup, and undoes that for reading.
 *
 * <pre>
 *   "PLBK"  version  encrypted  key id  size of the content  zstd frame, or its encryption  CRC-32C
 *     4        1         1        4              4                                            4
 * </pre>
 *
 * <p>The checksum and the encryption also cover the object's name, so an object under another name
 * counts as damaged. Any thread may open objects. Only one may seal them, as it reuses a buffer.
 */
final class Envelope {
    private static final int MAGIC = 0x504C424B;
    private static final byte VERSION = 1;
    private static final int VERSION_AT = 4;
    private static final int ENCRYPTED_AT = 5;
    private static final int KEY_ID_AT = 6;
    private static final int SIZE_AT = 10;
    private static final int HEADER_BYTES = 14;
    private static final int CRC_BYTES = 4;

    /** An upper bound for the bytes that encryption adds: its nonce and tag. */
    private static final int ENCRYPTION_OVERHEAD_MAX = 64;

    /**
     * The highest possible compression ratio: a zstd block takes at least four bytes, and holds at
     * most 128 KiB.
     */
    private static final long RATIO_MAX = 32 << 10;

    private final Libraries libraries;
    private final @Nullable KeyFile keys;
    private byte[] buffer = {};

    Envelope(Libraries libraries, @Nullable KeyFile keys) {
        this.libraries = libraries;
        this.keys = keys;
    }

    void dropBuffer() {
        buffer = new byte[0];
    }

    /**
     * Turns content into an object that can be stored. The result is only valid until the next
     * call.
     */
    Chunk seal(String name, Chunk content) throws IOException {
        int length = content.length();
        int room =
                HEADER_BYTES
                        + libraries.compressedBytesMax(length)
                        + ENCRYPTION_OVERHEAD_MAX
                        + CRC_BYTES;
        if (buffer.length < room) {
            buffer = new byte[room + room / 4];
        }
        KeyFile.Key key = keys == null ? null : keys.keys().getFirst();
        ByteBuffer out = ByteBuffer.wrap(buffer).putInt(MAGIC).put(VERSION);
        out.put((byte) (key == null ? 0 : 1)).putInt(key == null ? 0 : key.id()).putInt(length);
        int end = HEADER_BYTES + libraries.compress(content.bytes(), length, buffer, HEADER_BYTES);
        if (key == null) {
            out.position(end);
        } else {
            try {
                byte[] frame = Arrays.copyOfRange(buffer, HEADER_BYTES, end);
                out.put(key.cipher().encrypt(frame, associatedData(name, buffer)));
            } catch (GeneralSecurityException e) {
                throw new IOException("cannot encrypt " + name + ": " + e.getMessage(), e);
            }
        }
        out.putInt(checksum(name, buffer, out.position()));
        return new Chunk(buffer, out.position());
    }

    /**
     * Returns the content of an object.
     *
     * @throws BadObjectException if it is damaged
     * @throws WrongKeyException if it is intact, but does not fit the given keys
     * @throws IOException if its version is unknown
     */
    byte[] open(String name, byte[] object) throws IOException {
        ByteBuffer in = ByteBuffer.wrap(object);
        int end = object.length - CRC_BYTES;
        if (end < HEADER_BYTES || in.getInt(0) != MAGIC) {
            throw new BadObjectException(name, "is damaged: it has no header");
        }
        int found = checksum(name, object, end);
        if (found != in.getInt(end)) {
            throw new BadObjectException(
                    name,
                    "is damaged: expected the checksum %08x, found %08x"
                            .formatted(in.getInt(end), found));
        }
        if (in.get(VERSION_AT) != VERSION) {
            throw new IOException(name + " was written by a newer release of Plinth");
        }
        byte[] frame = Arrays.copyOfRange(object, HEADER_BYTES, end);
        if (in.get(ENCRYPTED_AT) != 0) {
            frame = decrypt(name, in.getInt(KEY_ID_AT), frame, associatedData(name, object));
        } else if (keys != null) {
            // Otherwise, whoever can write to the target could replace an encrypted object.
            throw new WrongKeyException(name + " is not encrypted, but --key-file is given");
        }
        int length = in.getInt(SIZE_AT);
        if (length < 0 || length > RATIO_MAX * frame.length) {
            throw new BadObjectException(name, "is damaged: it claims " + length + " bytes");
        }
        try {
            return libraries.decompress(frame, length);
        } catch (IOException e) {
            throw new BadObjectException(name, "is damaged: " + e.getMessage());
        }
    }

    private byte[] decrypt(String name, int id, byte[] encrypted, byte[] associatedData)
            throws IOException {
        String messageStart = "%s is encrypted with the key %08x".formatted(name, id);
        if (keys == null) {
            throw new WrongKeyException(
                    messageStart + "; name the file with that key in --key-file");
        }
        StringJoiner others = new StringJoiner(", ");
        for (KeyFile.Key key : keys.keys()) {
            if (key.id() == id) {
                try {
                    return key.cipher().decrypt(encrypted, associatedData);
                } catch (GeneralSecurityException _) {
                    throw new BadObjectException(name, "was changed after it was encrypted");
                }
            }
            others.add(HexFormat.of().toHexDigits(key.id()));
        }
        throw new WrongKeyException(messageStart + ", but " + keys.path() + " only has " + others);
    }

    /**
     * Returns the data that the encryption authenticates without encrypting it: the object's header
     * and name.
     */
    private static byte[] associatedData(String name, byte[] object) {
        byte[] text = name.getBytes(UTF_8);
        return ByteBuffer.allocate(HEADER_BYTES + text.length)
                .put(object, 0, HEADER_BYTES)
                .put(text)
                .array();
    }

    private static int checksum(String name, byte[] object, int end) {
        CRC32C crc = new CRC32C();
        crc.update(name.getBytes(UTF_8));
        crc.update(object, 0, end);
        return (int) crc.getValue();
    }
}
