package dev.plinth.lab.compare;

import dev.plinth.lab.tables.ComparisonTable.Figure;
import java.util.List;

/**
 * The results of one server in one round of {@code bench compare}.
 *
 * @param cpuSecondsPer100k the CPU time of all members for 100,000 calls
 * @param anonymousMegabytes resident memory without mapped files
 */
record ThroughputRound(
        double perSecond,
        double p50Millis,
        double p99Millis,
        double p999Millis,
        double cpuSecondsPer100k,
        double writtenBytesPerCall,
        double peakResidentMegabytes,
        double anonymousMegabytes,
        long failures) {

    static final List<Figure<ThroughputRound>> FIGURES =
            List.of(
                    new Figure<>(
                            "calls per second",
                            ThroughputRound::perSecond,
                            /* isHigherBetter= */ true),
                    new Figure<>("latency p50, ms", ThroughputRound::p50Millis),
                    new Figure<>("latency p99, ms", ThroughputRound::p99Millis),
                    new Figure<>("latency p99.9, ms", ThroughputRound::p999Millis),
                    new Figure<>("CPU s per 100,000", ThroughputRound::cpuSecondsPer100k),
                    new Figure<>("device bytes per call", ThroughputRound::writtenBytesPerCall),
                    new Figure<>("peak resident, MB", ThroughputRound::peakResidentMegabytes),
                    new Figure<>("anonymous, MB", ThroughputRound::anonymousMegabytes),
                    new Figure<>("failed calls", ThroughputRound::failures));
}
