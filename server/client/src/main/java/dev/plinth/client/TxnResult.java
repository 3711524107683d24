package dev.plinth.client;

import dev.plinth.api.etcdserverpb.ResponseOp;
import dev.plinth.api.etcdserverpb.TxnResponse;
import java.util.List;

/**
 * The result of a {@link Txn}.
 *
 * @param succeeded whether all conditions held
 * @param results one per operation that ran, in order
 */
public record TxnResult(Header header, boolean succeeded, List<OpResult> results)
        implements OpResult {
    static TxnResult of(TxnResponse response, Namespace namespace) {
        return new TxnResult(
                Header.of(response.getHeader()),
                response.getSucceeded(),
                response.getResponsesList().stream()
                        .map(part -> toResult(part, namespace))
                        .toList());
    }

    private static OpResult toResult(ResponseOp part, Namespace namespace) {
        return switch (part.getResponseCase()) {
            case RESPONSE_RANGE -> RangeResult.of(part.getResponseRange(), namespace);
            case RESPONSE_PUT -> PutResult.of(part.getResponsePut(), namespace);
            case RESPONSE_DELETE_RANGE -> DeleteResult.of(part.getResponseDeleteRange(), namespace);
            case RESPONSE_TXN -> of(part.getResponseTxn(), namespace);
            case RESPONSE_NOT_SET -> throw EtcdException.invalid("an operation without result");
        };
    }

    /**
     * Returns the result of a {@link Range} operation.
     *
     * @throws ClassCastException if the operation at this index was of another type
     */
    public RangeResult range(int index) {
        return (RangeResult) results.get(index);
    }
}
