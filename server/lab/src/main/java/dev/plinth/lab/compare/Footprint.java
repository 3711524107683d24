package dev.plinth.lab.compare;

import static java.lang.Double.NaN;

import dev.plinth.lab.tables.ComparisonTable.Figure;
import java.io.IOException;
import java.util.List;

/**
 * The results of one round of {@code bench footprint}: the memory and time that one server needs
 * for many keys. {@link FootprintCommand} fills in the fields, and {@link #FIGURES} says what each
 * means. A megabyte is 10^6 bytes. Figures that were not measured are NaN.
 */
final class Footprint {
    static final List<Figure<Footprint>> FIGURES =
            List.of(
                    new Figure<>("load, puts/s", each -> each.loadPutsPerSecond),
                    new Figure<>("load, CPU s per 100,000", each -> each.cpuSecondsPer100kPuts),
                    new Figure<>("loaded: anonymous, MB", each -> each.afterLoad.anonymous()),
                    new Figure<>("loaded: resident, MB", each -> each.afterLoad.total()),
                    new Figure<>(
                            "overwritten: anonymous, MB", each -> each.afterOverwrite.anonymous()),
                    new Figure<>("overwritten: resident, MB", each -> each.afterOverwrite.total()),
                    new Figure<>("restarted: ready, s", each -> each.restartSeconds),
                    new Figure<>("restarted: first read, s", each -> each.firstReadSeconds),
                    new Figure<>("restarted: anonymous, MB", each -> each.afterRestart.anonymous()),
                    new Figure<>("restarted: resident, MB", each -> each.afterRestart.total()),
                    new Figure<>("list: extra, MiB", each -> each.listExtraMebibytes),
                    new Figure<>("list again: extra, MiB", each -> each.listAgainExtraMebibytes),
                    new Figure<>("list: ms", each -> each.listMillis),
                    new Figure<>("count: ms", each -> each.countMillis),
                    new Figure<>("watchers: anonymous, MB", each -> each.withWatchers.anonymous()),
                    new Figure<>("watchers: events/s", each -> each.eventsPerSecond),
                    new Figure<>(
                            "watchers: CPU s per million events",
                            each -> each.cpuSecondsPerMillionEvents),
                    new Figure<>("old generation used, MB", each -> each.oldGenerationMegabytes),
                    new Figure<>("at the end: anonymous, MB", each -> each.atEnd.anonymous()));

    /**
     * Resident memory at one moment, in megabytes.
     *
     * @param anonymous without mapped files
     */
    record Resident(double anonymous, double total) {
        static final Resident UNKNOWN = new Resident(NaN, NaN);
        private static final double MEGA = 1e6;

        static Resident of(PeerProcess peer) throws IOException {
            return new Resident(peer.anonymousBytes() / MEGA, peer.residentBytes() / MEGA);
        }
    }

    double loadPutsPerSecond = NaN;
    double cpuSecondsPer100kPuts = NaN;
    Resident afterLoad = Resident.UNKNOWN;
    Resident afterOverwrite = Resident.UNKNOWN;
    double restartSeconds = NaN;
    double firstReadSeconds = NaN;
    Resident afterRestart = Resident.UNKNOWN;
    double listExtraMebibytes = NaN;
    double listAgainExtraMebibytes = NaN;
    double listMillis = NaN;
    double countMillis = NaN;
    Resident withWatchers = Resident.UNKNOWN;
    double eventsPerSecond = NaN;
    double cpuSecondsPerMillionEvents = NaN;
    double oldGenerationMegabytes = NaN;
    Resident atEnd = Resident.UNKNOWN;
}
