package dev.plinth.server.state.apply;

import dev.plinth.mvcc.RangeQuery;
import dev.plinth.mvcc.RangeResult;
import dev.plinth.mvcc.ReadView;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Checks that there is memory for the key-value pairs in the response to a write, before they are
 * copied. Their memory was reserved before the write was proposed, but other writes may have made
 * them larger since. Only the apply thread may use this class.
 */
final class ResponseMemoryCheck {
    /**
     * Smaller responses are built without asking the memory budget. They take less memory than
     * their calls do anyway.
     */
    private static final int UNASKED_BYTES = 4 << 10;

    private final LongPredicate mayReturn;
    private long bytes;
    private boolean isExceeded;

    /**
     * @param mayReturn whether there is memory for a response of so many bytes
     */
    ResponseMemoryCheck(LongPredicate mayReturn) {
        this.mayReturn = mayReturn;
    }

    /** Reads pairs for the response; null if there is no room for them or for earlier ones. */
    @Nullable RangeResult read(RangeQuery query, ReadView view) {
        // A keys-only query copies its pairs to the heap, and rangeWithin returns null if they
        // exceed copiedMax. Then retry with twice the limit, as long as there is memory for it.
        long copiedMax = RangeSize.UNCHARGED_COPIED_BYTES;
        while (!isExceeded) {
            RangeResult result = view.rangeWithin(query, copiedMax);
            if (result != null) {
                return add(result) ? result : null;
            }
            copiedMax *= 2;
            isExceeded = !mayReturn.test(bytes + copiedMax);
        }
        return null;
    }

    /**
     * Adds the pairs to the size of the current response, and returns whether there is memory for
     * it.
     */
    boolean add(RangeResult result) {
        for (int i = 0; i < result.size(); i++) {
            bytes += (long) result.encodedSize(i) + RangeSize.DECODED_BYTES;
        }
        isExceeded = isExceeded || (bytes > UNASKED_BYTES && !mayReturn.test(bytes));
        return !isExceeded;
    }

    /**
     * Resets the count for the next response. Returns whether the current one lacks pairs because
     * there was no memory for them.
     */
    boolean end() {
        boolean lacksPairs = isExceeded;
        bytes = 0;
        isExceeded = false;
        return lacksPairs;
    }
}
