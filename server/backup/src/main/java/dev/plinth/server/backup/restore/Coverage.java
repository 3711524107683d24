package dev.plinth.server.backup.restore;

import dev.plinth.server.backup.archive.BackupHistory.ClippedDelta;
import dev.plinth.server.backup.archive.Moment;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Collects the periods of a backup's history that its deltas, the objects with changes, cover
 * without a gap. Periods that touch are joined, so the memory only grows with the number of gaps.
 */
final class Coverage {
    /** The changes after one moment, up to another. */
    record Period(Moment after, Moment last) {}

    /** The periods, by the index of their start. */
    private final TreeMap<Long, Period> periods = new TreeMap<>();

    /** Adds the period of a delta, and joins it with those that it touches or overlaps. */
    void add(ClippedDelta clipped) {
        Moment after = clipped.delta().after();
        Moment last = clipped.last();
        // Absorb the existing periods that touch the new one, from the latest to the earliest.
        for (Map.Entry<Long, Period> touching = periods.floorEntry(last.index());
                touching != null && touching.getValue().last().index() >= after.index();
                touching = periods.floorEntry(last.index())) {
            Period joined = touching.getValue();
            periods.remove(touching.getKey());
            after = joined.after().index() < after.index() ? joined.after() : after;
            last = joined.last().index() > last.index() ? joined.last() : last;
        }
        periods.put(after.index(), new Period(after, last));
    }

    /** Returns the last moment that the deltas lead to from this one, without a gap. */
    Moment lastReachable(Moment from) {
        Map.Entry<Long, Period> preceding = periods.floorEntry(from.index());
        return preceding == null || preceding.getValue().last().index() <= from.index()
                ? from
                : preceding.getValue().last();
    }

    /** The end of the last period, or the given moment if that is later. */
    Moment endOrAtLeast(Moment atLeast) {
        return periods.isEmpty() || periods.lastEntry().getValue().last().index() < atLeast.index()
                ? atLeast
                : periods.lastEntry().getValue().last();
    }

    /** Returns the periods between two moments that no delta covers. */
    List<Period> gaps(Moment from, Moment to) {
        List<Period> gaps = new ArrayList<>();
        for (Moment at = lastReachable(from); at.index() < to.index(); ) {
            Map.Entry<Long, Period> next = periods.higherEntry(at.index());
            gaps.add(new Period(at, next == null ? to : next.getValue().after()));
            at = next == null ? to : next.getValue().last();
        }
        return gaps;
    }
}
