package dev.plinth.client;

import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import java.util.List;

/**
 * A transaction: the conditions decide which of two lists of operations runs atomically. Immutable.
 *
 * @param conditions if all hold, or there are none, {@code successes} runs
 * @param successes the operations to run if all conditions hold
 * @param failures the operations to run if a condition does not hold
 */
public record Txn(List<Cmp> conditions, List<Op> successes, List<Op> failures) implements Op {
    public Txn {
        conditions = List.copyOf(conditions);
        successes = List.copyOf(successes);
        failures = List.copyOf(failures);
    }

    /** Creates a transaction with these conditions and no operations yet. */
    public static Txn when(Cmp... conditions) {
        return new Txn(List.of(conditions), List.of(), List.of());
    }

    /** Creates a transaction without conditions. */
    public static Txn of(Op... ops) {
        return new Txn(List.of(), List.of(ops), List.of());
    }

    /** Sets the operations to run if all conditions hold. Replaces those set before. */
    public Txn then(Op... ops) {
        return new Txn(conditions, List.of(ops), failures);
    }

    /** Sets the operations to run if a condition does not hold. Replaces those set before. */
    public Txn orElse(Op... ops) {
        return new Txn(conditions, successes, List.of(ops));
    }

    /** Whether neither list contains a write. */
    public boolean isReadOnly() {
        return isReadOnly(successes) && isReadOnly(failures);
    }

    private static boolean isReadOnly(List<Op> ops) {
        return ops.stream()
                .allMatch(op ->
                        switch (op) {
                            case Range _ -> true;
                            case Put _, Delete _ -> false;
                            case Txn inner -> inner.isReadOnly();
                        });
    }

    TxnRequest toRequest(Namespace namespace) {
        TxnRequest.Builder txn = TxnRequest.newBuilder();
        conditions.forEach(condition -> txn.addCompare(condition.toCompare(namespace)));
        successes.forEach(op -> txn.addSuccess(toRequestOp(op, namespace)));
        failures.forEach(op -> txn.addFailure(toRequestOp(op, namespace)));
        return txn.build();
    }

    private static RequestOp toRequestOp(Op op, Namespace namespace) {
        RequestOp.Builder part = RequestOp.newBuilder();
        return switch (op) {
            case Range range -> part.setRequestRange(range.toRequest(namespace)).build();
            case Put put -> part.setRequestPut(put.toRequest(namespace)).build();
            case Delete delete -> part.setRequestDeleteRange(delete.toRequest(namespace)).build();
            case Txn txn -> part.setRequestTxn(txn.toRequest(namespace)).build();
        };
    }
}
