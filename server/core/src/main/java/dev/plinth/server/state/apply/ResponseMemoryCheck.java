package dev.plinth.server.state.apply;

import dev.plinth.mvcc.RangeQuery;
import dev.plinth.mvcc.RangeResult;
import dev.plinth.mvcc.ReadView;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Checks that there is memory for the key-value pairs in the response to a write, before they are
 * copied. Their memory was reserved before the write was proposed, but other writes may have made
 * them larger since. Only the apply loop may use this class.
 */
final class ResponseMemoryCheck {
    /**
     * Responses up to this size are built without asking the memory budget, because the call itself
     * takes more memory than that.
     */
    private static final int UNCHECKED_BYTES_MAX = 4 << 10;

    private final LongPredicate hasMemoryFor;
    private long responseBytes;
    private boolean isExceeded;

    /**
     * @param hasMemoryFor whether there is memory for a response of so many bytes
     */
    ResponseMemoryCheck(LongPredicate hasMemoryFor) {
        this.hasMemoryFor = hasMemoryFor;
    }

    /** Reads pairs for the response; null if there is no room for them or for earlier ones. */
    @Nullable RangeResult read(RangeQuery query, ReadView view) {
        // A keys-only query copies its pairs to the heap, and rangeWithin returns null if they
        // exceed copiedMax. Then retry with twice the limit, as long as there is memory for it.
        long copiedMax = RangeSize.UNCHARGED_COPIED_BYTES;
        while (!isExceeded) {
            RangeResult result = view.rangeWithin(query, copiedMax);
            if (result != null) {
                return tryAdd(result) ? result : null;
            }
            copiedMax *= 2;
            isExceeded = !hasMemoryFor.test(responseBytes + copiedMax);
        }
        return null;
    }

    /**
     * Adds the pairs to the size of the current response, and returns whether there is memory for
     * it.
     */
    boolean tryAdd(RangeResult result) {
        for (int i = 0; i < result.size(); i++) {
            responseBytes += (long) result.encodedSize(i) + RangeSize.DECODED_PAIR_OVERHEAD_BYTES;
        }
        isExceeded =
                isExceeded
                        || (responseBytes > UNCHECKED_BYTES_MAX
                                && !hasMemoryFor.test(responseBytes));
        return !isExceeded;
    }

    /**
     * Resets the count for the next response. Returns whether the current one lacks pairs because
     * there was no memory for them.
     */
    boolean getAndResetExceeded() {
        boolean lacksPairs = isExceeded;
        responseBytes = 0;
        isExceeded = false;
        return lacksPairs;
    }
}
