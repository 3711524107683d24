package dev.plinth.server.clients.encoding;

import com.google.protobuf.WireFormat;
import dev.plinth.api.etcdserverpb.Compare;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.server.state.apply.BackendQuota;
import dev.plinth.server.state.apply.RequestValidator;

/**
 * Recognizes the usual writes in their encoded form, so that they reach the log without being
 * decoded, and without the checks of {@link RequestValidator}. These are a put without options, and
 * a transaction that compares single keys and then puts, deletes or gets one key in each branch.
 *
 * <p>So it must accept only requests that the validator would accept, and only in exactly the
 * encoding that protobuf writes. It refuses nothing: everything else is decoded, and gets its error
 * there.
 *
 * <p>The scan skips the expected fields in their order. It does not advance over a field that is
 * missing or oddly encoded. So a request has nothing unexpected if the scan reaches its end.
 */
public final class FastPathWrite {
    /**
     * The result for all other requests. Those of the fast path get a summary, packed into a number
     * to save an object. The methods below read it.
     */
    public static final long NEEDS_DECODING = -1;

    /**
     * The low 40 bits of a summary are the write's charge against the database's quota. The bits
     * above tell what it contains.
     */
    private static final long CHARGE = (1L << 40) - 1;

    private static final long PUT = 1L << 40;
    private static final long LEASE = 1L << 41;
    private static final long DELETE = 1L << 42;
    private static final long GET = 1L << 43;

    private static final long EMPTY_PUT_CHARGE =
            BackendQuota.charge(PutRequest.getDefaultInstance());

    private static final int LENGTH_BYTES_MAX = 4;
    private static final int NUMBER_BYTES_MAX = 10;

    private FastPathWrite() {}

    /** See {@link BackendQuota#charge}. */
    public static long chargeBytes(long summary) {
        return summary & CHARGE;
    }

    public static boolean hasPut(long summary) {
        return (summary & PUT) != 0;
    }

    /** Whether a put names a lease. */
    public static boolean hasLease(long summary) {
        return (summary & LEASE) != 0;
    }

    /** Whether the response may contain a pair. It never has more. */
    public static boolean hasGet(long summary) {
        return (summary & GET) != 0;
    }

    /** The summary of a {@code PutRequest}. */
    public static long put(byte[] array, int start, int end) {
        int keyEnd = skipFilled(array, start, end, PutRequest.KEY_FIELD_NUMBER);
        int valueEnd = skipFilled(array, keyEnd, end, PutRequest.VALUE_FIELD_NUMBER);
        int leaseEnd = skipNumber(array, valueEnd, end, PutRequest.LEASE_FIELD_NUMBER);
        boolean hasLease = leaseEnd > valueEnd;
        // Protobuf leaves out a lease of 0, so a request that spells it out is encoded oddly.
        if (keyEnd == start || leaseEnd != end || (hasLease && array[valueEnd + 1] == 0)) {
            return NEEDS_DECODING;
        }
        int key = content(array, start);
        if (!RequestValidator.acceptsAnyPutOf(array, key, keyEnd)) {
            return NEEDS_DECODING;
        }
        int valueBytes = valueEnd == keyEnd ? 0 : valueEnd - content(array, keyEnd);
        return PUT | (hasLease ? LEASE : 0) | (EMPTY_PUT_CHARGE + (keyEnd - key) + valueBytes);
    }

    /**
     * The summary of a {@code TxnRequest}.
     *
     * @param operationsMax at most {@code --max-txn-ops}
     */
    public static long txn(byte[] array, int start, int end, int operationsMax) {
        int at = start;
        int compares = 0;
        for (int next;
                (next = skipFilled(array, at, end, TxnRequest.COMPARE_FIELD_NUMBER)) > at;
                at = next) {
            if (++compares > operationsMax || !isUsualCompare(array, content(array, at), next)) {
                return NEEDS_DECODING;
            }
        }
        int successEnd = skipFilled(array, at, end, TxnRequest.SUCCESS_FIELD_NUMBER);
        if (operationsMax < 1
                || skipFilled(array, successEnd, end, TxnRequest.FAILURE_FIELD_NUMBER) != end) {
            return NEEDS_DECODING;
        }
        long success = branch(array, at, successEnd);
        long failure = branch(array, successEnd, end);
        // NEEDS_DECODING has all bits set, so the result equals it if either branch does.
        long both = success | failure;
        if (both == NEEDS_DECODING || (both & (PUT | DELETE)) == 0) {
            return NEEDS_DECODING;
        }
        return (both & ~CHARGE) | Math.max(chargeBytes(success), chargeBytes(failure));
    }

    private static boolean isUsualCompare(byte[] array, int start, int end) {
        int at = skipEnum(array, start, end, Compare.RESULT_FIELD_NUMBER);
        at = skipEnum(array, at, end, Compare.TARGET_FIELD_NUMBER);
        int keyEnd = skipFilled(array, at, end, Compare.KEY_FIELD_NUMBER);
        // At most one operand follows. It is encoded also if it is zero or empty.
        return keyEnd > at
                && (skipNumber(array, keyEnd, end, Compare.MOD_REVISION_FIELD_NUMBER) == end
                        || skipNumber(array, keyEnd, end, Compare.CREATE_REVISION_FIELD_NUMBER)
                                == end
                        || skipNumber(array, keyEnd, end, Compare.VERSION_FIELD_NUMBER) == end
                        || skipNumber(array, keyEnd, end, Compare.LEASE_FIELD_NUMBER) == end
                        || skipBytes(array, keyEnd, end, Compare.VALUE_FIELD_NUMBER) == end);
    }

    /** The summary of the field with the only operation of a branch, if it has one. */
    private static long branch(byte[] array, int start, int end) {
        if (start == end) {
            return 0;
        }
        int at = content(array, start);
        if (skipFilled(array, at, end, RequestOp.REQUEST_PUT_FIELD_NUMBER) == end) {
            return put(array, content(array, at), end);
        }
        if (hasOnlyKey(array, at, end, RequestOp.REQUEST_RANGE_FIELD_NUMBER)) {
            return GET;
        }
        return hasOnlyKey(array, at, end, RequestOp.REQUEST_DELETE_RANGE_FIELD_NUMBER)
                ? DELETE
                : NEEDS_DECODING;
    }

    /**
     * Whether an operation is of the kind {@code field}, and has nothing but a key. A range and a
     * deletion have their key in the same field.
     */
    private static boolean hasOnlyKey(byte[] array, int at, int end, int field) {
        return skipFilled(array, at, end, field) == end
                && skipFilled(array, content(array, at), end, RangeRequest.KEY_FIELD_NUMBER) == end;
    }

    /** Skips an enum from 1 to 127. */
    private static int skipEnum(byte[] array, int at, int end, int field) {
        return skipNumber(array, at, end, field) == at + 2 && array[at + 1] != 0 ? at + 2 : at;
    }

    /**
     * Skips a varint field. Like the other skip methods, it returns the index after the field, or
     * {@code at} if the field is not there in its usual encoding.
     */
    private static int skipNumber(byte[] array, int at, int end, int field) {
        if (at == end || array[at] != field << 3) {
            return at;
        }
        int next = varintEnd(array, at + 1, Math.min(end, at + 1 + NUMBER_BYTES_MAX));
        boolean overflows = next == at + 1 + NUMBER_BYTES_MAX && array[next - 1] != 1;
        return next < 0 || overflows ? at : next;
    }

    /** Skips bytes or a message, unless they are empty. */
    private static int skipFilled(byte[] array, int at, int end, int field) {
        int next = skipBytes(array, at, end, field);
        return next == at + 2 ? at : next;
    }

    private static int skipBytes(byte[] array, int at, int end, int field) {
        if (at == end || array[at] != (field << 3 | WireFormat.WIRETYPE_LENGTH_DELIMITED)) {
            return at;
        }
        int content = varintEnd(array, at + 1, Math.min(end, at + 1 + LENGTH_BYTES_MAX));
        int length = 0;
        for (int i = content - 1; i > at; i--) {
            length = length << 7 | (array[i] & 0x7f);
        }
        return content < 0 || length > end - content ? at : content + length;
    }

    /** Where the content of a field begins that {@link #skipBytes} has skipped. */
    private static int content(byte[] array, int at) {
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
