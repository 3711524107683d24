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
 * index. Only building their response may read a database page, and only the member with the
 * waiting client does that.
 *
 * <p>Allocates nothing. Not thread-safe.
 */
public final class SmallWrites {
    static final int BYTES_MAX = 32 << 10;

    /** The most keys in a small write. Compares and the operations of both branches count. */
    static final int KEYS_MAX = 8;

    private static final byte[] NO_BYTES = {};

    /** The type of the protobuf message that is being scanned. */
    private enum MessageKind {
        ENTRY,
        TXN,
        COMPARE,
        OPERATION,
        PUT,

        /** A read or a delete. Both have the end of their range in the same field. */
        RANGE
    }

    private byte[] data = NO_BYTES;
    private int position;
    private int keyCount;

    /** Whether these bytes are an {@code InternalRaftRequest} that is a small write. */
    public boolean isSmall(byte[] array, int offset, int length) {
        data = array;
        position = offset;
        keyCount = 0;
        boolean isSmall =
                length <= BYTES_MAX && scan(MessageKind.ENTRY, offset + length) && keyCount > 0;
        data = NO_BYTES;
        return isSmall;
    }

    /**
     * Walks through the protobuf fields of one message, and returns whether all keep the write
     * small.
     */
    private boolean scan(MessageKind kind, int end) {
        while (position < end) {
            int tag = (int) readVarint(end);
            // This is the value of a varint field, or the length of a length-delimited one.
            long number = readVarint(end);
            int field = WireFormat.getTagFieldNumber(tag);
            int type = WireFormat.getTagWireType(tag);
            if (type == WireFormat.WIRETYPE_LENGTH_DELIMITED
                    && number >= 0
                    && number <= end - position) {
                int next = position + (int) number;
                if (!allowsLengthDelimitedField(kind, field, next)) {
                    return false;
                }
                position = next;
            } else if (type != WireFormat.WIRETYPE_VARINT
                    || !allowsVarintField(kind, field, number)) {
                return false;
            }
        }
        return position == end;
    }

    /**
     * Whether a length-delimited field, whose content goes from the current position to {@code
     * end}, keeps the write small. A {@code range_end} field must be empty.
     */
    private boolean allowsLengthDelimitedField(MessageKind kind, int field, int end) {
        return switch (kind) {
            case ENTRY ->
                    switch (field) {
                        case InternalRaftRequest.HEADER_FIELD_NUMBER -> true;
                        case InternalRaftRequest.PUT_FIELD_NUMBER -> scanKey(MessageKind.PUT, end);
                        case InternalRaftRequest.DELETE_RANGE_FIELD_NUMBER ->
                                scanKey(MessageKind.RANGE, end);
                        case InternalRaftRequest.TXN_FIELD_NUMBER -> scan(MessageKind.TXN, end);
                        default -> false;
                    };
            case TXN ->
                    field == TxnRequest.COMPARE_FIELD_NUMBER
                            ? scanKey(MessageKind.COMPARE, end)
                            : scan(MessageKind.OPERATION, end);
            case OPERATION ->
                    switch (field) {
                        case RequestOp.REQUEST_PUT_FIELD_NUMBER -> scanKey(MessageKind.PUT, end);
                        case RequestOp.REQUEST_RANGE_FIELD_NUMBER,
                                RequestOp.REQUEST_DELETE_RANGE_FIELD_NUMBER ->
                                scanKey(MessageKind.RANGE, end);
                        default -> false;
                    };
            case COMPARE -> field != Compare.RANGE_END_FIELD_NUMBER || position == end;
            case RANGE -> field != RangeRequest.RANGE_END_FIELD_NUMBER || position == end;
            case PUT -> true;
        };
    }

    /** Counts one more key, and scans the message that names it. */
    private boolean scanKey(MessageKind kind, int end) {
        return ++keyCount <= KEYS_MAX && scan(kind, end);
    }

    /**
     * Whether a varint field keeps the write small. The key index has neither values nor leases, so
     * comparing or keeping those would need a page of the database.
     */
    private static boolean allowsVarintField(MessageKind kind, int field, long number) {
        return switch (kind) {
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
     * Reads a varint. If it is cut off, this moves {@code position} beyond the end, which makes the
     * scan fail.
     */
    private long readVarint(int end) {
        long number = 0;
        for (int shift = 0; position < end; shift += 7) {
            byte next = data[position++];
            number |= (long) (next & 0x7f) << shift;
            if (next >= 0) {
                return number;
            }
        }
        position = end + 1;
        return 0;
    }
}
