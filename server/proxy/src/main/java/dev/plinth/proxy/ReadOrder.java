package dev.plinth.proxy;

import com.google.protobuf.Message;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.ResponseHeader;
import dev.plinth.api.etcdserverpb.TxnRequest;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Keeps serializable reads from going back in time when they reach another member, for {@code
 * --experimental-serializable-ordering}. A read whose member is behind is repeated as a
 * linearizable one. Thread-safe.
 */
final class ReadOrder {
    private final boolean isOn;
    private final AtomicLong newestRevision = new AtomicLong();

    ReadOrder(boolean isOn) {
        this.isOn = isOn;
    }

    /**
     * Returns the highest revision of all responses so far. The response to a request that is sent
     * now must have at least this revision.
     */
    long revisionFloor() {
        return newestRevision.get();
    }

    /**
     * Notes the revision of a response, and checks whether the response is too old.
     *
     * @param floor the value of {@link #revisionFloor} when the request was sent
     * @return the linearizable request to send instead, or null if the client may get the response
     */
    @SuppressWarnings("unchecked") // each case returns its own type
    <Q> @Nullable Q retryRequestIfStale(Q request, Object response, long floor) {
        if (!isOn) {
            return null;
        }
        Message message = (Message) response;
        var header = message.getDescriptorForType().findFieldByName("header");
        long revision = ((ResponseHeader) message.getField(header)).getRevision();
        newestRevision.accumulateAndGet(revision, Math::max);
        if (revision >= floor) {
            return null;
        }
        return switch (request) {
            case RangeRequest range when range.getSerializable() ->
                    (Q) range.toBuilder().clearSerializable().build();
            case TxnRequest txn when isSerializable(txn) -> (Q) linearizable(txn);
            default -> null;
        };
    }

    /** Whether a transaction has only serializable reads, so that it may be repeated. */
    private static boolean isSerializable(TxnRequest txn) {
        return txn.getSuccessCount() + txn.getFailureCount() > 0
                && List.of(txn.getSuccessList(), txn.getFailureList()).stream()
                        .flatMap(List::stream)
                        .allMatch(operation -> operation.getRequestRange().getSerializable());
    }

    private static TxnRequest linearizable(TxnRequest txn) {
        TxnRequest.Builder copy = txn.toBuilder();
        for (var branch : List.of(copy.getSuccessBuilderList(), copy.getFailureBuilderList())) {
            branch.forEach(operation -> operation.getRequestRangeBuilder().clearSerializable());
        }
        return copy.build();
    }
}
