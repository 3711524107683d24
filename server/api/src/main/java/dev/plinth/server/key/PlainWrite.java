package dev.plinth.server.key;

import java.util.Arrays;

/**
 * Parses the two most common write requests straight from their protobuf bytes, so that the server
 * need not create message objects for them:
 *
 * <ul>
 *   <li>a put of a key and a value, perhaps with a lease;
 *   <li>a <em>guarded</em> put: a transaction that makes such a put if the key has a certain mod or
 *       create revision, and otherwise does nothing or gets the key.
 * </ul>
 *
 * <p>It accepts only the usual encoding, with known fields in ascending order and each at most
 * once. An accepted request is called <em>plain</em>, and means the same to every protobuf parser.
 * The caller passes all other requests to a full parser. An object can be reused, but is not
 * thread-safe.
 */
public final class PlainWrite {
    // The fields' tags. Each is the field's number times 8, plus 2 if the field has a length.
    private static final int PUT_KEY = 0x0a;
    private static final int PUT_VALUE = 0x12;
    private static final int PUT_LEASE = 0x18;
    private static final int TXN_COMPARE = 0x0a;
    private static final int TXN_SUCCESS = 0x12;
    private static final int TXN_FAILURE = 0x1a;
    private static final int COMPARE_TARGET = 0x10;
    private static final int COMPARE_KEY = 0x1a;
    private static final int COMPARE_CREATE_REVISION = 0x28;
    private static final int COMPARE_MOD_REVISION = 0x30;
    private static final int OP_RANGE = 0x0a;
    private static final int OP_PUT = 0x12;
    private static final int RANGE_KEY = 0x0a;

    // Values of a comparison's target.
    private static final int TARGET_CREATE = 1;
    private static final int TARGET_MOD = 2;

    private static final byte[] NONE = {};

    private byte[] data = NONE;

    /** The position of the next byte to read. */
    private int at;

    /**
     * Turns false at the first unexpected byte. Parsing continues, but its results are not used.
     */
    private boolean isPlain;

    private int keyOffset;
    private int keyEnd;
    private int valueOffset;
    private int valueLength;
    private long lease;
    private boolean comparesMod;
    private long revision;

    /** Reads a {@code PutRequest}. Returns false if it is not a plain one. */
    public boolean readPut(byte[] array, int offset, int length) {
        begin(array, offset);
        readPutFields(offset + length);
        data = NONE;
        return isPlain;
    }

    /** Reads a {@code TxnRequest}. Returns false if it is not a guarded put. */
    public boolean readGuardedPut(byte[] array, int offset, int length) {
        begin(array, offset);
        int end = offset + length;
        int compareEnd = enterField(TXN_COMPARE, end);
        long target = readVarintField(COMPARE_TARGET, compareEnd);
        comparesMod = target == TARGET_MOD;
        int comparedKeyEnd = enterField(COMPARE_KEY, compareEnd);
        int comparedKeyOffset = at;
        at = comparedKeyEnd;
        revision =
                readVarintField(
                        comparesMod ? COMPARE_MOD_REVISION : COMPARE_CREATE_REVISION, compareEnd);
        isPlain &= at == compareEnd && (comparesMod || target == TARGET_CREATE);

        int successEnd = enterField(TXN_SUCCESS, end);
        isPlain &= enterField(OP_PUT, successEnd) == successEnd;
        readPutFields(successEnd);
        isPlain &= equalsPutKey(comparedKeyOffset, comparedKeyEnd);

        if (at < end) {
            // The failure branch may only be a get of the same key, without options.
            isPlain &= enterField(TXN_FAILURE, end) == end;
            isPlain &= enterField(OP_RANGE, end) == end;
            isPlain &= enterField(RANGE_KEY, end) == end;
            isPlain &= equalsPutKey(at, end);
        }
        data = NONE;
        return isPlain;
    }

    private void begin(byte[] array, int offset) {
        data = array;
        at = offset;
        isPlain = true;
    }

    private void readPutFields(int end) {
        keyEnd = enterField(PUT_KEY, end);
        keyOffset = at;
        at = keyEnd;
        int valueEnd = at < end && data[at] == PUT_VALUE ? enterField(PUT_VALUE, end) : at;
        valueOffset = at;
        valueLength = valueEnd - at;
        at = valueEnd;
        lease = readVarintField(PUT_LEASE, end);
        isPlain &= at == end && keyEnd > keyOffset;
    }

    private boolean equalsPutKey(int from, int to) {
        return Arrays.equals(data, from, to, data, keyOffset, keyEnd);
    }

    /**
     * Moves to the content of a field that must come next, and returns where the content ends.
     * Clears {@link #isPlain} if the field is missing or goes beyond {@code end}.
     */
    private int enterField(int tag, int end) {
        long length = at < end && data[at] == tag ? readVarintField(tag, end) : -1;
        if (length < 0 || length > end - at) {
            isPlain = false;
            return at;
        }
        return at + (int) length;
    }

    /** Reads the number after a tag. Returns 0 if that tag does not come next. */
    private long readVarintField(int tag, int end) {
        if (at >= end || data[at] != tag) {
            return 0;
        }
        at++;
        long value = 0;
        for (int shift = 0; shift < Long.SIZE && at < end; shift += 7) {
            byte next = data[at++];
            value |= (next & 0x7fL) << shift;
            if (next >= 0) {
                // A tenth byte must be 1, because parsers disagree about other values.
                isPlain &= shift < 63 || next == 1;
                return value;
            }
        }
        isPlain = false;
        return 0;
    }

    /** A copy of the key, from the array that was read. */
    public byte[] key(byte[] array) {
        return Arrays.copyOfRange(array, keyOffset, keyEnd);
    }

    /** Where the value is in the array that was read. */
    public int valueOffset() {
        return valueOffset;
    }

    public int valueLength() {
        return valueLength;
    }

    public long lease() {
        return lease;
    }

    /** Whether a guarded put compares the mod revision, and not the create revision. */
    public boolean comparesMod() {
        return comparesMod;
    }

    /** The revision that a guarded put expects; 0 if the key must not exist. */
    public long revision() {
        return revision;
    }
}
