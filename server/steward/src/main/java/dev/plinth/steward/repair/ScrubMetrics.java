package dev.plinth.steward.repair;

import dev.plinth.server.observability.Counter;
import dev.plinth.server.observability.Gauge;
import dev.plinth.server.observability.Metrics;

/** Metrics about the scrub, which regularly reads all of the member's files to find damage. */
final class ScrubMetrics {
    private static final long MILLIS_PER_SECOND = 1000;

    private final Counter totalReadBytes;
    private final Counter cleanPasses;
    private final Counter passesWithDamage;
    private final Gauge passBytesGauge;
    private final Gauge lastCleanPassTime;
    private long currentPassBytes;

    ScrubMetrics(Metrics metrics) {
        this.totalReadBytes =
                metrics.counter(
                        "plinth_scrub_read_bytes_total",
                        "Bytes of the database and the log that the scrub has checked.");
        this.cleanPasses =
                metrics.counter(
                        "plinth_scrub_passes_total", "Scrubs of all files that found no damage.");
        this.passesWithDamage =
                metrics.counter("plinth_scrub_damage_total", "Scrubs that found damage.");
        this.passBytesGauge =
                metrics.gauge(
                        "plinth_scrub_pass_read_bytes",
                        "Bytes that the current or last scrub has checked.");
        this.lastCleanPassTime =
                metrics.gauge(
                        "plinth_scrub_last_pass_timestamp_seconds",
                        "End of the last scrub without damage; 0 if there was none.");
    }

    void beginPass() {
        currentPassBytes = 0;
        passBytesGauge.set(0);
    }

    void addReadBytes(long count) {
        totalReadBytes.add(count);
        currentPassBytes += count;
        passBytesGauge.set(currentPassBytes);
    }

    void countCleanPass(long wallMillis) {
        cleanPasses.increment();
        lastCleanPassTime.set(wallMillis / MILLIS_PER_SECOND);
    }

    void countDamage() {
        passesWithDamage.increment();
    }
}
