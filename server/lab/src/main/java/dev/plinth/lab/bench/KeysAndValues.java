package dev.plinth.lab.bench;

import com.google.protobuf.ByteString;
import java.util.random.RandomGenerator;

/**
 * Generates the same keys and values as etcd's benchmark tool. A key is a buffer of zeros that
 * starts with its number as a zig-zag varint. Values are random bytes.
 */
final class KeysAndValues {
    private KeysAndValues() {}

    /** The key with this number. A short key has room for only the low bits of a large number. */
    static ByteString key(long number, int bytes) {
        byte[] key = new byte[bytes];
        long rest = (number << 1) ^ (number >> 63);
        for (int i = 0; i < bytes; i++) {
            boolean isLast = (rest & ~0x7fL) == 0;
            key[i] = (byte) (isLast ? rest : (rest & 0x7f) | 0x80);
            if (isLast) {
                break;
            }
            rest >>>= 7;
        }
        return ByteString.copyFrom(key);
    }

    static ByteString randomValue(int bytes, RandomGenerator random) {
        byte[] value = new byte[bytes];
        random.nextBytes(value);
        return ByteString.copyFrom(value);
    }
}
