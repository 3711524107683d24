package dev.plinth.server.diagnostics.latency;

import dev.plinth.server.diagnostics.latency.Overlaps.Verdict;
import dev.plinth.server.diagnostics.latency.SlowCallReport.Overlap;
import dev.plinth.server.diagnostics.latency.SlowCallReport.Row;
import dev.plinth.server.diagnostics.latency.SlowCallReport.Share;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.ToLongFunction;

/**
 * Keeps the durations of the last ten minutes' calls and the causes of the slow ones, and makes a
 * {@link SlowCallReport} from them. The data is kept in slices of five seconds, each of a bounded
 * size. A {@link Verdict} describes one slow call, and its <em>weight</em> is the number of similar
 * calls that it represents. An {@link Activity} is other work that may have delayed calls, such as
 * a compaction. Not thread-safe.
 */
@SuppressWarnings("EnumOrdinal") // only indexes arrays in memory
final class CallHistory {
    static final long SLICE_NANOS = TimeUnit.SECONDS.toNanos(5);
    static final int VERDICTS_PER_SLICE_MAX = 64;

    /** The report explains the slowest 1 % of the calls. */
    private static final double REPORTED_SHARE = 0.01;

    /**
     * A row of the report mentions an activity only if it overlapped the row's calls more often
     * than chance explains. For example, an activity that covers 10 % of the time must have
     * overlapped at least 35 % of the calls.
     */
    private static final double EXCESS_SHARE_MIN = 0.25;

    private static final double NANOS_PER_MILLI = 1e6;

    private static final class Slice {
        final long beginNanos;
        long endNanos;
        final DurationHistogram durations = new DurationHistogram();
        final List<Verdict> verdicts = new ArrayList<>();

        /** The total length of the periods in which there were calls. */
        long nanosWithCalls;

        /**
         * For each {@link Activity}, the part of {@link #nanosWithCalls} in which a call would have
         * overlapped it.
         */
        final long[] exposedNanos = new long[Activity.values().length];

        /** For each {@link Activity}, how long it ran during {@link #nanosWithCalls}. */
        final long[] activeNanos = new long[Activity.values().length];

        Slice(long beginNanos) {
            this.beginNanos = beginNanos;
        }

        double shareOfTime(Activity activity) {
            return exposedNanos[activity.ordinal()] / (double) Math.max(1, nanosWithCalls);
        }
    }

    private final Deque<Slice> slices = new ArrayDeque<>();
    private final long startNanos;

    CallHistory(long startNanos) {
        this.startNanos = startNanos;
    }

    /** Adds the calls that have ended in a period. */
    void add(
            long fromNanos,
            long toNanos,
            DurationHistogram all,
            List<Verdict> slow,
            Overlaps overlaps) {
        if (slices.isEmpty() || fromNanos - slices.getLast().beginNanos >= SLICE_NANOS) {
            slices.addLast(new Slice(fromNanos));
        }
        long keptNanos = TimeUnit.SECONDS.toNanos(SlowCallReport.SECONDS_MAX);
        while (fromNanos - slices.getFirst().beginNanos > keptNanos) {
            slices.removeFirst();
        }
        Slice slice = slices.getLast();
        slice.durations.add(all);
        slice.verdicts.addAll(slow);
        if (slice.verdicts.size() > VERDICTS_PER_SLICE_MAX) {
            mergeDownToLimit(slice.verdicts);
        }
        slice.endNanos = toNanos;
        slice.nanosWithCalls += toNanos - fromNanos;
        for (Activity activity : Activity.values()) {
            int at = activity.ordinal();
            slice.exposedNanos[at] += overlaps.coveredNanos(activity, fromNanos, toNanos);
            slice.activeNanos[at] += overlaps.activeNanos(activity, fromNanos, toNanos);
        }
    }

    /** Merges verdicts in the list until it is within the limit of a slice. */
    private static void mergeDownToLimit(List<Verdict> verdicts) {
        verdicts.sort(Comparator.comparing(Verdict::cause).thenComparingLong(Verdict::nanos));
        while (verdicts.size() > VERDICTS_PER_SLICE_MAX) {
            mergeTwo(verdicts);
        }
    }

    /**
     * Merges two slow calls into one with their combined weight. It chooses two with the same cause
     * that are short and most alike, so that little detail is lost.
     */
    private static void mergeTwo(List<Verdict> verdicts) {
        int best = 0;
        double leastLoss = Double.MAX_VALUE;
        for (int i = 0; i + 1 < verdicts.size(); i++) {
            Verdict shorter = verdicts.get(i);
            Verdict longer = verdicts.get(i + 1);
            // The penalty grows with the duration, so that the longest calls are merged last. It is
            // higher if the calls overlapped different activities, because a merge keeps only one
            // call's.
            long penalty =
                    longer.nanos() / (shorter.overlapping().equals(longer.overlapping()) ? 64 : 4);
            double loss =
                    (double) (longer.nanos() - shorter.nanos() + penalty)
                            * (shorter.weight() + longer.weight());
            if (shorter.cause() == longer.cause() && loss < leastLoss) {
                best = i;
                leastLoss = loss;
            }
        }
        Verdict faster = verdicts.get(best);
        Verdict slower = verdicts.remove(best + 1);
        Verdict kept = faster.weight() > slower.weight() ? faster : slower;
        verdicts.set(best, kept.withWeight(faster.weight() + slower.weight()));
    }

    /**
     * Reports on the last {@code seconds} seconds. Only whole slices count, so the report may cover
     * a longer period.
     */
    SlowCallReport report(int seconds, long nowNanos) {
        Slice sum = new Slice(Math.max(startNanos, nowNanos - TimeUnit.SECONDS.toNanos(seconds)));
        long beginNanos = sum.beginNanos;
        for (Slice slice : slices) {
            if (slice.endNanos > sum.beginNanos) {
                beginNanos = Math.min(beginNanos, slice.beginNanos);
                sum.durations.add(slice.durations);
                sum.verdicts.addAll(slice.verdicts);
                sum.nanosWithCalls += slice.nanosWithCalls;
                for (int i = 0; i < sum.exposedNanos.length; i++) {
                    sum.exposedNanos[i] += slice.exposedNanos[i];
                    sum.activeNanos[i] += slice.activeNanos[i];
                }
            }
        }
        long p99 = sum.durations.tailThresholdNanos(REPORTED_SHARE);
        sum.verdicts.sort(Comparator.comparingLong(Verdict::nanos).reversed());
        List<Verdict> slowest = new ArrayList<>();
        // Take the longest verdicts until their weights add up to the reported share of all calls.
        double weightLeft = REPORTED_SHARE * sum.durations.count();
        for (Verdict verdict : sum.verdicts) {
            if (weightLeft > 0 && verdict.nanos() >= p99) {
                slowest.add(
                        verdict.withWeight(
                                (int) Math.min(verdict.weight(), Math.ceil(weightLeft))));
                weightLeft -= verdict.weight();
            }
        }
        return new SlowCallReport(
                TimeUnit.NANOSECONDS.toSeconds(nowNanos - beginNanos),
                Math.round(sum.durations.count()),
                sum.durations.tailThresholdNanos(/* share= */ 0.5) / NANOS_PER_MILLI,
                p99 / NANOS_PER_MILLI,
                sum.durations.tailThresholdNanos(/* share= */ 0) / NANOS_PER_MILLI,
                slowest.size(),
                causes(slowest, sum),
                overlaps(slowest, sum));
    }

    private static List<Row> causes(List<Verdict> slowest, Slice sum) {
        List<Row> rows = new ArrayList<>();
        for (Cause cause : Cause.values()) {
            List<Verdict> callsWithCause =
                    slowest.stream().filter(call -> call.cause() == cause).toList();
            if (callsWithCause.isEmpty()) {
                continue;
            }
            List<Share> meanwhile = new ArrayList<>();
            for (Activity activity : Activity.values()) {
                if (overlappedShare(callsWithCause, activity) - sum.shareOfTime(activity)
                        >= EXCESS_SHARE_MIN) {
                    meanwhile.add(
                            new Share(activity.text, overlappedShare(callsWithCause, activity)));
                }
            }
            rows.add(
                    new Row(
                            cause.text(),
                            weight(callsWithCause) / weight(slowest),
                            medianMillis(callsWithCause, Verdict::nanos),
                            medianMillis(callsWithCause, Verdict::causeNanos),
                            meanwhile,
                            cause.remedy()));
        }
        rows.sort(Comparator.comparingDouble(Row::share).reversed());
        return rows;
    }

    private static List<Overlap> overlaps(List<Verdict> slowest, Slice sum) {
        List<Overlap> rows = new ArrayList<>();
        double nanosWithCalls = (double) Math.max(1, sum.nanosWithCalls);
        for (Activity activity : Activity.values()) {
            if (sum.activeNanos[activity.ordinal()] > 0 || overlappedShare(slowest, activity) > 0) {
                rows.add(
                        new Overlap(
                                activity.text,
                                overlappedShare(slowest, activity),
                                sum.shareOfTime(activity),
                                1000 * (sum.activeNanos[activity.ordinal()] / nanosWithCalls),
                                activity.isSampled));
            }
        }
        // Sort by how much more often than by chance each activity overlapped the slow calls,
        // highest first.
        rows.sort(Comparator.comparingDouble(row -> row.shareOfTime() - row.share()));
        return rows;
    }

    /** Returns the share of the calls, by weight, that the activity overlapped. */
    private static double overlappedShare(List<Verdict> calls, Activity activity) {
        return weight(calls.stream().filter(call -> call.overlapping().contains(activity)).toList())
                / Math.max(1, weight(calls));
    }

    private static double weight(List<Verdict> calls) {
        return calls.stream().mapToDouble(Verdict::weight).sum();
    }

    private static double medianMillis(List<Verdict> calls, ToLongFunction<Verdict> nanos) {
        double weightLeft = weight(calls) / 2;
        for (Verdict call : calls.stream().sorted(Comparator.comparingLong(nanos)).toList()) {
            weightLeft -= call.weight();
            if (weightLeft <= 0) {
                return nanos.applyAsLong(call) / NANOS_PER_MILLI;
            }
        }
        return 0;
    }
}
