package dev.plinth.lab.compare;

import dev.plinth.lab.kubernetes.RequestTimes;
import dev.plinth.lab.kubernetes.RequestTimes.Kind;
import dev.plinth.lab.tables.ComparisonTable.Figure;
import java.util.ArrayList;
import java.util.List;

/**
 * The results of one server in one round of {@code bench kubernetes}.
 *
 * @param seconds for how many seconds new requests were started
 * @param cpuSeconds CPU time of all members; NaN if unknown
 * @param anonymousBytes resident memory of all members at the end, without mapped files; NaN if
 *     unknown
 */
record KubernetesRound(RequestTimes times, int seconds, double cpuSeconds, double anonymousBytes) {
    static final List<Figure<KubernetesRound>> FIGURES = figures();

    private static List<Figure<KubernetesRound>> figures() {
        List<Figure<KubernetesRound>> figures = new ArrayList<>();
        figures.add(
                new Figure<>(
                        "writes per second",
                        round -> (double) round.times.writeCount() / round.seconds));
        figures.add(new Figure<>("failed requests", round -> round.times.failures()));
        figures.add(new Figure<>("write p50, ms", round -> round.times.writePercentileMillis(50)));
        figures.add(new Figure<>("write p99, ms", round -> round.times.writePercentileMillis(99)));
        figures.add(
                new Figure<>("write p99.9, ms", round -> round.times.writePercentileMillis(99.9)));
        figures.add(
                new Figure<>("longest write, ms", round -> round.times.writePercentileMillis(100)));
        figures.add(p99("node lease p99, ms", Kind.NODE_LEASE));
        figures.add(p99("node status p99, ms", Kind.NODE_STATUS));
        figures.add(p99("creation p99, ms", Kind.CREATION));
        figures.add(p99("update p99, ms", Kind.UPDATE));
        figures.add(p99("deletion p99, ms", Kind.DELETION));
        figures.add(p99("current revision p99, ms", Kind.REVISION));
        figures.add(p99("watch event p99, ms", Kind.EVENT));
        figures.add(p99("list of all pods p99, ms", Kind.LIST));
        figures.add(p99("list of keys p99, ms", Kind.KEYS));
        figures.add(
                new Figure<>(
                        "CPU s per 10,000 writes",
                        round -> round.cpuSeconds * 10_000 / round.times.writeCount()));
        figures.add(new Figure<>("anonymous memory, MB", round -> round.anonymousBytes / 1e6));
        return figures;
    }

    private static Figure<KubernetesRound> p99(String name, Kind kind) {
        return new Figure<>(name, round -> round.times.percentileMillis(kind, 99));
    }
}
