package dev.plinth.server.replication.consensus;

import com.google.protobuf.WireFormat;
import dev.plinth.api.etcdserverpb.Compare;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RequestHeader;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.mvcc.quota.NamespaceQuotas;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;

/**
 * Recognizes the log entries that take little time to apply, whatever the database contains, so
 * that a socket thread may apply them itself, without a switch to the apply loop's thread. These
 * are puts, deletes and transactions of a few single keys. They read at most the current pairs of
 * these keys: for the response, at the member with the waiting client, and for prefix quotas. After
 * a scan, this class tells which keys those are.
 *
 * <p>A scan allocates nothing. Not thread-safe.
 */
public final class SmallWrites {
    static final int BYTES_MAX = 32 << 10;

    /** The most keys in a small write. Compares and the operations of both branches count. */
    static final int KEYS_MAX = 8;

    private static final byte[] NO_BYTES = {};
    private static final byte[] QUOTA_PREFIX =
            NamespaceQuotas.SPACE.getBytes(StandardCharsets.UTF_8);

    /** The type of the protobuf message that is being scanned. */
    private enum MessageKind {
        ENTRY,
        HEADER,
        TXN,
        COMPARE,
        OPERATION,
        PUT,
        RANGE,
        DELETE
    }

    private byte[] data = NO_BYTES;
    private int position;
    private int keyCount;
    private long headerId;
    private long legacyId;

    // For each key: where it begins and ends in the entry's array.
    private final int[] keyStarts = new int[KEYS_MAX];
    private final int[] keyEnds = new int[KEYS_MAX];

    // One bit for each key.
    private int changedKeys;
    private int returnedKeys;

    /** Whether these bytes are an {@code InternalRaftRequest} that is a small write. */
    public boolean isSmall(byte[] array, int offset, int length) {
        data = array;
        position = offset;
        keyCount = 0;
        headerId = 0;
        legacyId = 0;
        changedKeys = 0;
        returnedKeys = 0;
        boolean isSmall =
                length <= BYTES_MAX && scan(MessageKind.ENTRY, offset + length) && keyCount > 0;
        data = NO_BYTES;
        return isSmall;
    }

    /** How many keys the small write that was scanned last names. */
    int keyCount() {
        return keyCount;
    }

    /** A copy of one of these keys, from the array that was scanned. */
    byte[] key(int index, byte[] array) {
        return Arrays.copyOfRange(array, keyStarts[index], keyEnds[index]);
    }

    /** Whether the write may put or delete this key. */
    boolean changesKey(int index) {
        return (changedKeys & 1 << index) != 0;
    }

    /** Whether the response may contain this key's stored pair. */
    boolean returnsPair(int index) {
        return (returnedKeys & 1 << index) != 0;
    }

    long requestId() {
        return legacyId != 0 ? legacyId : headerId;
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
            } else {
                noteVarintField(kind, field, number);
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
                        case InternalRaftRequest.HEADER_FIELD_NUMBER ->
                                scan(MessageKind.HEADER, end);
                        case InternalRaftRequest.PUT_FIELD_NUMBER -> scanKey(MessageKind.PUT, end);
                        case InternalRaftRequest.DELETE_RANGE_FIELD_NUMBER ->
                                scanKey(MessageKind.DELETE, end);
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
                        case RequestOp.REQUEST_RANGE_FIELD_NUMBER ->
                                scanKey(MessageKind.RANGE, end);
                        case RequestOp.REQUEST_DELETE_RANGE_FIELD_NUMBER ->
                                scanKey(MessageKind.DELETE, end);
                        default -> false;
                    };
            case COMPARE -> field != Compare.RANGE_END_FIELD_NUMBER || position == end;
            // These three have their key in the same field. The first two also share the range's
            // end.
            case RANGE, DELETE ->
                    field == RangeRequest.KEY_FIELD_NUMBER
                            ? noteKey(end)
                            : field != RangeRequest.RANGE_END_FIELD_NUMBER || position == end;
            case PUT -> field != PutRequest.KEY_FIELD_NUMBER || noteKey(end);
            case HEADER -> true;
        };
    }

    /**
     * Notes where the current key is. A new quota is not small: it reads all keys of its prefix.
     */
    private boolean noteKey(int end) {
        keyStarts[keyCount - 1] = position;
        keyEnds[keyCount - 1] = end;
        int prefixEnd = Math.min(end, position + QUOTA_PREFIX.length);
        return !Arrays.equals(data, position, prefixEnd, QUOTA_PREFIX, 0, QUOTA_PREFIX.length);
    }

    /** Counts one more key, and scans the message that names it. */
    private boolean scanKey(MessageKind kind, int end) {
        if (keyCount == KEYS_MAX) {
            return false;
        }
        keyStarts[keyCount] = 0;
        keyEnds[keyCount] = 0;
        if (kind == MessageKind.RANGE) {
            returnedKeys |= 1 << keyCount;
        } else if (kind != MessageKind.COMPARE) {
            changedKeys |= 1 << keyCount;
        }
        keyCount++;
        return scan(kind, end);
    }

    /** Notes the request's ID, and which previous pairs it asks for. */
    private void noteVarintField(MessageKind kind, int field, long number) {
        if (kind == MessageKind.HEADER && field == RequestHeader.ID_FIELD_NUMBER) {
            headerId = number;
        } else if (kind == MessageKind.ENTRY && field == InternalRaftRequest.ID_FIELD_NUMBER) {
            legacyId = number;
        } else if ((kind == MessageKind.PUT && field == PutRequest.PREV_KV_FIELD_NUMBER)
                || (kind == MessageKind.DELETE
                        && field == DeleteRangeRequest.PREV_KV_FIELD_NUMBER)) {
            returnedKeys |= 1 << (keyCount - 1);
        }
    }

    /**
     * Whether a varint field keeps the write small. The key index has neither values nor leases, so
     * comparing or keeping those would need a page of the database. So would an older revision.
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
            case RANGE -> field != RangeRequest.REVISION_FIELD_NUMBER || number == 0;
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
