package dev.plinth.lab.torture.history;

import dev.plinth.lab.torture.history.Operation.Outcome;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Helps {@link StoreCheck} to check linearizability. For each operation, it finds the newest
 * revision that any client had seen when the operation began. The operation must not be placed
 * before that revision.
 */
final class RealTimeOrder {
    private final @Nullable Operation[] newestBefore;

    /**
     * Finds the result of {@link #newestBefore(int)} for each operation of a history.
     *
     * @param operations all operations, sorted by the time at which they began
     */
    RealTimeOrder(List<Operation> operations) {
        List<Operation> ended =
                operations.stream()
                        .filter(each -> each.outcome() == Outcome.DONE)
                        .sorted(Comparator.comparingLong(Operation::end))
                        .toList();
        newestBefore = new Operation[operations.size()];
        Operation newest = null;
        int next = 0;
        for (int i = 0; i < newestBefore.length; i++) {
            long begin = operations.get(i).begin();
            for (; next < ended.size() && ended.get(next).end() < begin; next++) {
                Operation each = ended.get(next);
                if (newest == null || each.revision() > newest.revision()) {
                    newest = each;
                }
            }
            newestBefore[i] = newest;
        }
    }

    /**
     * The operation with the newest revision among those that ended before the operation with this
     * index began; null if there is none. Only successful operations count.
     */
    @Nullable Operation newestBefore(int index) {
        return newestBefore[index];
    }
}
