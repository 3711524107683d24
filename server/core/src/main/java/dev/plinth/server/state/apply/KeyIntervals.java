package dev.plinth.server.state.apply;

import com.google.protobuf.ByteString;
import java.util.Comparator;
import java.util.Map;
import java.util.NavigableSet;
import java.util.TreeMap;

/**
 * A set of half-open key intervals.
 *
 * <p>Intervals that overlap or touch are merged when added, so {@link #add} and {@link #contains}
 * take logarithmic time. Not thread-safe.
 */
final class KeyIntervals {
    static final Comparator<ByteString> ORDER = ByteString.unsignedLexicographicalComparator();

    private final Comparator<ByteString> order;
    private final TreeMap<ByteString, ByteString> endByBegin;

    KeyIntervals(Comparator<ByteString> order) {
        this.order = order;
        this.endByBegin = new TreeMap<>(order);
    }

    /** Adds [begin, end). Does nothing if it is empty or inverted. */
    void add(ByteString begin, ByteString end) {
        if (order.compare(begin, end) >= 0) {
            return;
        }
        ByteString from = begin;
        ByteString to = end;
        // Absorb each interval that overlaps or touches the new one, from right to left.
        Map.Entry<ByteString, ByteString> near = endByBegin.floorEntry(end);
        while (near != null && order.compare(near.getValue(), begin) >= 0) {
            endByBegin.remove(near.getKey());
            from = order.compare(near.getKey(), from) < 0 ? near.getKey() : from;
            to = order.compare(near.getValue(), to) > 0 ? near.getValue() : to;
            near = endByBegin.floorEntry(end);
        }
        endByBegin.put(from, to);
    }

    /**
     * Combines two sets. Do not use the arguments afterwards: the larger one becomes the result.
     */
    static KeyIntervals union(KeyIntervals a, KeyIntervals b) {
        KeyIntervals small = a.endByBegin.size() < b.endByBegin.size() ? a : b;
        KeyIntervals large = small == a ? b : a;
        small.endByBegin.forEach(large::add);
        return large;
    }

    /**
     * Whether any of the keys is in an interval. Iterates over the intervals or the keys, whichever
     * are fewer.
     */
    boolean containsAnyOf(NavigableSet<ByteString> keys) {
        if (keys.size() <= endByBegin.size()) {
            return keys.stream().anyMatch(this::contains);
        }
        for (Map.Entry<ByteString, ByteString> interval : endByBegin.entrySet()) {
            ByteString first = keys.ceiling(interval.getKey());
            if (first != null && order.compare(first, interval.getValue()) < 0) {
                return true;
            }
        }
        return false;
    }

    /** Whether the key is in one of the intervals. */
    boolean contains(ByteString key) {
        Map.Entry<ByteString, ByteString> near = endByBegin.floorEntry(key);
        return near != null && order.compare(key, near.getValue()) < 0;
    }
}
