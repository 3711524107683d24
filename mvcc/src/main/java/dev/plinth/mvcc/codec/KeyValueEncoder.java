package dev.plinth.mvcc.codec;

/**
 * Writes mvccpb.KeyValue in canonical proto3: fields in ascending order, without zero or empty
 * ones. All members, and etcd, must produce the same bytes, because they compare hashes of them.
 *
 * <pre>
 *   1 key bytes   2 create_revision   3 mod_revision   4 version   5 value bytes   6 lease
 * </pre>
 */
public final class KeyValueEncoder {
    // Protobuf tags: the field number times 8, plus 2 for bytes or 0 for a number.
    private static final int KEY_TAG = 0x0A;
    private static final int CREATE_REVISION_TAG = 0x10;
    private static final int MOD_REVISION_TAG = 0x18;
    private static final int VERSION_TAG = 0x20;
    private static final int VALUE_TAG = 0x2A;
    private static final int LEASE_TAG = 0x30;

    private KeyValueEncoder() {}

    /** Size of an encoded pair in bytes. */
    public static int size(
            byte[] key, long create, long mod, long version, byte[] value, long lease) {
        return size(key, create, mod, version, value.length, lease);
    }

    /** Size of an encoded pair whose value has this length. */
    public static int size(
            byte[] key, long create, long mod, long version, int valueLength, long lease) {
        long size =
                (long) bytesSize(key.length)
                        + numberSize(create)
                        + numberSize(mod)
                        + numberSize(version)
                        + bytesSize(valueLength)
                        + numberSize(lease);
        return Math.toIntExact(size);
    }

    /** Writes a pair. Returns the position after it. */
    public static int write(
            byte[] target,
            int at,
            byte[] key,
            long create,
            long mod,
            long version,
            byte[] value,
            long lease) {
        return write(target, at, key, create, mod, version, ValueBytes.of(value), lease);
    }

    /** Writes a pair. Returns the position after it. */
    public static int write(
            byte[] target,
            int at,
            byte[] key,
            long create,
            long mod,
            long version,
            ValueBytes value,
            long lease) {
        int position = writeBeforeValue(target, at, key, create, mod, version, value.length());
        if (value.length() > 0) {
            value.copyTo(target, position);
        }
        return writeAfterValue(target, position + value.length(), lease);
    }

    /** Writes what comes before the bytes of a pair's value. Returns the position after it. */
    public static int writeBeforeValue(
            byte[] target,
            int at,
            byte[] key,
            long create,
            long mod,
            long version,
            int valueLength) {
        int position = putBytes(target, at, KEY_TAG, key);
        position = putNumber(target, position, CREATE_REVISION_TAG, create);
        position = putNumber(target, position, MOD_REVISION_TAG, mod);
        position = putNumber(target, position, VERSION_TAG, version);
        // The value's tag and length are encoded like a number field, and omitted for length 0.
        return putNumber(target, position, VALUE_TAG, valueLength);
    }

    /** Writes what comes after the bytes of a pair's value. Returns the position after it. */
    public static int writeAfterValue(byte[] target, int at, long lease) {
        return putNumber(target, at, LEASE_TAG, lease);
    }

    /** Encodes a pair without its value and lease, for a keys-only range. */
    public static byte[] keyOnly(byte[] key, long create, long mod, long version) {
        byte[] target = new byte[size(key, create, mod, version, Bytes.EMPTY, /* lease= */ 0)];
        write(target, /* at= */ 0, key, create, mod, version, Bytes.EMPTY, /* lease= */ 0);
        return target;
    }

    /** Encodes the pair that the database stores for a deletion, which has only the key. */
    public static byte[] tombstone(byte[] key) {
        return keyOnly(key, /* create= */ 0, /* mod= */ 0, /* version= */ 0);
    }

    private static int bytesSize(int length) {
        return length == 0 ? 0 : 1 + Bytes.varintSize(length) + length;
    }

    private static int numberSize(long value) {
        return value == 0 ? 0 : 1 + Bytes.varintSize(value);
    }

    private static int putBytes(byte[] target, int at, int tag, byte[] bytes) {
        if (bytes.length == 0) {
            return at;
        }
        target[at] = (byte) tag;
        int position = Bytes.putVarint(target, at + 1, bytes.length);
        System.arraycopy(bytes, 0, target, position, bytes.length);
        return position + bytes.length;
    }

    static int putNumber(byte[] target, int at, int tag, long value) {
        if (value == 0) {
            return at;
        }
        target[at] = (byte) tag;
        return Bytes.putVarint(target, at + 1, value);
    }
}
