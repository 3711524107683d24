package dev.plinth.server.state.apply;

import com.google.protobuf.WireFormat;
import dev.plinth.api.etcdserverpb.Compare;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import java.util.Arrays;

/**
 * Reads the usual writes from their encoded form, without copies or message objects. A write is
 * <em>simple</em> if it is one of these:
 *
 * <ul>
 *   <li>a put of a key and a value, perhaps with a lease;
 *   <li>a <em>guarded</em> write, as Kubernetes sends it: a transaction that makes such a put, or
 *       deletes the key, if that key has a certain mod or create revision. Otherwise it does
 *       nothing, or gets the key.
 * </ul>
 *
 * <p>No write of a key that sets a prefix's quota is simple. So a simple write concerns one pair,
 * and a socket's thread may apply it.
 *
 * <p>A simple write reaches the log without the checks of {@link RequestValidator}, and {@link
 * Applier} executes its put without {@link TxnExecutor}. So this class accepts only requests that
 * the validator would accept, and only in exactly the encoding that protobuf writes, which means
 * the same to every parser. It reports no errors: any other request is decoded and validated.
 *
 * <p>The scan skips the expected fields in their order. It does not advance over a field that is
 * missing or oddly encoded. So a request has nothing unexpected if the scan reaches its end.
 *
 * <p>The getters describe the latest write, if it was simple. An object can be reused, and is not
 * thread-safe.
 */
public final class SimpleWrite {
    // The longest varints that the scan accepts for a field's length, and for a number.
    private static final int LENGTH_BYTES_MAX = 4;
    private static final int NUMBER_BYTES_MAX = 10;

    // Indexes in the array that was read.
    private int keyStart;
    private int keyEnd;
    private int valueStart;
    private int valueEnd;

    private long lease;
    private long expectedRevision;
    private boolean isPut;
    private boolean comparesMod;
    private boolean getsKeyOtherwise;

    /** Reads an encoded {@code PutRequest}. Returns whether it is simple. */
    public boolean readPut(byte[] array, int start, int end) {
        keyEnd = skipNonEmpty(array, start, end, PutRequest.KEY_FIELD_NUMBER);
        valueEnd = skipNonEmpty(array, keyEnd, end, PutRequest.VALUE_FIELD_NUMBER);
        if (keyEnd == start
                || skipNumber(array, valueEnd, end, PutRequest.LEASE_FIELD_NUMBER) != end) {
            return false;
        }
        keyStart = contentStart(array, start);
        valueStart = valueEnd == keyEnd ? valueEnd : contentStart(array, keyEnd);
        lease = numberOf(array, valueEnd, end);
        isPut = true;
        getsKeyOtherwise = false;
        // Protobuf leaves out a lease of 0, so a request that spells it out is encoded oddly.
        return (lease != 0 || valueEnd == end)
                && RequestValidator.acceptsAnyPutOf(array, keyStart, keyEnd);
    }

    /** Reads an encoded {@code TxnRequest}. Returns whether it is simple. */
    public boolean readTxn(byte[] array, int start, int end) {
        int compareEnd = skipNonEmpty(array, start, end, TxnRequest.COMPARE_FIELD_NUMBER);
        int successEnd = skipNonEmpty(array, compareEnd, end, TxnRequest.SUCCESS_FIELD_NUMBER);
        return compareEnd > start
                && successEnd > compareEnd
                && readSuccess(array, contentStart(array, compareEnd), successEnd)
                && readCompare(array, contentStart(array, start), compareEnd)
                && readFailure(array, successEnd, end);
    }

    private boolean readSuccess(byte[] array, int start, int end) {
        if (skipNonEmpty(array, start, end, RequestOp.REQUEST_PUT_FIELD_NUMBER) == end) {
            return readPut(array, contentStart(array, start), end);
        }
        keyStart = soleKeyStart(array, start, end, RequestOp.REQUEST_DELETE_RANGE_FIELD_NUMBER);
        keyEnd = end;
        valueStart = end;
        valueEnd = end;
        lease = 0;
        isPut = false;
        return keyStart >= 0 && !RequestValidator.isQuotaKey(array, keyStart, keyEnd);
    }

    /** The compare has no field for its result, which means that it tests for equality. */
    private boolean readCompare(byte[] array, int start, int end) {
        int targetEnd = skipNumber(array, start, end, Compare.TARGET_FIELD_NUMBER);
        long target = numberOf(array, start, targetEnd);
        comparesMod = target == Compare.CompareTarget.MOD_VALUE;
        int comparedEnd = skipNonEmpty(array, targetEnd, end, Compare.KEY_FIELD_NUMBER);
        int operand =
                comparesMod
                        ? Compare.MOD_REVISION_FIELD_NUMBER
                        : Compare.CREATE_REVISION_FIELD_NUMBER;
        // The operand is encoded also if it is zero.
        if ((!comparesMod && target != Compare.CompareTarget.CREATE_VALUE)
                || comparedEnd == targetEnd
                || comparedEnd == end
                || skipNumber(array, comparedEnd, end, operand) != end) {
            return false;
        }
        expectedRevision = numberOf(array, comparedEnd, end);
        return isKey(array, contentStart(array, targetEnd), comparedEnd);
    }

    /** Reads the rest of a transaction: nothing, or a failure branch that gets the key. */
    private boolean readFailure(byte[] array, int start, int end) {
        getsKeyOtherwise = start < end;
        if (!getsKeyOtherwise) {
            return true;
        }
        if (skipNonEmpty(array, start, end, TxnRequest.FAILURE_FIELD_NUMBER) != end) {
            return false;
        }
        int operation = contentStart(array, start);
        int key = soleKeyStart(array, operation, end, RequestOp.REQUEST_RANGE_FIELD_NUMBER);
        return key >= 0 && isKey(array, key, end);
    }

    private boolean isKey(byte[] array, int start, int end) {
        return Arrays.equals(array, start, end, array, keyStart, keyEnd);
    }

    /** False for a guarded deletion. */
    public boolean isPut() {
        return isPut;
    }

    /** The lease of the put; 0 for none. */
    public long lease() {
        return lease;
    }

    /** Whether the response contains the key's pair if the compare fails. */
    public boolean getsKeyOtherwise() {
        return getsKeyOtherwise;
    }

    /** The bytes that the write counts against the database's quota. */
    public long chargeBytes() {
        return isPut ? BackendQuota.chargeOf(keyEnd - keyStart, valueLength()) : 0;
    }

    /** A copy of the key, from the array that was read. */
    public byte[] key(byte[] array) {
        return Arrays.copyOfRange(array, keyStart, keyEnd);
    }

    /** Where the value is in the array that was read. */
    int valueOffset() {
        return valueStart;
    }

    int valueLength() {
        return valueEnd - valueStart;
    }

    /** Whether a guarded write compares the mod revision, and not the create revision. */
    boolean comparesMod() {
        return comparesMod;
    }

    /** The revision that a guarded write expects; 0 if the key must not exist. */
    long expectedRevision() {
        return expectedRevision;
    }

    /**
     * Where the key begins in an operation that is of the kind {@code field}, and has nothing but a
     * key; -1 for any other operation. A range and a deletion have their key in the same field.
     */
    private static int soleKeyStart(byte[] array, int start, int end, int field) {
        if (skipNonEmpty(array, start, end, field) != end) {
            return -1;
        }
        int key = contentStart(array, start);
        return skipNonEmpty(array, key, end, RangeRequest.KEY_FIELD_NUMBER) == end
                ? contentStart(array, key)
                : -1;
    }

    /** The value of the varint field from {@code start} to {@code end}; 0 if that is empty. */
    private static long numberOf(byte[] array, int start, int end) {
        // The first byte is the tag, and the last one has the highest bits.
        long number = 0;
        for (int at = end - 1; at > start; at--) {
            number = number << 7 | (array[at] & 0x7f);
        }
        return number;
    }

    /**
     * Skips a varint field. Like the other skip methods, it returns the index after the field, or
     * {@code at} if the field is not there in its usual encoding.
     */
    private static int skipNumber(byte[] array, int at, int end, int field) {
        // The tag is one byte: the field's number, and three bits for the wire type, which is 0.
        if (at == end || array[at] != field << 3) {
            return at;
        }
        int next = varintEnd(array, at + 1, Math.min(end, at + 1 + NUMBER_BYTES_MAX));
        // The tenth byte of a varint has room for only one of the 64 bits.
        boolean overflows = next == at + 1 + NUMBER_BYTES_MAX && array[next - 1] != 1;
        return next < 0 || overflows ? at : next;
    }

    /** Skips a field with bytes or a message, unless it is empty: only a tag and the length 0. */
    private static int skipNonEmpty(byte[] array, int at, int end, int field) {
        int next = skipBytes(array, at, end, field);
        return next == at + 2 ? at : next;
    }

    private static int skipBytes(byte[] array, int at, int end, int field) {
        if (at == end || array[at] != (field << 3 | WireFormat.WIRETYPE_LENGTH_DELIMITED)) {
            return at;
        }
        int contentStart = varintEnd(array, at + 1, Math.min(end, at + 1 + LENGTH_BYTES_MAX));
        int length = (int) numberOf(array, at, contentStart);
        return contentStart < 0 || length > end - contentStart ? at : contentStart + length;
    }

    /**
     * The index after the tag and the length of the field at {@code at}, which {@link #skipBytes}
     * must have accepted.
     */
    private static int contentStart(byte[] array, int at) {
        return varintEnd(array, at + 1, array.length);
    }

    /**
     * The index after a varint; -1 if it does not end before {@code end}, or is longer than it has
     * to be.
     */
    private static int varintEnd(byte[] array, int start, int end) {
        for (int at = start; at < end; at++) {
            if (array[at] >= 0) {
                return array[at] == 0 && at > start ? -1 : at + 1;
            }
        }
        return -1;
    }
}
