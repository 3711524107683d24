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
 * <p>Because the validator is skipped, this class must accept only requests that the validator
 * would accept, and only in exactly the encoding that protobuf writes. This class reports no
 * errors: any other request is decoded and validated as usual.
 *
 * <p>The scan skips the expected fields in their order. It does not advance over a field that is
 * missing or oddly encoded. So a request has nothing unexpected if the scan reaches its end.
 */
public final class FastPathWrite {
    /**
     * The result of {@link #summarizePut} and {@link #summarizeTxn} for a request that cannot take
     * the fast path. Any other result is a <i>summary</i> of the request, packed into a number to
     * save an object. {@link #chargeBytes} and the methods named {@code has…} read it.
     */
    public static final long NEEDS_DECODING = -1;

    /**
     * The low 40 bits of a summary are the write's charge against the database's quota. The bits
     * above tell what it contains.
     */
    private static final long CHARGE_MASK = (1L << 40) - 1;

    private static final long HAS_PUT = 1L << 40;
    private static final long HAS_LEASE = 1L << 41;
    private static final long HAS_DELETE = 1L << 42;
    private static final long HAS_GET = 1L << 43;

    private static final long EMPTY_PUT_CHARGE =
            BackendQuota.chargeOf(PutRequest.getDefaultInstance());

    // The longest varints that the scan accepts for a field's length, and for a number.
    private static final int LENGTH_BYTES_MAX = 4;
    private static final int NUMBER_BYTES_MAX = 10;

    private FastPathWrite() {}

    /**
     * The bytes that the write counts against the database's quota; see {@link
     * BackendQuota#chargeOf}.
     */
    public static long chargeBytes(long summary) {
        return summary & CHARGE_MASK;
    }

    public static boolean hasPut(long summary) {
        return (summary & HAS_PUT) != 0;
    }

    /** Whether a put names a lease. */
    public static boolean hasLease(long summary) {
        return (summary & HAS_LEASE) != 0;
    }

    /** Whether a branch gets a key. The response then contains at most one key-value pair. */
    public static boolean hasGet(long summary) {
        return (summary & HAS_GET) != 0;
    }

    /**
     * Returns the summary of the encoded {@code PutRequest} from {@code start} to {@code end}, or
     * {@link #NEEDS_DECODING}.
     */
    public static long summarizePut(byte[] array, int start, int end) {
        int keyEnd = skipNonEmpty(array, start, end, PutRequest.KEY_FIELD_NUMBER);
        int valueEnd = skipNonEmpty(array, keyEnd, end, PutRequest.VALUE_FIELD_NUMBER);
        int leaseEnd = skipNumber(array, valueEnd, end, PutRequest.LEASE_FIELD_NUMBER);
        boolean hasLease = leaseEnd > valueEnd;
        // The key must be there, and nothing may follow the lease. Protobuf leaves out a lease of
        // 0, so a request that spells it out is encoded oddly.
        if (keyEnd == start || leaseEnd != end || (hasLease && array[valueEnd + 1] == 0)) {
            return NEEDS_DECODING;
        }
        int keyStart = contentStart(array, start);
        if (!RequestValidator.acceptsAnyPutOf(array, keyStart, keyEnd)) {
            return NEEDS_DECODING;
        }
        int valueBytes = valueEnd == keyEnd ? 0 : valueEnd - contentStart(array, keyEnd);
        return HAS_PUT
                | (hasLease ? HAS_LEASE : 0)
                | (EMPTY_PUT_CHARGE + (keyEnd - keyStart) + valueBytes);
    }

    /**
     * Returns the summary of the encoded {@code TxnRequest} from {@code start} to {@code end}, or
     * {@link #NEEDS_DECODING}.
     *
     * @param operationsMax the most compares that the fast path accepts; must not exceed {@code
     *     --max-txn-ops}
     */
    public static long summarizeTxn(byte[] array, int start, int end, int operationsMax) {
        int at = start;
        int compares = 0;
        for (int next;
                (next = skipNonEmpty(array, at, end, TxnRequest.COMPARE_FIELD_NUMBER)) > at;
                at = next) {
            if (++compares > operationsMax
                    || !isUsualCompare(array, contentStart(array, at), next)) {
                return NEEDS_DECODING;
            }
        }
        int successEnd = skipNonEmpty(array, at, end, TxnRequest.SUCCESS_FIELD_NUMBER);
        // Each branch may have one operation, if the limit allows any, and nothing may follow.
        if (operationsMax < 1
                || skipNonEmpty(array, successEnd, end, TxnRequest.FAILURE_FIELD_NUMBER) != end) {
            return NEEDS_DECODING;
        }
        long success = summarizeBranch(array, at, successEnd);
        long failure = summarizeBranch(array, successEnd, end);
        // NEEDS_DECODING has all bits set, so the result equals it if either branch does.
        long both = success | failure;
        // A transaction that neither puts nor deletes is a read, and is decoded too.
        if (both == NEEDS_DECODING || (both & (HAS_PUT | HAS_DELETE)) == 0) {
            return NEEDS_DECODING;
        }
        // The summary has the flags of both branches, and the larger of their charges.
        return (both & ~CHARGE_MASK) | Math.max(chargeBytes(success), chargeBytes(failure));
    }

    /** Whether an encoded compare is about a single key, and has nothing unexpected. */
    private static boolean isUsualCompare(byte[] array, int start, int end) {
        int at = skipEnum(array, start, end, Compare.RESULT_FIELD_NUMBER);
        at = skipEnum(array, at, end, Compare.TARGET_FIELD_NUMBER);
        int keyEnd = skipNonEmpty(array, at, end, Compare.KEY_FIELD_NUMBER);
        // At most one operand follows. It is encoded also if it is zero or empty.
        return keyEnd > at
                && (skipNumber(array, keyEnd, end, Compare.MOD_REVISION_FIELD_NUMBER) == end
                        || skipNumber(array, keyEnd, end, Compare.CREATE_REVISION_FIELD_NUMBER)
                                == end
                        || skipNumber(array, keyEnd, end, Compare.VERSION_FIELD_NUMBER) == end
                        || skipNumber(array, keyEnd, end, Compare.LEASE_FIELD_NUMBER) == end
                        || skipBytes(array, keyEnd, end, Compare.VALUE_FIELD_NUMBER) == end);
    }

    /**
     * Returns the summary of a branch, or {@link #NEEDS_DECODING}. The bytes are the field with the
     * branch's only operation, or are empty if it has none.
     */
    private static long summarizeBranch(byte[] array, int start, int end) {
        if (start == end) {
            return 0;
        }
        int at = contentStart(array, start);
        if (skipNonEmpty(array, at, end, RequestOp.REQUEST_PUT_FIELD_NUMBER) == end) {
            return summarizePut(array, contentStart(array, at), end);
        }
        if (hasOnlyKey(array, at, end, RequestOp.REQUEST_RANGE_FIELD_NUMBER)) {
            return HAS_GET;
        }
        return hasOnlyKey(array, at, end, RequestOp.REQUEST_DELETE_RANGE_FIELD_NUMBER)
                ? HAS_DELETE
                : NEEDS_DECODING;
    }

    /**
     * Whether an operation is of the kind {@code field}, and has nothing but a key. A range and a
     * deletion have their key in the same field.
     */
    private static boolean hasOnlyKey(byte[] array, int at, int end, int field) {
        return skipNonEmpty(array, at, end, field) == end
                && skipNonEmpty(array, contentStart(array, at), end, RangeRequest.KEY_FIELD_NUMBER)
                        == end;
    }

    /** Skips an enum field whose value is from 1 to 127, and so takes one byte after the tag. */
    private static int skipEnum(byte[] array, int at, int end, int field) {
        return skipNumber(array, at, end, field) == at + 2 && array[at + 1] != 0 ? at + 2 : at;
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
        // Decode the length, whose last byte has the highest bits.
        int length = 0;
        for (int i = contentStart - 1; i > at; i--) {
            length = length << 7 | (array[i] & 0x7f);
        }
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
