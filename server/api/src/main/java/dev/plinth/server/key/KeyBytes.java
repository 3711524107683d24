package dev.plinth.server.key;

import com.google.protobuf.ByteString;

/** Constants and calculations for keys in etcd's requests. */
public final class KeyBytes {
    /**
     * A single zero byte. It is the smallest key. Appended to a key, it makes the next larger key.
     * As the end of a range, it means that the range has no end.
     */
    public static final ByteString ZERO = ByteString.copyFrom(new byte[1]);

    private KeyBytes() {}

    /**
     * Returns the end (exclusive) of the range that contains all keys with a prefix; {@link #ZERO}
     * if that range has no end.
     */
    public static ByteString prefixEnd(ByteString prefix) {
        byte[] bytes = prefix.toByteArray();
        for (int i = bytes.length - 1; i >= 0; i--) {
            if (bytes[i] != (byte) 0xFF) {
                bytes[i]++;
                return ByteString.copyFrom(bytes, 0, i + 1);
            }
        }
        return ZERO;
    }
}
