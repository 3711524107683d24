package dev.plinth.server.state.apply;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.Compare;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.mvcc.quota.NamespaceQuotas;
import dev.plinth.mvcc.quota.QuotaLimits;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.state.result.RefusedException;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Checks key-value requests before the proposal or the read, without using any state. Although the
 * class is in the package {@code apply}, it refuses nothing while an entry is applied, so a new
 * rule cannot make the members of a mixed cluster differ.
 *
 * <p><b>Most writes are {@linkplain SimpleWrite simple}, are not decoded, and skip the {@code
 * check} methods.</b> So add a rule about the key of a put to {@link #errorOfPutKey}, which all
 * puts pass. If you add any other rule about writes, make {@link SimpleWrite} decline the requests
 * that break it.
 *
 * <p>Immutable. Takes time linear in the number of operations, except for {@link #checkOverlap},
 * which sorts keys.
 */
public final class RequestValidator {
    /**
     * How deep the protobuf messages in a request may be nested. Each level of nested transactions
     * takes two messages. The limit is high because an etcd member with default flags accepts 127
     * levels of transactions, and all members must be able to read such a request from the log.
     */
    public static final int NESTED_MESSAGES_MAX = 1000;

    private static final byte[] QUOTA_KEY_PREFIX = NamespaceQuotas.SPACE.getBytes(UTF_8);

    private final int txnOperationsMax;

    /**
     * @param txnOperationsMax maximum number of compares, and of operations per branch, in a
     *     transaction
     */
    public RequestValidator(int txnOperationsMax) {
        this.txnOperationsMax = txnOperationsMax;
    }

    public void check(RangeRequest request) throws RefusedException {
        if (request.getKey().isEmpty()) {
            throw RefusedException.of(EtcdError.KEY_NOT_PROVIDED);
        }
        if (request.getSortOrder() == RangeRequest.SortOrder.UNRECOGNIZED
                || request.getSortTarget() == RangeRequest.SortTarget.UNRECOGNIZED) {
            throw RefusedException.of(EtcdError.INVALID_SORT_OPTION);
        }
    }

    /**
     * Checks the additional rules for a streamed range: it must be in key order and have no
     * revision filters. Like etcd, this accepts a sort target without an order, although that sorts
     * too.
     */
    public void checkStream(RangeRequest request) throws RefusedException {
        check(request);
        boolean needsSorting =
                request.getSortOrder() == RangeRequest.SortOrder.DESCEND
                        || (request.getSortOrder() == RangeRequest.SortOrder.ASCEND
                                && request.getSortTarget() != RangeRequest.SortTarget.KEY);
        if (needsSorting) {
            throw RefusedException.of(EtcdError.RANGE_STREAM_SORT_UNSUPPORTED);
        }
        if (request.getMinModRevision() != 0
                || request.getMaxModRevision() != 0
                || request.getMinCreateRevision() != 0
                || request.getMaxCreateRevision() != 0) {
            throw RefusedException.of(EtcdError.RANGE_STREAM_FILTER_UNSUPPORTED);
        }
    }

    /**
     * Checks the key of a put, inside or outside a transaction. Returns null if the key is valid.
     */
    static @Nullable EtcdError errorOfPutKey(byte[] array, int start, int end) {
        return start == end ? EtcdError.KEY_NOT_PROVIDED : null;
    }

    /**
     * Whether the key begins with {@link #QUOTA_KEY_PREFIX}. The value of such a key sets the quota
     * of a key prefix.
     */
    static boolean isQuotaKey(byte[] array, int start, int end) {
        int prefixEnd = Math.min(end, start + QUOTA_KEY_PREFIX.length);
        return Arrays.equals(array, start, prefixEnd, QUOTA_KEY_PREFIX, 0, QUOTA_KEY_PREFIX.length);
    }

    /** Whether a put of this key, without options, is valid whatever its value and lease are. */
    static boolean acceptsAnyPutOf(byte[] array, int keyStart, int keyEnd) {
        return errorOfPutKey(array, keyStart, keyEnd) == null
                && !isQuotaKey(array, keyStart, keyEnd);
    }

    /**
     * Checks a put. It is not called for a simple put, which asks {@link #acceptsAnyPutOf} instead.
     */
    public void check(PutRequest request) throws RefusedException {
        byte[] key = request.getKey().toByteArray();
        EtcdError error = errorOfPutKey(key, 0, key.length);
        if (error != null) {
            throw RefusedException.of(error);
        }
        if (request.getIgnoreValue() && !request.getValue().isEmpty()) {
            throw RefusedException.of(EtcdError.VALUE_PROVIDED);
        }
        if (request.getIgnoreLease() && request.getLease() != 0) {
            throw RefusedException.of(EtcdError.LEASE_PROVIDED);
        }
        if (!request.getIgnoreValue()
                && isQuotaKey(key, 0, key.length)
                && QuotaLimits.parse(request.getValue().toByteArray()) == null) {
            throw RefusedException.of(EtcdError.INVALID_NAMESPACE_QUOTA);
        }
    }

    public void check(DeleteRangeRequest request) throws RefusedException {
        if (request.getKey().isEmpty()) {
            throw RefusedException.of(EtcdError.KEY_NOT_PROVIDED);
        }
    }

    /**
     * Checks the number of operations in a transaction, and each operation.
     *
     * @return total number of operations and compares, including nested ones
     */
    public int checkOperations(TxnRequest request) throws RefusedException {
        return checkOperations(request, txnOperationsMax);
    }

    /** Checks that no key is written twice in one branch. Slower than the other checks. */
    public void checkOverlap(TxnRequest request) throws RefusedException {
        TxnOverlap.check(request.getSuccessList());
        TxnOverlap.check(request.getFailureList());
    }

    /**
     * @param listSizeMax the maximum length of the list of compares and of each branch. For a
     *     nested transaction, it is reduced by the longest of these lists in the enclosing one
     */
    private int checkOperations(TxnRequest request, int listSizeMax) throws RefusedException {
        int longestListSize =
                Math.max(
                        request.getCompareCount(),
                        Math.max(request.getSuccessCount(), request.getFailureCount()));
        if (longestListSize > listSizeMax) {
            throw RefusedException.of(EtcdError.TOO_MANY_OPERATIONS);
        }
        for (Compare compare : request.getCompareList()) {
            if (compare.getKey().isEmpty()) {
                throw RefusedException.of(EtcdError.KEY_NOT_PROVIDED);
            }
        }
        return request.getCompareCount()
                + checkBranch(request.getSuccessList(), listSizeMax - longestListSize)
                + checkBranch(request.getFailureList(), listSizeMax - longestListSize);
    }

    private int checkBranch(List<RequestOp> branch, int nestedListSizeMax) throws RefusedException {
        int operations = branch.size();
        for (RequestOp op : branch) {
            switch (op.getRequestCase()) {
                case REQUEST_RANGE -> check(op.getRequestRange());
                case REQUEST_PUT -> check(op.getRequestPut());
                case REQUEST_DELETE_RANGE -> check(op.getRequestDeleteRange());
                case REQUEST_TXN ->
                        operations += checkOperations(op.getRequestTxn(), nestedListSizeMax);
                // etcd also answers an empty operation with "key not found".
                case REQUEST_NOT_SET -> throw RefusedException.of(EtcdError.KEY_NOT_FOUND);
            }
        }
        return operations;
    }

    /**
     * Whether all operations of both branches are ranges. Such a transaction never goes through the
     * log.
     */
    public static boolean isReadOnly(TxnRequest request) {
        return onlyRanges(request.getSuccessList()) && onlyRanges(request.getFailureList());
    }

    /**
     * Whether a read-only transaction may be served without a linearizable read, because all its
     * ranges are marked as serializable. A transaction without ranges is linearizable: its client
     * wants to know whether the compares hold now.
     */
    public static boolean isSerializable(TxnRequest request) {
        return request.getSuccessCount() + request.getFailureCount() > 0
                && onlySerializable(request.getSuccessList())
                && onlySerializable(request.getFailureList());
    }

    private static boolean onlyRanges(List<RequestOp> branch) {
        for (RequestOp op : branch) {
            if (!op.hasRequestRange()) {
                return false;
            }
        }
        return true;
    }

    private static boolean onlySerializable(List<RequestOp> branch) {
        for (RequestOp op : branch) {
            if (!op.hasRequestRange() || !op.getRequestRange().getSerializable()) {
                return false;
            }
        }
        return true;
    }

    /** Whether this is the range end consisting of one zero byte, which means no end. */
    public static boolean isOpenEnd(ByteString rangeEnd) {
        return rangeEnd.size() == 1 && rangeEnd.byteAt(0) == 0;
    }
}
