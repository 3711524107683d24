package dev.plinth.jmh.walio;

import java.io.IOException;
import java.util.Arrays;
import java.util.List;

/**
 * A method of writing 4 KiB durably, with the durations that {@link AppendComparison} has measured
 * for it. Not thread-safe.
 */
final class WriteMethod {
    /** The role of a method in the comparison. */
    enum Kind {
        /** Plinth's log. */
        LOG,
        /** Overwrites existing blocks. The fastest of these shows what the disk can do at best. */
        FLOOR,
        /** Writes like etcd's log. */
        ETCD,
        /** Printed to explain the others, but not compared. */
        EXPLANATION
    }

    /** A durable write. */
    interface Operation {
        void run() throws IOException;
    }

    private final Kind kind;
    private final String name;
    private final Operation operation;
    private long[] samples = {};
    private int count;

    WriteMethod(Kind kind, String name, Operation operation) {
        this.kind = kind;
        this.name = name;
        this.operation = operation;
    }

    void warmUp() throws IOException {
        operation.run();
    }

    void resetSamples(int samplesMax) {
        samples = new long[samplesMax];
        count = 0;
    }

    /** Does one write, and records its duration. */
    void sample() throws IOException {
        long started = System.nanoTime();
        operation.run();
        samples[count++] = System.nanoTime() - started;
    }

    double percentileMicros(double percent) {
        long[] sorted = Arrays.copyOf(samples, count);
        Arrays.sort(sorted);
        return sorted[(int) Math.min(count - 1, count * percent / 100)] / 1000.0;
    }

    /** The lowest latency at a percentile among the methods of a kind, in microseconds. */
    static double lowestMicros(List<WriteMethod> all, Kind kind, double percent) {
        return all.stream()
                .filter(method -> method.kind == kind)
                .mapToDouble(method -> method.percentileMicros(percent))
                .min()
                .orElseThrow();
    }

    @Override
    public String toString() {
        return "%-52s p50 %8.1f us   p99 %8.1f us   p99.9 %8.1f us   (%d)"
                .formatted(
                        name,
                        percentileMicros(50),
                        percentileMicros(99),
                        percentileMicros(99.9),
                        count);
    }
}
