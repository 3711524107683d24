package dev.plinth.walio.frame;

import java.util.ArrayList;
import java.util.List;

/**
 * The places in the current segment at which a replay may begin, about one for each MiB. Only for
 * the log's writer.
 */
public final class ReplayPoints {
    private static final long GAP_BYTES = 1 << 20;

    /**
     * A place between two records.
     *
     * @param crc the running crc before the record at the offset
     * @param lastIndex all entries before it are at most this one, or have been overwritten
     */
    public record Point(long offset, int crc, long lastIndex) {
        static final Point START = new Point(0, 0, 0);
    }

    private final List<Point> points = new ArrayList<>();
    private long nextOffset;
    private long stateOffset;

    /** Call this between two records. */
    public void passed(long offset, int crc, long lastIndex) {
        if (offset >= nextOffset) {
            points.add(new Point(offset, crc, lastIndex));
            nextOffset = offset + GAP_BYTES;
        }
    }

    /** Call this with the offset of each hard state. */
    public void stateAt(long offset) {
        stateOffset = offset;
    }

    /** Call this when another segment begins. */
    public void clear() {
        points.clear();
        nextOffset = 0;
        stateOffset = 0;
    }

    /** The last point that the newest hard state and all entries after a mark follow. */
    public Point forMark(long markIndex) {
        for (Point point : points.reversed()) {
            if (point.offset() <= stateOffset
                    && Long.compareUnsigned(point.lastIndex(), markIndex) <= 0) {
                return point;
            }
        }
        return Point.START;
    }
}
