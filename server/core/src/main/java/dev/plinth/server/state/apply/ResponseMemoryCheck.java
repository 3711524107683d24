package dev.plinth.server.state.apply;

import dev.plinth.mvcc.RangeQuery;
import dev.plinth.mvcc.RangeResult;
import dev.plinth.mvcc.ReadView;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Checks that there is memory for the pairs in the response to a write, before they are copied.
 * Their memory was reserved before the write was proposed, but other writes may have made them
 * larger since. Only for the apply thread.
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

    /** Returns whether there is room for these pairs too. */
    boolean add(RangeResult result) {
        for (int i = 0; i < result.size(); i++) {
            bytes += (long) result.encodedSize(i) + RangeSize.DECODED_BYTES;
        }
        isExceeded = isExceeded || (bytes > UNASKED_BYTES && !mayReturn.test(bytes));
        return !isExceeded;
    }

    /** Ends a response, and returns whether it lacks pairs. */
    boolean end() {
        boolean lacksPairs = isExceeded;
        bytes = 0;
        isExceeded = false;
        return lacksPairs;
    }
}
