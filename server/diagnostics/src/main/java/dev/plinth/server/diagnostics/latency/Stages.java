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
 * <p>A write does not know the index of its log entry. But it gets its result while its batch is
 * applied, so its entry is in the last batch whose applying began before the call ended. The first
 * entries of that batch which were appended after the proposal stand in for the write's own entry.
 * For a write that failed, the first entries after the proposal stand in for it, as far as they
 * got.
 */
@SuppressWarnings("EnumOrdinal") // only indexes an array in memory
final class Stages {
    private static final Cause[] CAUSES = Cause.values();

    final long startNanos;
    final long endNanos;
    private final long[] nanos = new long[CAUSES.length];

    /** The time up to which the call has been assigned to stages. */
    private long reachedNanos;

    private Stages(long startNanos, long endNanos) {
        this.startNanos = startNanos;
        this.endNanos = endNanos;
        this.reachedNanos = startNanos;
    }

    /**
     * Splits a call that has just ended. All times are monotonic nanoseconds.
     *
     * @param begun when a write was proposed, or a read could look at the keys; 0 if it did not get
     *     that far
     * @param found when a read was complete; 0 for a write
     */
    static Stages of(Timeline line, long start, long begun, long found, long end, boolean isOk) {
        Stages stages = new Stages(start, end);
        if (found != 0) {
            stages.splitRead(line, begun, found);
        } else if (begun != 0) {
            stages.splitWrite(line, begun, isOk);
        }
        stages.extendStage(end, Cause.UNEXPLAINED);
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

    private void splitRead(Timeline line, long begun, long found) {
        // A round is the exchange in which a majority confirms a linearizable read. If the timeline
        // has already dropped rounds of that time, the wait cannot be explained.
        if (!line.rounds().reaches(startNanos)) {
            extendStage(begun, Cause.UNEXPLAINED);
        }
        // A round that began earlier cannot confirm this read.
        for (Span round : line.rounds().between(startNanos, begun)) {
            if (round.beginNanos() >= startNanos && round.endNanos() <= begun) {
                extendStage(round.endNanos(), Cause.ROUND);
                break;
            }
        }
        extendStage(begun, Cause.READ_QUEUE);
        extendStage(found, Cause.LOOKUP);
        extendStage(endNanos, Cause.RESPONSE);
    }

    private void splitWrite(Timeline line, long proposed, boolean isOk) {
        extendStage(proposed, Cause.ADMISSION);
        // If a track has already dropped spans since the proposal, the rest stays unexplained.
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
            follow(line, /* index= */ 0);
            return;
        }
        // The value of each span is the first index of the batch.
        List<Span> batches = line.applying().between(proposed, endNanos);
        if (!batches.isEmpty() && follow(line, batches.getLast().value())) {
            extendStage(batches.getLast().beginNanos(), Cause.APPLY_QUEUE);
            extendStage(endNanos, Cause.APPLY);
        }
    }

    /**
     * Assigns the stages in which entries were appended, written to the log and committed. It
     * follows the next append that reaches {@code index}. The value of each span that it reads is
     * the last log index that the span covers.
     *
     * @param index 0 if it is not known
     * @return whether the entries were committed before the call ended
     */
    private boolean follow(Timeline line, long index) {
        Span appendedAsLeader = firstReaching(line.appended(), reachedNanos, index);
        Span receivedFromLeader = firstReaching(line.received(), reachedNanos, index);
        boolean isLeader =
                appendedAsLeader != null
                        && (receivedFromLeader == null
                                || appendedAsLeader.endNanos() <= receivedFromLeader.endNanos());
        Span append = isLeader ? appendedAsLeader : receivedFromLeader;
        if (append == null) {
            extendStage(endNanos, index == 0 ? Cause.LEADER : Cause.UNEXPLAINED);
            return false;
        }
        extendStage(append.endNanos(), isLeader ? Cause.BATCH : Cause.LEADER);
        // Earlier writes count too, since the entries had to wait for them.
        for (Span write : line.written().between(reachedNanos, endNanos)) {
            extendStage(write.beginNanos(), Cause.LOG_WRITER);
            extendStage(write.endNanos(), Cause.LOG_SYNC);
            if (write.value() >= append.value()) {
                Span stored = firstReaching(line.stored(), append.endNanos(), append.value());
                extendStage(stored == null ? endNanos : stored.endNanos(), Cause.RAFT_QUEUE);
                Span commit =
                        firstReaching(
                                line.committed(),
                                append.endNanos(),
                                index == 0 ? append.value() : index);
                extendStage(commit == null ? endNanos : commit.endNanos(), Cause.MEMBERS);
                return commit != null;
            }
        }
        return false;
    }

    /**
     * Returns the first span between {@code fromNanos} and the call's end whose value is at least
     * {@code index}; null if there is none.
     */
    private @Nullable Span firstReaching(SpanRing track, long fromNanos, long index) {
        for (Span span : track.between(fromNanos, endNanos)) {
            if (span.value() >= index) {
                return span;
            }
        }
        return null;
    }

    /**
     * Assigns the time from the end of the previous stage up to {@code timeNanos} to {@code stage}.
     */
    private void extendStage(long timeNanos, Cause stage) {
        long next = Math.clamp(timeNanos, reachedNanos, endNanos);
        nanos[stage.ordinal()] += next - reachedNanos;
        reachedNanos = next;
    }
}
