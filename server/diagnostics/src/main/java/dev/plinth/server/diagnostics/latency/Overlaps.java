package dev.plinth.server.diagnostics.latency;

import dev.plinth.server.timeline.SpanRing;
import dev.plinth.server.timeline.SpanRing.Span;
import dev.plinth.server.timeline.Timeline;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.StringJoiner;

/**
 * Finds which background activities, such as a garbage collection or a checkpoint, overlapped a
 * slow call, and decides on the call's cause. The cause is usually the call's longest stage, such
 * as the sync of the log. An overlap is no proof, so an activity only becomes the cause if it stops
 * all threads, and lasted for more than a third of the call. Any thread may use this class.
 *
 * <p>Each activity has a <em>track</em>, a ring of its recent time spans. For a <em>sampled</em>
 * activity, only its total time between two readings of a counter is known.
 */
final class Overlaps {
    /**
     * The result of examining one slow call.
     *
     * @param nanos the duration of the call
     * @param causeNanos the part of the duration that the cause accounts for
     * @param overlapping the activities that overlapped the call
     * @param weight the number of calls that this one represents, since not every slow call is kept
     */
    record Verdict(
            long nanos, Cause cause, long causeNanos, Set<Activity> overlapping, int weight) {
        Verdict withWeight(int newWeight) {
            return new Verdict(nanos, cause, causeNanos, overlapping, newWeight);
        }
    }

    /** An activity can only be the cause if it lasted for more than a third of the call. */
    private static final int CAUSE_DIVISOR = 3;

    /** An activity is only mentioned if it lasted for more than a tenth of the call. */
    private static final int MENTION_DIVISOR = 10;

    /**
     * A sampled activity only counts if it took more than a fiftieth of the time between two
     * samples.
     */
    private static final int SAMPLE_DIVISOR = 50;

    /** A timer that is this late shows a stall, which may have begun before the timer was due. */
    private static final long LONG_STALL_NANOS = 50_000_000;

    /** A track that this class creates has room for about 2^8 spans. */
    private static final int TRACK_BITS = 8;

    private final Map<Activity, SpanRing> tracks = new EnumMap<>(Activity.class);

    /**
     * The delays of {@link SlowCallAnalyzer#runTurn}, which a timer runs once a second. They show
     * stalls, as {@link Timeline#lateTicks} does. They are needed because a single-member cluster
     * records no late ticks.
     */
    final SpanRing lateTurns = new SpanRing(TRACK_BITS);

    Overlaps(Timeline timeline) {
        tracks.put(Activity.STALL, timeline.lateTicks());
        tracks.put(Activity.CHECKPOINT, timeline.checkpoints());
        tracks.put(Activity.FLUSH, timeline.flushes());
        tracks.put(Activity.FILLING, timeline.filling());
        tracks.put(Activity.COMPACTION, timeline.compaction());
        for (Activity activity : Activity.values()) {
            tracks.putIfAbsent(activity, new SpanRing(TRACK_BITS));
        }
    }

    /**
     * Returns the track of an activity. If the activity is sampled, each span is the interval
     * between two samples, and its value says for how many nanoseconds the activity ran in it.
     */
    SpanRing track(Activity activity) {
        return Objects.requireNonNull(tracks.get(activity));
    }

    /**
     * Returns how long an activity ran in a period. If it is sampled, every interval that overlaps
     * the period counts in full.
     */
    long activeNanos(Activity activity, long fromNanos, long toNanos) {
        if (!activity.isSampled) {
            long nanos = track(activity).nanosWithin(fromNanos, toNanos);
            if (activity != Activity.STALL) {
                return nanos;
            }
            // lateTurns records even the ordinary short delays of the timer, so ignore those.
            long late = lateTurns.nanosWithin(fromNanos, toNanos);
            return Math.max(nanos, late < Timeline.LATE_NANOS ? 0 : late);
        }
        long sum = 0;
        for (Span interval : track(activity).between(fromNanos, toNanos)) {
            sum += interval.nanosWithin(fromNanos, toNanos) > 0 ? interval.value() : 0;
        }
        return sum;
    }

    /**
     * Returns how much of a period the activity's spans cover. For a sampled activity, this differs
     * from {@link #activeNanos}: it counts the length of the intervals with significant activity,
     * and not the time for which the activity ran.
     */
    long coveredNanos(Activity activity, long fromNanos, long toNanos) {
        if (!activity.isSampled) {
            return activeNanos(activity, fromNanos, toNanos);
        }
        long nanos = 0;
        for (Span interval : track(activity).between(fromNanos, toNanos)) {
            if (interval.value() > (interval.endNanos() - interval.beginNanos()) / SAMPLE_DIVISOR) {
                nanos += interval.nanosWithin(fromNanos, toNanos);
            }
        }
        return nanos;
    }

    /** Decides on the cause of a slow call, and lists the activities that overlapped it. */
    Verdict judge(Stages call, int weight) {
        Set<Activity> overlapping = EnumSet.noneOf(Activity.class);
        for (Activity activity : Activity.values()) {
            if (activeNanos(activity, call) > call.totalNanos() / MENTION_DIVISOR
                    && coveredNanos(activity, call.startNanos, call.endNanos) > 0) {
                overlapping.add(activity);
            }
        }
        long causeThresholdNanos = call.totalNanos() / CAUSE_DIVISOR;
        Cause cause = call.longestStage();
        long nanos = call.nanos(cause);
        if (activeNanos(Activity.COLLECTION, call) > causeThresholdNanos) {
            cause = Cause.COLLECTION;
            nanos = activeNanos(Activity.COLLECTION, call);
        } else if (activeNanos(Activity.THROTTLING, call) > causeThresholdNanos) {
            cause = Cause.THROTTLING;
            nanos = activeNanos(Activity.THROTTLING, call);
        } else if (isStalled(call, causeThresholdNanos)) {
            cause =
                    activeNanos(Activity.STEAL, call) > causeThresholdNanos
                            ? Cause.STEAL
                            : Cause.STALL;
            nanos = activeNanos(cause == Cause.STEAL ? Activity.STEAL : Activity.STALL, call);
        }
        // The time of a sampled activity may exceed that of the call, because it covers whole
        // intervals.
        long causeNanos = Math.min(nanos, call.totalNanos());
        return new Verdict(call.totalNanos(), cause, causeNanos, overlapping, weight);
    }

    private long activeNanos(Activity activity, Stages call) {
        return activeNanos(activity, call.startNanos, call.endNanos);
    }

    /**
     * Whether a late timer shows that the member may have stood still for more than {@code
     * thresholdNanos} of the call.
     */
    private boolean isStalled(Stages call, long thresholdNanos) {
        for (SpanRing timer : List.of(track(Activity.STALL), lateTurns)) {
            for (Span late : timer.between(call.startNanos, call.endNanos)) {
                long observedNanos = late.nanosWithin(call.startNanos, call.endNanos);
                // The value of the span is the period of the timer. A long stall may have begun
                // that much earlier than the timer was due.
                long possibleEarlierNanos = observedNanos < LONG_STALL_NANOS ? 0 : late.value();
                if (observedNanos >= Timeline.LATE_NANOS
                        && possibleEarlierNanos > thresholdNanos - observedNanos) {
                    return true;
                }
            }
        }
        return false;
    }

    /**
     * Describes a slow call for the log, such as {@code writing and syncing the log 140.2ms;
     * meanwhile: checkpoint 120.0ms}.
     */
    String describe(Stages call) {
        Verdict verdict = judge(call, 1);
        List<Cause> stages = new ArrayList<>(List.of(Cause.values()));
        // Leave out the stages that took at most 1 % of the call.
        stages.removeIf(stage -> call.nanos(stage) <= call.totalNanos() / 100);
        stages.sort(Comparator.comparingLong(stage -> -call.nanos(stage)));
        StringJoiner spent =
                new StringJoiner(
                        ", ",
                        verdict.cause() == call.longestStage() ? "" : verdict.cause().text() + ": ",
                        "");
        for (Cause stage : stages) {
            spent.add(stage.text() + " " + millis(call.nanos(stage)));
        }
        StringJoiner meanwhile = new StringJoiner(", ", "; meanwhile: ", "").setEmptyValue("");
        StringJoiner around = new StringJoiner(", ", "; around that time: ", "").setEmptyValue("");
        for (Activity activity : verdict.overlapping()) {
            (activity.isSampled ? around : meanwhile)
                    .add(activity.text + " " + millis(activeNanos(activity, call)));
        }
        return spent.toString() + meanwhile + around;
    }

    private static String millis(long nanos) {
        long tenths = (nanos + 50_000) / 100_000;
        return tenths / 10 + "." + tenths % 10 + "ms";
    }
}
