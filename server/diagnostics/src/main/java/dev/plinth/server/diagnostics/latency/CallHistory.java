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
 * size. One thread at a time.
 */
@SuppressWarnings("EnumOrdinal") // only indexes arrays in memory
final class CallHistory {
    static final long SLICE_NANOS = TimeUnit.SECONDS.toNanos(5);
    static final int VERDICTS_PER_SLICE_MAX = 64;

    private static final double SLOWEST = 0.01;
    private static final double MENTIONED_SHARE = 0.25;
    private static final double MILLI = 1e6;

    private static final class Slice {
        final long beginNanos;
        long endNanos;
        final Durations durations = new Durations();
        final List<Verdict> verdicts = new ArrayList<>();

        /**
         * The time in which there were calls. For each {@link Activity}, the two arrays have the
         * part of that time in which a call would have met it, and how long it ran.
         */
        long busyNanos;

        final long[] presentNanos = new long[Activity.values().length];
        final long[] activeNanos = new long[Activity.values().length];

        Slice(long beginNanos) {
            this.beginNanos = beginNanos;
        }

        double shareOfTime(Activity activity) {
            return presentNanos[activity.ordinal()] / (double) Math.max(1, busyNanos);
        }
    }

    private final Deque<Slice> slices = new ArrayDeque<>();
    private final long startNanos;

    CallHistory(long startNanos) {
        this.startNanos = startNanos;
    }

    /** Adds the calls that have ended in a period. */
    void add(long fromNanos, long toNanos, Durations all, List<Verdict> slow, Overlaps overlaps) {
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
            thin(slice.verdicts);
        }
        slice.endNanos = toNanos;
        slice.busyNanos += toNanos - fromNanos;
        for (Activity activity : Activity.values()) {
            int at = activity.ordinal();
            slice.presentNanos[at] += overlaps.presentNanos(activity, fromNanos, toNanos);
            slice.activeNanos[at] += overlaps.nanos(activity, fromNanos, toNanos);
        }
    }

    private static void thin(List<Verdict> verdicts) {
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
            Verdict a = verdicts.get(i);
            Verdict b = verdicts.get(i + 1);
            long blur = b.nanos() / (a.meanwhile().equals(b.meanwhile()) ? 64 : 4);
            double loss = (double) (b.nanos() - a.nanos() + blur) * (a.weight() + b.weight());
            if (a.cause() == b.cause() && loss < leastLoss) {
                best = i;
                leastLoss = loss;
            }
        }
        Verdict faster = verdicts.get(best);
        Verdict slower = verdicts.remove(best + 1);
        Verdict kept = faster.weight() > slower.weight() ? faster : slower;
        verdicts.set(best, kept.times(faster.weight() + slower.weight()));
    }

    /** Reports the slices that reach into the last seconds, which may be a longer period. */
    SlowCallReport report(int seconds, long nowNanos) {
        Slice sum = new Slice(Math.max(startNanos, nowNanos - TimeUnit.SECONDS.toNanos(seconds)));
        long beginNanos = sum.beginNanos;
        for (Slice slice : slices) {
            if (slice.endNanos > sum.beginNanos) {
                beginNanos = Math.min(beginNanos, slice.beginNanos);
                sum.durations.add(slice.durations);
                sum.verdicts.addAll(slice.verdicts);
                sum.busyNanos += slice.busyNanos;
                for (int i = 0; i < sum.presentNanos.length; i++) {
                    sum.presentNanos[i] += slice.presentNanos[i];
                    sum.activeNanos[i] += slice.activeNanos[i];
                }
            }
        }
        long p99 = sum.durations.slowestNanos(SLOWEST);
        sum.verdicts.sort(Comparator.comparingLong(Verdict::nanos).reversed());
        List<Verdict> slowest = new ArrayList<>();
        double left = SLOWEST * sum.durations.count();
        for (Verdict verdict : sum.verdicts) {
            if (left > 0 && verdict.nanos() >= p99) {
                slowest.add(verdict.times((int) Math.min(verdict.weight(), Math.ceil(left))));
                left -= verdict.weight();
            }
        }
        return new SlowCallReport(
                TimeUnit.NANOSECONDS.toSeconds(nowNanos - beginNanos),
                Math.round(sum.durations.count()),
                sum.durations.slowestNanos(0.5) / MILLI,
                p99 / MILLI,
                sum.durations.slowestNanos(0) / MILLI,
                slowest.size(),
                causes(slowest, sum),
                overlaps(slowest, sum));
    }

    private static List<Row> causes(List<Verdict> slowest, Slice sum) {
        List<Row> rows = new ArrayList<>();
        for (Cause cause : Cause.values()) {
            List<Verdict> own = slowest.stream().filter(call -> call.cause() == cause).toList();
            if (own.isEmpty()) {
                continue;
            }
            List<Share> meanwhile = new ArrayList<>();
            for (Activity activity : Activity.values()) {
                if (share(own, activity) - sum.shareOfTime(activity) >= MENTIONED_SHARE) {
                    meanwhile.add(new Share(activity.text, share(own, activity)));
                }
            }
            rows.add(
                    new Row(
                            cause.text(),
                            weight(own) / weight(slowest),
                            medianMillis(own, Verdict::nanos),
                            medianMillis(own, Verdict::causeNanos),
                            meanwhile,
                            cause.remedy()));
        }
        rows.sort(Comparator.comparingDouble(Row::share).reversed());
        return rows;
    }

    private static List<Overlap> overlaps(List<Verdict> slowest, Slice sum) {
        List<Overlap> rows = new ArrayList<>();
        double busyNanos = (double) Math.max(1, sum.busyNanos);
        for (Activity activity : Activity.values()) {
            if (sum.activeNanos[activity.ordinal()] > 0 || share(slowest, activity) > 0) {
                rows.add(
                        new Overlap(
                                activity.text,
                                share(slowest, activity),
                                sum.shareOfTime(activity),
                                1000 * (sum.activeNanos[activity.ordinal()] / busyNanos),
                                activity.isSampled));
            }
        }
        rows.sort(Comparator.comparingDouble(row -> row.shareOfTime() - row.share()));
        return rows;
    }

    private static double share(List<Verdict> calls, Activity activity) {
        return weight(calls.stream().filter(call -> call.meanwhile().contains(activity)).toList())
                / Math.max(1, weight(calls));
    }

    private static double weight(List<Verdict> calls) {
        return calls.stream().mapToDouble(Verdict::weight).sum();
    }

    private static double medianMillis(List<Verdict> calls, ToLongFunction<Verdict> nanos) {
        double left = weight(calls) / 2;
        for (Verdict call : calls.stream().sorted(Comparator.comparingLong(nanos)).toList()) {
            left -= call.weight();
            if (left <= 0) {
                return nanos.applyAsLong(call) / MILLI;
            }
        }
        return 0;
    }
}
