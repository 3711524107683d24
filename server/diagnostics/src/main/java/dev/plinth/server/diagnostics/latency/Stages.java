package dev.plinth.server.diagnostics.latency;

import dev.plinth.server.timeline.SpanRing;
import dev.plinth.server.timeline.SpanRing.Span;
import dev.plinth.server.timeline.Timeline;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The time of one slow call, split into stages that add up to it. Each stage is a {@link Cause} of
 * delay. The stages are reconstructed from the {@link Timeline} when the call ends. The timeline
 * has a <em>track</em> for each activity, such as writing the log: a ring buffer of the latest time
 * spans of that activity.
 *
 * <p>A write does not know the index of its log entry, so this class estimates it. A write gets its
 * result while its batch is applied, so its entry is in the last batch that began before the call
 * ended. This class takes the first entries of that batch that were appended after the proposal,
 * and uses their times. For a failed write, it takes the first entries after the proposal, and
 * follows them as far as they got.
 */
@SuppressWarnings("EnumOrdinal") // only indexes an array in memory
final class Stages {
    private static final Cause[] CAUSES = Cause.values();

    final long startNanos;
    final long endNanos;
    private final long[] nanosByStage = new long[CAUSES.length];

    /** The time up to which the call has been assigned to stages. */
    private long assignedUpToNanos;

    private Stages(long startNanos, long endNanos) {
        this.startNanos = startNanos;
        this.endNanos = endNanos;
        this.assignedUpToNanos = startNanos;
    }

    /**
     * Splits a call that has just ended. All times are monotonic nanoseconds.
     *
     * @param admittedNanos when a write was proposed, or a read could look at the keys; 0 if it did
     *     not get that far
     * @param readDoneNanos when a read was complete; 0 for a write
     */
    static Stages of(
            Timeline timeline,
            long startNanos,
            long admittedNanos,
            long readDoneNanos,
            long endNanos,
            boolean isOk) {
        Stages stages = new Stages(startNanos, endNanos);
        if (readDoneNanos != 0) {
            stages.splitRead(timeline, admittedNanos, readDoneNanos);
        } else if (admittedNanos != 0) {
            stages.splitWrite(timeline, admittedNanos, isOk);
        }
        stages.assignUpTo(endNanos, Cause.UNEXPLAINED);
        return stages;
    }

    long totalNanos() {
        return endNanos - startNanos;
    }

    long nanos(Cause stage) {
        return nanosByStage[stage.ordinal()];
    }

    Cause longestStage() {
        Cause longest = Cause.UNEXPLAINED;
        for (Cause stage : CAUSES) {
            longest = nanos(stage) > nanos(longest) ? stage : longest;
        }
        return longest;
    }

    private void splitRead(Timeline timeline, long admittedNanos, long readDoneNanos) {
        // A round is the exchange in which a majority confirms a linearizable read. If the timeline
        // has already dropped rounds of that time, the wait cannot be explained.
        if (!timeline.readIndexRounds().hasAllSpansSince(startNanos)) {
            assignUpTo(admittedNanos, Cause.UNEXPLAINED);
        }
        // A round that began earlier cannot confirm this read.
        for (Span round : timeline.readIndexRounds().between(startNanos, admittedNanos)) {
            if (round.beginNanos() >= startNanos && round.endNanos() <= admittedNanos) {
                assignUpTo(round.endNanos(), Cause.ROUND);
                break;
            }
        }
        assignUpTo(admittedNanos, Cause.READ_QUEUE);
        assignUpTo(readDoneNanos, Cause.LOOKUP);
        assignUpTo(endNanos, Cause.RESPONSE);
    }

    private void splitWrite(Timeline timeline, long proposedNanos, boolean isOk) {
        assignUpTo(proposedNanos, Cause.ADMISSION);
        // If a track has already dropped spans since the proposal, the rest stays unexplained.
        for (SpanRing track :
                List.of(
                        timeline.appended(),
                        timeline.received(),
                        timeline.written(),
                        timeline.stored(),
                        timeline.committed())) {
            if (!track.hasAllSpansSince(proposedNanos)) {
                return;
            }
        }
        if (!isOk) {
            assignStagesUntilCommit(timeline, /* batch= */ null);
            return;
        }
        List<Span> batches = timeline.applying().between(proposedNanos, endNanos);
        if (!batches.isEmpty() && assignStagesUntilCommit(timeline, batches.getLast())) {
            assignUpTo(batches.getLast().beginNanos(), Cause.APPLY_QUEUE);
            assignUpTo(endNanos, Cause.APPLY);
        }
    }

    /**
     * Assigns the stages in which entries were appended, written to the log and committed. It
     * traces the next append that reaches into the batch. In the tracks that this method reads, the
     * value of a span is its last log index.
     *
     * @param batch when the entry began to be applied, with the first index of its batch; null if
     *     that is not known
     * @return whether the entries were committed before the call ended
     */
    private boolean assignStagesUntilCommit(Timeline timeline, @Nullable Span batch) {
        long index = batch == null ? 0 : batch.value();
        Span appendedAsLeader = firstSpanCovering(timeline.appended(), assignedUpToNanos, index);
        Span receivedFromLeader = firstSpanCovering(timeline.received(), assignedUpToNanos, index);
        boolean isLeader =
                appendedAsLeader != null
                        && (receivedFromLeader == null
                                || appendedAsLeader.endNanos() <= receivedFromLeader.endNanos());
        Span append = isLeader ? appendedAsLeader : receivedFromLeader;
        if (append == null) {
            // A member that cannot go on without its disk sends writes away before it proposes
            // them.
            boolean isDiskBusy =
                    timeline.written().between(endNanos, endNanos).stream()
                            .anyMatch(write ->
                                    write.value() == SpanRing.RUNNING
                                            && write.beginNanos() < startNanos);
            Cause withoutEntry = isDiskBusy ? Cause.LOG_SYNC : Cause.LEADER;
            assignUpTo(endNanos, index == 0 ? withoutEntry : Cause.UNEXPLAINED);
            return false;
        }
        assignUpTo(append.endNanos(), isLeader ? Cause.BATCH : Cause.LEADER);

        Span commit =
                firstSpanCovering(
                        timeline.committed(),
                        append.endNanos(),
                        index == 0 ? append.value() : index);
        if (batch != null && commit != null && !isWrittenBefore(timeline, append, batch)) {
            // The entry was applied before it was stored here, so it waited only for the others.
            assignUpTo(commit.endNanos(), Cause.MEMBERS);
            return true;
        }
        // Earlier writes to the log count too, since the entries had to wait for them.
        for (Span logWrite : timeline.written().between(assignedUpToNanos, endNanos)) {
            assignUpTo(logWrite.beginNanos(), Cause.LOG_WRITER);
            assignUpTo(logWrite.endNanos(), Cause.LOG_SYNC);
            if (logWrite.value() >= append.value()) {
                Span stored =
                        firstSpanCovering(timeline.stored(), append.endNanos(), append.value());
                assignUpTo(stored == null ? endNanos : stored.endNanos(), Cause.RAFT_QUEUE);
                assignUpTo(commit == null ? endNanos : commit.endNanos(), Cause.MEMBERS);
                return commit != null;
            }
        }
        return false;
    }

    private boolean isWrittenBefore(Timeline timeline, Span append, Span batch) {
        Span write = firstSpanCovering(timeline.written(), append.endNanos(), append.value());
        return write != null
                && write.value() != SpanRing.RUNNING
                && write.endNanos() <= batch.beginNanos();
    }

    /**
     * Returns the first span between {@code fromNanos} and the call's end whose value is at least
     * {@code index}; null if there is none.
     */
    private @Nullable Span firstSpanCovering(SpanRing track, long fromNanos, long index) {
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
    private void assignUpTo(long timeNanos, Cause stage) {
        long next = Math.clamp(timeNanos, assignedUpToNanos, endNanos);
        nanosByStage[stage.ordinal()] += next - assignedUpToNanos;
        assignedUpToNanos = next;
    }
}
