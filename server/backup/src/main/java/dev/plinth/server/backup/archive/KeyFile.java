package dev.plinth.server.backup.archive;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.hash.Hashing;
import dev.plinth.text.BoundedInput;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;

/**
 * The keys of an encrypted backup: one on each line, 32 bytes in base64 or hexadecimal. The first
 * one encrypts, and all of them decrypt. Immutable.
 */
public record KeyFile(Path path, List<Key> keys) {
    private static final int KEY_BYTES = 32;
    private static final int FILE_BYTES_MAX = 64 << 10;

    /**
     * One key.
     *
     * @param id the first four bytes of the key's SHA-256, by which an object names its key
     */
    public record Key(int id, Libraries.Cipher cipher) {}

    /**
     * Reads the file.
     *
     * @throws IOException with the file's name and the line, but never with its content
     */
    public static KeyFile read(Path path, Libraries libraries) throws IOException {
        byte[] content;
        try {
            content = BoundedInput.read(path, FILE_BYTES_MAX, "a file of keys");
        } catch (IOException e) {
            throw new IOException("cannot read " + path + ": " + Failures.reason(e), e);
        }
        // PowerShell writes UTF-16 with a byte order mark, which is FE FF or FF FE.
        boolean isUtf16 = content.length > 1 && (content[0] & content[1] & 0xFE) == 0xFE;
        String text = new String(content, isUtf16 ? StandardCharsets.UTF_16 : UTF_8);
        List<Key> keys = new ArrayList<>();
        int lineNumber = 0;
        for (String line : text.replace("\uFEFF", "").lines().map(String::strip).toList()) {
            lineNumber++;
            if (!line.isEmpty() && !line.startsWith("#")) {
                keys.add(parseKey(line, path + ", line " + lineNumber, libraries));
            }
        }
        if (keys.isEmpty()) {
            throw notAKey(path.toString());
        }
        return new KeyFile(path, List.copyOf(keys));
    }

    private static Key parseKey(String line, String place, Libraries libraries) throws IOException {
        byte[] key;
        try {
            key =
                    line.length() == 2 * KEY_BYTES
                            ? HexFormat.of().parseHex(line)
                            : Base64.getDecoder().decode(line);
        } catch (IllegalArgumentException _) {
            throw notAKey(place);
        }
        if (key.length != KEY_BYTES) {
            throw notAKey(place);
        }
        try {
            int id = ByteBuffer.wrap(Hashing.sha256().hashBytes(key).asBytes()).getInt();
            return new Key(id, libraries.cipher(key));
        } catch (GeneralSecurityException e) {
            throw new IOException(place + ": " + e.getMessage(), e);
        }
    }

    private static IOException notAKey(String place) {
        return new IOException(
                place
                        + ": expected a key of 32 bytes in base64 or hexadecimal, as \"openssl rand"
                        + " -base64 32\" prints it");
    }
}
