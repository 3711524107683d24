package dev.plinth.lab.compare;

import dev.plinth.lab.compare.ComparisonTable.Figure;
import java.util.List;

/** The figures of one of the compared servers in one round. */
record Round(
        double perSecond,
        double p50Millis,
        double p99Millis,
        double p999Millis,
        double cpuSecondsPer100k,
        double writtenBytesPerCall,
        double peakResidentMegabytes,
        double anonymousMegabytes,
        long failures) {

    static final List<Figure<Round>> FIGURES =
            List.of(
                    new Figure<>("calls per second", Round::perSecond, true),
                    new Figure<>("latency p50, ms", Round::p50Millis),
                    new Figure<>("latency p99, ms", Round::p99Millis),
                    new Figure<>("latency p99.9, ms", Round::p999Millis),
                    new Figure<>("CPU s per 100,000", Round::cpuSecondsPer100k),
                    new Figure<>("device bytes per call", Round::writtenBytesPerCall),
                    new Figure<>("peak resident, MB", Round::peakResidentMegabytes),
                    new Figure<>("anonymous, MB", Round::anonymousMegabytes),
                    new Figure<>("failed calls", Round::failures));
}
