package dev.plinth.lab.torture.availability;

import dev.plinth.lab.torture.faults.Fault;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;

/**
 * Computes which share of the test calls ({@link Probe}s) a cluster has served, over one torture
 * round or several. A probe counts only if its member was connected to a majority, which {@link
 * Connectivity} decides. Not thread-safe.
 */
public final class Availability {
    /** The headings of the columns of {@link #rows}. */
    public static final List<String> HEADINGS =
            List.of("calls", "counted", "not served", "served", "within 1 s");

    private static final long ONE_SECOND_NANOS = Duration.ofSeconds(1).toNanos();

    private static final class Tally {
        long counted;
        long served;
        long servedWithinSecond;

        void add(Probe probe) {
            counted++;
            served += probe.isServed() ? 1 : 0;
            servedWithinSecond +=
                    probe.isServed() && probe.latencyNanos() <= ONE_SECOND_NANOS ? 1 : 0;
        }

        List<String> row(String name) {
            return List.of(
                    name,
                    formatCount(counted),
                    formatCount(counted - served),
                    formatPercent(served),
                    formatPercent(servedWithinSecond));
        }

        /**
         * Formats a part of the counted calls as a percentage. It rounds down, so that 100 % means
         * all.
         */
        String formatPercent(long part) {
            return counted == 0
                    ? "-"
                    : String.format(
                            Locale.ROOT, "%.2f %%", Math.floorDiv(part * 10_000, counted) / 100.0);
        }
    }

    private final Tally total = new Tally();
    private final Tally withoutFault = new Tally();
    private final Map<Probe.Kind, Tally> byCall = new EnumMap<>(Probe.Kind.class);
    private final Map<Fault.Kind, Tally> byFault = new EnumMap<>(Fault.Kind.class);
    private long sent;

    /** Adds the calls of a round, and returns this object. */
    public Availability add(List<Probe> probes, Connectivity connectivity) {
        sent += probes.size();
        for (Probe probe : probes) {
            if (connectivity.shouldBeServed(probe)) {
                total.add(probe);
                byCall.computeIfAbsent(probe.kind(), _ -> new Tally()).add(probe);
                Set<Fault.Kind> faults = connectivity.faultsAround(probe);
                faults.forEach(kind -> byFault.computeIfAbsent(kind, _ -> new Tally()).add(probe));
                if (faults.isEmpty()) {
                    withoutFault.add(probe);
                }
            }
        }
        return this;
    }

    /** The total, in one line. */
    public String summary() {
        return "served while a majority was connected: %s, %s of %s calls (%s more did not count)"
                .formatted(
                        total.formatPercent(total.served),
                        formatCount(total.served),
                        formatCount(total.counted),
                        formatCount(sent - total.counted));
    }

    /**
     * Returns a row for the total, for each kind of call, and for each kind of fault. A call counts
     * in the row of each kind of fault that was active around its time.
     */
    public List<List<String>> rows() {
        List<List<String>> rows = new ArrayList<>();
        rows.add(total.row("all"));
        byCall.forEach((kind, tally) -> rows.add(tally.row(kind.word())));
        byFault.forEach((kind, tally) -> rows.add(tally.row("around " + kind.cliName())));
        rows.add(withoutFault.row("around no fault"));
        return rows;
    }

    /** The headings and the rows as aligned text. */
    public List<String> table() {
        List<List<String>> rows = new ArrayList<>(List.of(HEADINGS));
        rows.addAll(rows());
        return rows.stream()
                .map(row -> String.format(Locale.ROOT, "  %-24s%10s%12s%11s%12s", row.toArray()))
                .toList();
    }

    private static String formatCount(long value) {
        return String.format(Locale.ROOT, "%,d", value);
    }
}
