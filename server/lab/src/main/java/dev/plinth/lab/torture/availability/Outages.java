package dev.plinth.lab.torture.availability;

import static java.util.stream.Collectors.counting;
import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.joining;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;

/**
 * Finds the outages of a torture round. An outage is a series of test calls ({@link Probe}s) that
 * one member should have served, but did not. The round's report says when and at which member each
 * outage was, so that its cause can be found.
 */
public final class Outages {
    /** Failures at one member belong to one outage if they are no further apart than this. */
    private static final long GAP_NANOS = Duration.ofSeconds(2).toNanos();

    /** How many different errors an outage's line shows. */
    private static final int ERRORS_MAX = 3;

    private Outages() {}

    /**
     * Returns a line for each outage.
     *
     * @param probes the calls of a round, in the order of their times
     */
    public static List<String> describe(List<Probe> probes, Connectivity connectivity) {
        List<List<Probe>> outages = new ArrayList<>();
        Map<String, List<Probe>> lastOutageByMember = new HashMap<>();
        for (Probe probe : probes) {
            if (!probe.isServed() && connectivity.shouldBeServed(probe)) {
                List<Probe> outage = lastOutageByMember.get(probe.member());
                if (outage == null || probe.dueNanos() - outage.getLast().dueNanos() > GAP_NANOS) {
                    outage = new ArrayList<>();
                    outages.add(outage);
                    lastOutageByMember.put(probe.member(), outage);
                }
                outage.add(probe);
            }
        }
        return outages.stream().map(Outages::describe).toList();
    }

    private static String describe(List<Probe> outage) {
        Map<Probe.Kind, Long> counts =
                outage.stream().collect(groupingBy(Probe::kind, TreeMap::new, counting()));
        return String.format(
                Locale.ROOT,
                "not served at %s from %.1f s to %.1f s: %s (%s)",
                outage.getFirst().member(),
                outage.getFirst().dueNanos() / 1e9,
                outage.getLast().dueNanos() / 1e9,
                counts.entrySet().stream()
                        .map(each -> each.getValue() + " " + each.getKey().word())
                        .collect(joining(", ")),
                outage.stream()
                        .map(Probe::error)
                        .distinct()
                        .limit(ERRORS_MAX)
                        .collect(joining("; ")));
    }
}
