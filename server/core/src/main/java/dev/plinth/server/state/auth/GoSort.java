package dev.plinth.server.state.auth;

import java.util.Collections;
import java.util.Comparator;
import java.util.List;

/**
 * Sorts exactly like Go's package {@code sort} since Go 1.19, including the order of equal
 * elements. It uses pattern-defeating quicksort (Orson Peters) with Go's pivots and thresholds.
 *
 * <p>etcd uses this to sort a role's permissions by their first key. With more than {@value
 * #INSERTION_MAX} elements, the sort is not stable. The order is stored, and determines which of
 * several permissions with the same key the next grant changes. So it is part of the replicated
 * state, and a member that sorted differently would grant different permissions.
 *
 * <p>Takes O(n log n) comparisons and allocates only this object.
 *
 * @param <T> the elements
 */
final class GoSort<T> {
    private static final int INSERTION_MAX = 12;

    /** From this size of a range on, the pivot is a median of three elements. */
    private static final int MEDIAN_MIN = 8;

    /** From this size of a range on, the pivot is a median of three medians. */
    private static final int NINTHER_MIN = 50;

    /** The maximum number of out-of-order pairs that {@link #partialInsertionSort} corrects. */
    private static final int REPAIRS_MAX = 5;

    /** {@link #partialInsertionSort} moves no elements in a range that is shorter than this. */
    private static final int REPAIR_RANGE_SIZE_MIN = 50;

    /**
     * If choosing the pivot took this many swaps, all comparisons were in reverse, so the elements
     * are in descending order.
     */
    private static final int SWAPS_IF_DESCENDING = 12;

    private final List<T> list;
    private final Comparator<? super T> order;
    private int pivotSwaps;

    private GoSort(List<T> list, Comparator<? super T> order) {
        this.list = list;
        this.order = order;
    }

    /** Sorts a list with random access in place. */
    static <T> void sort(List<T> list, Comparator<? super T> order) {
        new GoSort<T>(list, order).quicksort(0, list.size(), bitLength(list.size()));
    }

    private static int bitLength(int number) {
        return Integer.SIZE - Integer.numberOfLeadingZeros(number);
    }

    private boolean less(int left, int right) {
        return order.compare(list.get(left), list.get(right)) < 0;
    }

    private void swap(int one, int other) {
        Collections.swap(list, one, other);
    }

    /**
     * Sorts {@code [from, to)}.
     *
     * @param badSplitsMax switch to heap sort after this many unbalanced partitions
     */
    private void quicksort(int from, int to, int badSplitsMax) {
        int badSplitsLeft = badSplitsMax;
        boolean wasBalanced = true;
        boolean wasPartitioned = true;
        while (to - from > INSERTION_MAX) {
            if (badSplitsLeft == 0) {
                heapSort(from, to);
                return;
            }
            if (!wasBalanced) {
                breakPatterns(from, to);
                badSplitsLeft--;
            }
            int pivot = choosePivot(from, to);
            boolean looksAscending = pivotSwaps == 0;
            if (pivotSwaps == SWAPS_IF_DESCENDING) {
                Collections.reverse(list.subList(from, to));
                pivot = to - 1 - (pivot - from);
                looksAscending = true;
            }
            if (wasBalanced && wasPartitioned && looksAscending && partialInsertionSort(from, to)) {
                return;
            }
            if (from > 0 && !less(from - 1, pivot)) {
                // The pivot equals the largest element before this range, so elements equal to it
                // are already in place.
                from = partitionEqual(from, to, pivot);
                continue;
            }
            swap(from, pivot);
            int left = firstNotBelowPivot(from, from + 1, to - 1);
            int right = lastBelowPivot(from, left, to - 1);
            wasPartitioned = left > right;
            int middle = partition(from, left, right);
            int leftSize = middle - from;
            int rightSize = to - middle;
            wasBalanced = Math.min(leftSize, rightSize) >= (to - from) / 8;
            if (leftSize < rightSize) {
                quicksort(from, middle, badSplitsLeft);
                from = middle + 1;
            } else {
                quicksort(middle + 1, to, badSplitsLeft);
                to = middle;
            }
        }
        insertionSort(from, to);
    }

    private void insertionSort(int from, int to) {
        for (int i = from + 1; i < to; i++) {
            for (int j = i; j > from && less(j, j - 1); j--) {
                swap(j, j - 1);
            }
        }
    }

    private void heapSort(int from, int to) {
        int size = to - from;
        for (int root = (size - 1) / 2; root >= 0; root--) {
            siftDown(from, root, size);
        }
        for (int last = size - 1; last >= 0; last--) {
            swap(from, from + last);
            siftDown(from, 0, last);
        }
    }

    private void siftDown(int from, int start, int size) {
        int root = start;
        int child = 2 * root + 1;
        while (child < size) {
            if (child + 1 < size && less(from + child, from + child + 1)) {
                child++;
            }
            if (!less(from + root, from + child)) {
                return;
            }
            swap(from + root, from + child);
            root = child;
            child = 2 * root + 1;
        }
    }

    /**
     * Swaps three elements around the middle with pseudo-random others. The xorshift generator is
     * seeded with the size of the range, so the result is deterministic.
     */
    private void breakPatterns(int from, int to) {
        int size = to - from;
        int mask = (1 << bitLength(size)) - 1;
        int middle = from + size / 4 * 2;
        long random = size;
        for (int i = middle - 1; i <= middle + 1; i++) {
            random ^= random << 13;
            random ^= random >>> 7;
            random ^= random << 17;
            int other = (int) random & mask;
            swap(i, from + (other >= size ? other - size : other));
        }
    }

    /**
     * Returns the index of the median of three elements or of three medians. Moves no elements, but
     * counts in {@link #pivotSwaps} the swaps that would sort the compared ones.
     */
    private int choosePivot(int from, int to) {
        pivotSwaps = 0;
        int quarter = (to - from) / 4;
        int low = from + quarter;
        int middle = low + quarter;
        int high = middle + quarter;
        if (to - from >= NINTHER_MIN) {
            low = median(low - 1, low, low + 1);
            middle = median(middle - 1, middle, middle + 1);
            high = median(high - 1, high, high + 1);
        }
        return to - from >= MEDIAN_MIN ? median(low, middle, high) : middle;
    }

    private int median(int first, int second, int third) {
        int low = first;
        int middle = second;
        if (less(middle, low)) {
            low = second;
            middle = first;
            pivotSwaps++;
        }
        if (less(third, middle)) {
            middle = third;
            pivotSwaps++;
        }
        if (less(middle, low)) {
            middle = low;
            pivotSwaps++;
        }
        return middle;
    }

    /**
     * Moves up to {@link #REPAIRS_MAX} pairs of neighbours that are out of order to their places,
     * and returns whether that has sorted the range.
     */
    private boolean partialInsertionSort(int from, int to) {
        int i = from + 1;
        for (int repairs = 0; repairs < REPAIRS_MAX; repairs++) {
            while (i < to && !less(i, i - 1)) {
                i++;
            }
            if (i == to) {
                return true;
            }
            if (to - from < REPAIR_RANGE_SIZE_MIN) {
                return false;
            }
            swap(i, i - 1);
            if (i - from >= 2) {
                // As in Go, the bound is 1 and not `from`. The loop still stays in the range,
                // because no element is less than those before the range.
                for (int j = i - 1; j >= 1 && less(j, j - 1); j--) {
                    swap(j, j - 1);
                }
            }
            if (to - i >= 2) {
                for (int j = i + 1; j < to && less(j, j - 1); j++) {
                    swap(j, j - 1);
                }
            }
        }
        return false;
    }

    /** Moves elements equal to the pivot to the front. Returns where the greater ones begin. */
    private int partitionEqual(int from, int to, int pivot) {
        swap(from, pivot);
        int left = from + 1;
        int right = to - 1;
        while (true) {
            while (left <= right && !less(from, left)) {
                left++;
            }
            while (left <= right && less(from, right)) {
                right--;
            }
            if (left > right) {
                return left;
            }
            swap(left++, right--);
        }
    }

    /**
     * Moves the elements that are less than the one at the index {@code pivot} before all others.
     *
     * @param leftStart the index of the first element that must move to the right
     * @param rightStart the index of the last element that must move to the left; less than {@code
     *     leftStart} if there is none
     * @return the pivot's position
     */
    private int partition(int pivot, int leftStart, int rightStart) {
        int left = leftStart;
        int right = rightStart;
        while (left <= right) {
            swap(left++, right--);
            left = firstNotBelowPivot(pivot, left, right);
            right = lastBelowPivot(pivot, left, right);
        }
        swap(right, pivot);
        return right;
    }

    private int firstNotBelowPivot(int pivot, int from, int last) {
        int i = from;
        while (i <= last && less(i, pivot)) {
            i++;
        }
        return i;
    }

    private int lastBelowPivot(int pivot, int first, int from) {
        int i = from;
        while (i >= first && !less(i, pivot)) {
            i--;
        }
        return i;
    }
}
