package dev.plinth.walio.frame;

import java.util.ArrayList;
import java.util.List;

/**
 * Remembers places in the current log segment at which a replay may begin, about one for each MiB.
 * Closing the log reports one of these places, so that a process that takes over can skip the
 * earlier records. Only the log writer uses this.
 */
public final class ReplayPoints {
    private static final long GAP_BYTES = 1 << 20;

    /**
     * A place between two records.
     *
     * @param crc the running crc before the record at the offset
     * @param lastIndex each entry before the offset has at most this index, or has been overwritten
     */
    public record Point(long offset, int crc, long lastIndex) {
        static final Point START = new Point(0, 0, 0);
    }

    private final List<Point> points = new ArrayList<>();
    private long nextPointOffset;
    private long hardStateOffset;

    /**
     * Notes that the log has reached a place between two records. Keeps the place if it is far
     * enough from the last one.
     */
    public void recordPosition(long offset, int crc, long lastIndex) {
        if (offset >= nextPointOffset) {
            points.add(new Point(offset, crc, lastIndex));
            nextPointOffset = offset + GAP_BYTES;
        }
    }

    /**
     * Records the offset of the newest hard state, which a replay must not skip. Call this for each
     * hard state.
     */
    public void recordHardStateAt(long offset) {
        hardStateOffset = offset;
    }

    /** Forgets all points. Call this when another segment begins. */
    public void clear() {
        points.clear();
        nextPointOffset = 0;
        hardStateOffset = 0;
    }

    /**
     * Where a replay from a snapshot mark can begin: the last point that lies before the newest
     * hard state and before all entries above the mark. The start of the segment if there is none.
     */
    public Point forMark(long markIndex) {
        for (Point point : points.reversed()) {
            if (point.offset() <= hardStateOffset
                    && Long.compareUnsigned(point.lastIndex(), markIndex) <= 0) {
                return point;
            }
        }
        return Point.START;
    }
}
