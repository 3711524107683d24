package dev.plinth.server.clients.encoding;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.WireFormat;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.state.apply.RequestValidator;
import dev.plinth.server.state.result.RefusedException;
import java.io.IOException;

/**
 * Rejects large transactions with too many operations before they are decoded. A request of 2 MB
 * can contain hundreds of thousands of operations, and the decoded objects need several times its
 * size. Without this check, a client could keep the garbage collector busy with requests that are
 * rejected anyway.
 *
 * <p>It checks nothing else. {@link RequestValidator} applies the same limit again, after decoding.
 */
public final class TxnSizePrecheck {
    /** Smaller requests are not checked here, because their objects need little memory. */
    static final int SMALL_BYTES = 64 << 10;

    /**
     * Deeper transactions are not checked, because the parser rejects them. Each level of
     * transactions takes two levels of messages.
     */
    private static final int DEPTH_MAX = RequestValidator.NESTED_MESSAGES_MAX / 2;

    private final int operationsMax;

    /**
     * @param operationsMax value of {@code --max-txn-ops}
     */
    public TxnSizePrecheck(int operationsMax) {
        this.operationsMax = operationsMax;
    }

    /** Throws if an encoded {@code TxnRequest} is long and has too many operations. */
    public void check(byte[] array, int offset, int length) throws RefusedException {
        try {
            if (length > SMALL_BYTES
                    && exceedsLimit(array, offset, length, operationsMax, /* depth= */ 0)) {
                throw RefusedException.of(EtcdError.TOO_MANY_OPERATIONS);
            }
        } catch (IOException e) {
            throw RequestDecoder.malformed(e);
        }
    }

    /**
     * Whether an encoded transaction has more than {@code allowed} compares, or operations in a
     * branch. For nested transactions, the limit is reduced by the longest of these three lists.
     */
    private static boolean exceedsLimit(
            byte[] array, int offset, int length, int allowed, int depth) throws IOException {
        int compares = 0;
        int successes = 0;
        int failures = 0;
        CodedInputStream in = CodedInputStream.newInstance(array, offset, length);
        for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
            switch (WireFormat.getTagFieldNumber(tag)) {
                case TxnRequest.COMPARE_FIELD_NUMBER -> compares++;
                case TxnRequest.SUCCESS_FIELD_NUMBER -> successes++;
                case TxnRequest.FAILURE_FIELD_NUMBER -> failures++;
                default -> {}
            }
            var _ = in.skipField(tag);
        }
        int left = allowed - Math.max(compares, Math.max(successes, failures));
        if (left < 0) {
            return true;
        }
        // A second pass looks for nested transactions in the branches.
        in = CodedInputStream.newInstance(array, offset, length);
        for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
            int field = WireFormat.getTagFieldNumber(tag);
            boolean isOperation =
                    field == TxnRequest.SUCCESS_FIELD_NUMBER
                            || field == TxnRequest.FAILURE_FIELD_NUMBER;
            if (!isOperation || !isMessage(tag)) {
                var _ = in.skipField(tag);
                continue;
            }
            int size = in.readRawVarint32();
            int start = offset + in.getTotalBytesRead();
            in.skipRawBytes(size);
            if (operationExceeds(array, start, size, left, depth)) {
                return true;
            }
        }
        return false;
    }

    /** Whether an encoded {@code RequestOp} is a transaction that exceeds the limit. */
    private static boolean operationExceeds(
            byte[] array, int offset, int length, int allowed, int depth) throws IOException {
        CodedInputStream in = CodedInputStream.newInstance(array, offset, length);
        for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
            if (WireFormat.getTagFieldNumber(tag) != RequestOp.REQUEST_TXN_FIELD_NUMBER
                    || !isMessage(tag)) {
                var _ = in.skipField(tag);
                continue;
            }
            int size = in.readRawVarint32();
            int start = offset + in.getTotalBytesRead();
            in.skipRawBytes(size);
            if (depth < DEPTH_MAX && exceedsLimit(array, start, size, allowed, depth + 1)) {
                return true;
            }
        }
        return false;
    }

    private static boolean isMessage(int tag) {
        return WireFormat.getTagWireType(tag) == WireFormat.WIRETYPE_LENGTH_DELIMITED;
    }
}
