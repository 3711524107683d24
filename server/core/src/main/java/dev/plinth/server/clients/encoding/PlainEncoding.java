package dev.plinth.server.clients.encoding;

import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.Compare;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import java.util.List;

/**
 * Recognizes requests with a <i>plain</i> encoding, which every member decodes to the same message.
 * Members in Go and in Java treat some unusual bytes differently: fields of the wrong type, and a
 * {@code RequestOp} that contains two operations.
 *
 * <p>Everything unusual makes a request longer than our own encoding of it, so we only compare the
 * sizes. The exception is a negative number in an enum. A client may encode it in five bytes, while
 * we write ten. Those five spare bytes could hide something unusual, so such a request never counts
 * as plain.
 */
public final class PlainEncoding {
    private PlainEncoding() {}

    /**
     * Whether a request had a plain encoding, which every member decodes alike. If not, it must be
     * encoded again before it enters the log.
     *
     * @param message the decoded request, without unknown fields
     * @param length the size of the request as the client has encoded it
     */
    public static boolean isPlain(MessageLite message, int length) {
        return message.getSerializedSize() == length
                && !(message instanceof TxnRequest txn && hasNegativeEnum(txn));
    }

    private static boolean hasNegativeEnum(TxnRequest txn) {
        for (int i = 0; i < txn.getCompareCount(); i++) {
            Compare compare = txn.getCompare(i);
            if (compare.getResultValue() < 0 || compare.getTargetValue() < 0) {
                return true;
            }
        }
        return hasNegativeEnum(txn.getSuccessList()) || hasNegativeEnum(txn.getFailureList());
    }

    private static boolean hasNegativeEnum(List<RequestOp> branch) {
        // An iterator would be an allocation for each request.
        for (int i = 0; i < branch.size(); i++) {
            RequestOp op = branch.get(i);
            if (op.hasRequestTxn() && hasNegativeEnum(op.getRequestTxn())) {
                return true;
            }
            if (op.hasRequestRange()) {
                RangeRequest range = op.getRequestRange();
                if (range.getSortOrderValue() < 0 || range.getSortTargetValue() < 0) {
                    return true;
                }
            }
        }
        return false;
    }
}
