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
 * slow call, and decides on the call's cause. That is usually its longest stage. An overlap is no
 * proof, so an activity only becomes the cause if it stops all threads, and lasted for a third of
 * the call. Any thread may use this class.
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
     * @param meanwhile the activities that overlapped the call
     * @param weight for how many calls this one stands, since not every slow call is kept
     */
    record Verdict(long nanos, Cause cause, long causeNanos, Set<Activity> meanwhile, int weight) {
        Verdict withWeight(int newWeight) {
            return new Verdict(nanos, cause, causeNanos, meanwhile, newWeight);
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
    private static final long STALL_NANOS = 50_000_000;

    /** A track that this class creates has room for about 2^8 spans. */
    private static final int TRACK_BITS = 8;

    private final Map<Activity, SpanRing> tracks = new EnumMap<>(Activity.class);

    /**
     * The delays of {@link SlowCallRecord#turn}, which a timer runs once a second. They show
     * stalls, as {@link Timeline#lateTicks} does. They are needed because the only member of a
     * cluster records no late ticks.
     */
    final SpanRing lateTurns = new SpanRing(TRACK_BITS);

    Overlaps(Timeline line) {
        tracks.put(Activity.STALL, line.lateTicks());
        tracks.put(Activity.CHECKPOINT, line.checkpoints());
        tracks.put(Activity.FLUSH, line.flushes());
        tracks.put(Activity.FILLING, line.filling());
        tracks.put(Activity.COMPACTION, line.compaction());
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
    long nanos(Activity activity, long fromNanos, long toNanos) {
        if (!activity.isSampled) {
            long nanos = track(activity).nanosWithin(fromNanos, toNanos);
            if (activity != Activity.STALL) {
                return nanos;
            }
            // The span of a turn begins as soon as the turn is due, so ignore the ordinary short
            // delays.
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
     * Returns for how much of a period a call would have met an activity. A sampled activity counts
     * as present during the whole of each interval in which it was significant.
     */
    long presentNanos(Activity activity, long fromNanos, long toNanos) {
        if (!activity.isSampled) {
            return nanos(activity, fromNanos, toNanos);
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
        Set<Activity> meanwhile = EnumSet.noneOf(Activity.class);
        for (Activity activity : Activity.values()) {
            if (nanos(activity, call) > call.totalNanos() / MENTION_DIVISOR
                    && presentNanos(activity, call.startNanos, call.endNanos) > 0) {
                meanwhile.add(activity);
            }
        }
        long enough = call.totalNanos() / CAUSE_DIVISOR;
        Cause cause = call.longest();
        long nanos = call.nanos(cause);
        if (nanos(Activity.COLLECTION, call) > enough) {
            cause = Cause.COLLECTION;
            nanos = nanos(Activity.COLLECTION, call);
        } else if (nanos(Activity.THROTTLING, call) > enough) {
            cause = Cause.THROTTLING;
            nanos = nanos(Activity.THROTTLING, call);
        } else if (isStalled(call, enough)) {
            cause = nanos(Activity.STEAL, call) > enough ? Cause.STEAL : Cause.STALL;
            nanos = nanos(cause == Cause.STEAL ? Activity.STEAL : Activity.STALL, call);
        }
        // The time of a sampled activity may exceed that of the call, because it covers whole
        // intervals.
        long causeNanos = Math.min(nanos, call.totalNanos());
        return new Verdict(call.totalNanos(), cause, causeNanos, meanwhile, weight);
    }

    private long nanos(Activity activity, Stages call) {
        return nanos(activity, call.startNanos, call.endNanos);
    }

    /**
     * Whether a late timer shows that the member may have stood still for more than {@code
     * enoughNanos} of the call.
     */
    private boolean isStalled(Stages call, long enoughNanos) {
        for (SpanRing timer : List.of(track(Activity.STALL), lateTurns)) {
            for (Span late : timer.between(call.startNanos, call.endNanos)) {
                long seen = late.nanosWithin(call.startNanos, call.endNanos);
                // The value of the span is the period of the timer. A long stall may have begun
                // that much earlier than the timer was due.
                long unseen = seen < STALL_NANOS ? 0 : late.value();
                if (seen >= Timeline.LATE_NANOS && unseen > enoughNanos - seen) {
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
                        verdict.cause() == call.longest() ? "" : verdict.cause().text() + ": ",
                        "");
        for (Cause stage : stages) {
            spent.add(stage.text() + " " + millis(call.nanos(stage)));
        }
        StringJoiner meanwhile = new StringJoiner(", ", "; meanwhile: ", "").setEmptyValue("");
        StringJoiner around = new StringJoiner(", ", "; around that time: ", "").setEmptyValue("");
        for (Activity activity : verdict.meanwhile()) {
            (activity.isSampled ? around : meanwhile)
                    .add(activity.text + " " + millis(nanos(activity, call)));
        }
        return spent.toString() + meanwhile + around;
    }

    private static String millis(long nanos) {
        long tenths = (nanos + 50_000) / 100_000;
        return tenths / 10 + "." + tenths % 10 + "ms";
    }
}
