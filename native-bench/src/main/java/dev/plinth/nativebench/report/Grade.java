package dev.plinth.nativebench.report;

import java.util.concurrent.TimeUnit;

/**
 * Grades for a log disk, starting with the best. A disk gets the first grade whose three limits it
 * meets, in microseconds: for the median, for the 99th percentile, and for the 99th percentile
 * while a second writer uses the same disk. The limit between acceptable and slow is etcd's rule of
 * thumb: the 99th percentile of log syncs should be below 10 ms.
 *
 * <p>The last two grades are for disks that may lose data. They do not depend on these limits,
 * which are 0 for them.
 */
public enum Grade {
    EXCELLENT(
            200,
            1_000,
            2_000,
            /* exitCode= */ 0,
            "Any cluster. The default heartbeat and election times are generous."),
    GOOD(1_000, 5_000, 10_000, /* exitCode= */ 0, "Production."),
    ACCEPTABLE(
            3_000,
            10_000,
            25_000,
            /* exitCode= */ 1,
            "Small or quiet clusters. Put the log on its own device (--wal-dir)."),
    SLOW(
            10_000,
            50_000,
            100_000,
            /* exitCode= */ 2,
            "Tests only. Set the election timeout to ten times the 99th percentile or more."),
    UNUSABLE(
            Long.MAX_VALUE,
            Long.MAX_VALUE,
            Long.MAX_VALUE,
            /* exitCode= */ 2,
            "Leader changes under load are likely."),
    SUSPICIOUS(
            0,
            0,
            0,
            /* exitCode= */ 3,
            "Syncs return before the device can have written the data, so something ignores"
                    + " flushes. Treat it as unsafe until a power cut has proven otherwise."),
    UNSAFE(
            0,
            0,
            0,
            /* exitCode= */ 3,
            "The storage check found an error: acknowledged writes can be lost, no matter how"
                    + " fast the disk is.");

    private final long medianMicrosMax;
    private final long p99MicrosMax;
    private final long p99BesideWriterMicrosMax;
    private final int exitCode;
    private final String recommendation;

    Grade(
            long medianMicrosMax,
            long p99MicrosMax,
            long p99BesideWriterMicrosMax,
            int exitCode,
            String recommendation) {
        this.medianMicrosMax = medianMicrosMax;
        this.p99MicrosMax = p99MicrosMax;
        this.p99BesideWriterMicrosMax = p99BesideWriterMicrosMax;
        this.exitCode = exitCode;
        this.recommendation = recommendation;
    }

    /** Whether this grade is given by latency limits. */
    public boolean hasLatencyLimits() {
        return this != SUSPICIOUS && this != UNSAFE;
    }

    boolean isMetBy(long medianNanos, long p99Nanos, long p99BesideWriterNanos) {
        return hasLatencyLimits()
                && TimeUnit.NANOSECONDS.toMicros(medianNanos) < medianMicrosMax
                && TimeUnit.NANOSECONDS.toMicros(p99Nanos) < p99MicrosMax
                && TimeUnit.NANOSECONDS.toMicros(p99BesideWriterNanos) < p99BesideWriterMicrosMax;
    }

    public long medianMicrosMax() {
        return medianMicrosMax;
    }

    public long p99MicrosMax() {
        return p99MicrosMax;
    }

    public long p99BesideWriterMicrosMax() {
        return p99BesideWriterMicrosMax;
    }

    /** The exit code of {@code plinth disk bench}: 0 good, 1 usable, 2 bad, 3 unsafe. */
    public int exitCode() {
        return exitCode;
    }

    /** What a disk of this grade is good for, as a text for the reports. */
    public String recommendation() {
        return recommendation;
    }
}
