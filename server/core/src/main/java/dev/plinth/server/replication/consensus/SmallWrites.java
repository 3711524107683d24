package dev.plinth.server.replication.consensus;

import com.google.protobuf.WireFormat;
import dev.plinth.api.etcdserverpb.Compare;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;

/**
 * Recognizes the log entries that take little time to apply, whatever the database contains, so
 * that a socket thread may apply them itself, without a switch to the apply loop's thread. These
 * are puts, deletes and transactions of a few single keys. Their effect depends only on the key
 * index. They read a page of the database only for the response, on the member whose client waits.
 *
 * <p>Allocates nothing. Not thread-safe.
 */
public final class SmallWrites {
    static final int BYTES_MAX = 32 << 10;

    /** The most keys in a small write. Compares and the operations of both branches count. */
    static final int KEYS_MAX = 8;

    private static final byte[] NO_BYTES = {};

    /** The type of the protobuf message that is being scanned. */
    private enum Part {
        ENTRY,
        TXN,
        COMPARE,
        OPERATION,
        PUT,

        /** A read or a delete. Both have the end of their range in the same field. */
        RANGE
    }

    private byte[] data = NO_BYTES;
    private int at;
    private int keys;

    /** Whether these bytes are an {@code InternalRaftRequest} that is a small write. */
    public boolean isSmall(byte[] array, int offset, int length) {
        data = array;
        at = offset;
        keys = 0;
        boolean isSmall = length <= BYTES_MAX && scan(Part.ENTRY, offset + length) && keys > 0;
        data = NO_BYTES;
        return isSmall;
    }

    /**
     * Walks through the protobuf fields of one message, and returns whether all keep the write
     * small.
     */
    private boolean scan(Part part, int end) {
        while (at < end) {
            int tag = (int) varint(end);
            // This is the value of a varint field, or the length of a length-delimited one.
            long number = varint(end);
            int field = WireFormat.getTagFieldNumber(tag);
            int type = WireFormat.getTagWireType(tag);
            if (type == WireFormat.WIRETYPE_LENGTH_DELIMITED && number >= 0 && number <= end - at) {
                int next = at + (int) number;
                if (!allowsBytes(part, field, next)) {
                    return false;
                }
                at = next;
            } else if (type != WireFormat.WIRETYPE_VARINT || !allowsNumber(part, field, number)) {
                return false;
            }
        }
        return at == end;
    }

    /**
     * Whether a length-delimited field, whose content goes from the current position to {@code
     * end}, keeps the write small. The end of a range must be empty.
     */
    private boolean allowsBytes(Part part, int field, int end) {
        return switch (part) {
            case ENTRY ->
                    switch (field) {
                        case InternalRaftRequest.HEADER_FIELD_NUMBER -> true;
                        case InternalRaftRequest.PUT_FIELD_NUMBER -> scanKey(Part.PUT, end);
                        case InternalRaftRequest.DELETE_RANGE_FIELD_NUMBER ->
                                scanKey(Part.RANGE, end);
                        case InternalRaftRequest.TXN_FIELD_NUMBER -> scan(Part.TXN, end);
                        default -> false;
                    };
            case TXN ->
                    field == TxnRequest.COMPARE_FIELD_NUMBER
                            ? scanKey(Part.COMPARE, end)
                            : scan(Part.OPERATION, end);
            case OPERATION ->
                    switch (field) {
                        case RequestOp.REQUEST_PUT_FIELD_NUMBER -> scanKey(Part.PUT, end);
                        case RequestOp.REQUEST_RANGE_FIELD_NUMBER,
                                RequestOp.REQUEST_DELETE_RANGE_FIELD_NUMBER ->
                                scanKey(Part.RANGE, end);
                        default -> false;
                    };
            case COMPARE -> field != Compare.RANGE_END_FIELD_NUMBER || at == end;
            case RANGE -> field != RangeRequest.RANGE_END_FIELD_NUMBER || at == end;
            case PUT -> true;
        };
    }

    /** Counts one more key, and scans the message that names it. */
    private boolean scanKey(Part part, int end) {
        return ++keys <= KEYS_MAX && scan(part, end);
    }

    /**
     * Whether a varint field keeps the write small. The key index has neither values nor leases, so
     * comparing or keeping those would need a page of the database.
     */
    private static boolean allowsNumber(Part part, int field, long number) {
        return switch (part) {
            case COMPARE ->
                    field != Compare.TARGET_FIELD_NUMBER
                            || number == Compare.CompareTarget.MOD_VALUE
                            || number == Compare.CompareTarget.CREATE_VALUE
                            || number == Compare.CompareTarget.VERSION_VALUE;
            case PUT ->
                    number == 0
                            || (field != PutRequest.IGNORE_VALUE_FIELD_NUMBER
                                    && field != PutRequest.IGNORE_LEASE_FIELD_NUMBER);
            default -> true;
        };
    }

    /**
     * Reads a varint. If it is cut off, this moves {@code at} beyond the end, which makes the scan
     * fail.
     */
    private long varint(int end) {
        long number = 0;
        for (int shift = 0; at < end; shift += 7) {
            byte next = data[at++];
            number |= (long) (next & 0x7f) << shift;
            if (next >= 0) {
                return number;
            }
        }
        at = end + 1;
        return 0;
    }
}
