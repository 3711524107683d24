package dev.plinth.server.backup;

import dev.plinth.server.observe.Log;
import dev.plinth.walio.io.Clock;
import java.util.random.RandomGenerator;

/** What the parts of a backup share. */
record BackupContext(
        Leadership member,
        Schedule schedule,
        Clock clock,
        RandomGenerator random,
        BackupMetrics metrics,
        Log log) {
    Retries retries(String work) {
        return new Retries(work, clock, metrics.failures, log);
    }
}
