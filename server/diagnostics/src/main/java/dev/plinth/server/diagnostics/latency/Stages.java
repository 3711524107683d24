package dev.plinth.server.diagnostics.latency;

import dev.plinth.server.timeline.SpanRing;
import dev.plinth.server.timeline.SpanRing.Span;
import dev.plinth.server.timeline.Timeline;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The time of one slow call, split into stages that add up to it. The stages are reconstructed from
 * the {@link Timeline} when the call ends.
 *
 * <p>A call does not know the index of its log entry. But a write gets its result while its batch
 * is applied, so it is in the last batch that began before its end. We follow the first entries of
 * that batch which came after the proposal. For a write that failed, we follow the next entries as
 * far as they got.
 */
@SuppressWarnings("EnumOrdinal") // only indexes an array in memory
final class Stages {
    private static final Cause[] CAUSES = Cause.values();

    final long startNanos;
    final long endNanos;
    private final long[] nanos = new long[CAUSES.length];

    /** The stages so far end here. */
    private long reachedNanos;

    private Stages(long startNanos, long endNanos) {
        this.startNanos = startNanos;
        this.endNanos = endNanos;
        this.reachedNanos = startNanos;
    }

    /**
     * Splits a call that has just ended.
     *
     * @param begun when a write was proposed, or a read could look at the keys; 0 if it did not get
     *     that far
     * @param found when a read was complete; 0 for a write
     */
    static Stages of(Timeline line, long start, long begun, long found, long end, boolean isOk) {
        Stages stages = new Stages(start, end);
        if (found != 0) {
            stages.read(line, begun, found);
        } else if (begun != 0) {
            stages.write(line, begun, isOk);
        }
        stages.until(end, Cause.UNEXPLAINED);
        return stages;
    }

    long totalNanos() {
        return endNanos - startNanos;
    }

    long nanos(Cause stage) {
        return nanos[stage.ordinal()];
    }

    Cause longest() {
        Cause longest = Cause.UNEXPLAINED;
        for (Cause stage : CAUSES) {
            longest = nanos(stage) > nanos(longest) ? stage : longest;
        }
        return longest;
    }

    private void read(Timeline line, long begun, long found) {
        if (!line.rounds().reaches(startNanos)) {
            until(begun, Cause.UNEXPLAINED);
        }
        // A round that began earlier cannot confirm this read.
        for (Span round : line.rounds().between(startNanos, begun)) {
            if (round.beginNanos() >= startNanos && round.endNanos() <= begun) {
                until(round.endNanos(), Cause.ROUND);
                break;
            }
        }
        until(begun, Cause.READ_QUEUE);
        until(found, Cause.LOOKUP);
        until(endNanos, Cause.RESPONSE);
    }

    private void write(Timeline line, long proposed, boolean isOk) {
        until(proposed, Cause.ADMISSION);
        for (SpanRing track :
                List.of(
                        line.appended(),
                        line.received(),
                        line.written(),
                        line.stored(),
                        line.committed())) {
            if (!track.reaches(proposed)) {
                return;
            }
        }
        if (!isOk) {
            follow(line, 0);
            return;
        }
        List<Span> batches = line.applying().between(proposed, endNanos);
        if (!batches.isEmpty() && follow(line, batches.getLast().value())) {
            until(batches.getLast().beginNanos(), Cause.APPLY_QUEUE);
            until(endNanos, Cause.APPLY);
        }
    }

    /**
     * Follows the next entries from this index on, until they are stored and committed.
     *
     * @param index 0 if it is not known
     * @return whether they got that far
     */
    private boolean follow(Timeline line, long index) {
        Span own = first(line.appended(), reachedNanos, index);
        Span sent = first(line.received(), reachedNanos, index);
        boolean isOwn = own != null && (sent == null || own.endNanos() <= sent.endNanos());
        Span append = isOwn ? own : sent;
        if (append == null) {
            until(endNanos, index == 0 ? Cause.LEADER : Cause.UNEXPLAINED);
            return false;
        }
        until(append.endNanos(), isOwn ? Cause.BATCH : Cause.LEADER);
        // Earlier writes count too, since the entries had to wait for them.
        for (Span write : line.written().between(reachedNanos, endNanos)) {
            until(write.beginNanos(), Cause.LOG_WRITER);
            until(write.endNanos(), Cause.LOG_SYNC);
            if (write.value() >= append.value()) {
                Span stored = first(line.stored(), append.endNanos(), append.value());
                until(stored == null ? endNanos : stored.endNanos(), Cause.RAFT_QUEUE);
                Span commit =
                        first(
                                line.committed(),
                                append.endNanos(),
                                index == 0 ? append.value() : index);
                until(commit == null ? endNanos : commit.endNanos(), Cause.MEMBERS);
                return commit != null;
            }
        }
        return false;
    }

    private @Nullable Span first(SpanRing track, long fromNanos, long index) {
        for (Span span : track.between(fromNanos, endNanos)) {
            if (span.value() >= index) {
                return span;
            }
        }
        return null;
    }

    /** Assigns the time from the end of the previous stage up to this moment to a stage. */
    private void until(long timeNanos, Cause stage) {
        long next = Math.clamp(timeNanos, reachedNanos, endNanos);
        nanos[stage.ordinal()] += next - reachedNanos;
        reachedNanos = next;
    }
}
