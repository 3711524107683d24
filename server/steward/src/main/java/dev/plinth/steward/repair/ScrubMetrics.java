package dev.plinth.steward.repair;

import dev.plinth.server.observability.Counter;
import dev.plinth.server.observability.Gauge;
import dev.plinth.server.observability.Metrics;

/** Metrics about the scrub, which regularly reads all of the member's files to find damage. */
final class ScrubMetrics {
    private static final long MILLIS_PER_SECOND = 1000;

    private final Counter bytes;
    private final Counter passes;
    private final Counter damages;
    private final Gauge passBytes;
    private final Gauge lastCleanPassTime;
    private long bytesOfPass;

    ScrubMetrics(Metrics metrics) {
        this.bytes =
                metrics.counter(
                        "plinth_scrub_read_bytes_total",
                        "Bytes of the database and the log that the scrub has checked.");
        this.passes =
                metrics.counter(
                        "plinth_scrub_passes_total", "Scrubs of all files that found no damage.");
        this.damages = metrics.counter("plinth_scrub_damage_total", "Scrubs that found damage.");
        this.passBytes =
                metrics.gauge(
                        "plinth_scrub_pass_read_bytes",
                        "Bytes that the current or last scrub has checked.");
        this.lastCleanPassTime =
                metrics.gauge(
                        "plinth_scrub_last_pass_timestamp_seconds",
                        "End of the last scrub without damage; 0 if there was none.");
    }

    void begin() {
        bytesOfPass = 0;
        passBytes.set(0);
    }

    void read(long count) {
        bytes.add(count);
        bytesOfPass += count;
        passBytes.set(bytesOfPass);
    }

    void complete(long wallMillis) {
        passes.increment();
        lastCleanPassTime.set(wallMillis / MILLIS_PER_SECOND);
    }

    void damage() {
        damages.increment();
    }
}
