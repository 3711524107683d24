package dev.plinth.nativebench.measure;

import dev.plinth.walio.check.SystemView;
import java.util.Optional;

/**
 * How the processors spent their time, in ticks since boot, from the first line of {@code
 * /proc/stat}:
 *
 * <pre>
 * cpu  user nice system idle iowait irq softirq steal guest guest_nice
 * </pre>
 *
 * The disk benchmark needs this because a thread has to wake up after each durable write. If no
 * processor is free, the benchmark measures the scheduler instead of the disk.
 */
record ProcessorTime(long busyTicks, long idleTicks, long stolenTicks) {
    /** The word {@code cpu} and the eight numbers up to {@code steal}. */
    private static final int FIELDS_MIN = 9;

    /** The time so far; empty if the kernel does not provide it. */
    static Optional<ProcessorTime> now(SystemView system) {
        Optional<String> first =
                system.text("/proc/stat").flatMap(text -> text.lines().findFirst());
        if (first.isEmpty()) {
            return Optional.empty();
        }
        String[] fields = first.get().strip().split("\\s+", -1);
        if (fields.length < FIELDS_MIN || !fields[0].equals("cpu")) {
            return Optional.empty();
        }
        long[] ticks = new long[FIELDS_MIN];
        for (int i = 1; i < FIELDS_MIN; i++) {
            if (!fields[i].matches("\\d{1,18}")) {
                return Optional.empty();
            }
            ticks[i] = Long.parseLong(fields[i]);
        }
        // Busy is user, nice, system, irq and softirq. Idle includes iowait.
        long busy = ticks[1] + ticks[2] + ticks[3] + ticks[6] + ticks[7];
        return Optional.of(new ProcessorTime(busy, ticks[4] + ticks[5], ticks[8]));
    }

    /**
     * Share of the time since an earlier moment in which the processors were busy with any work, or
     * taken away by the host.
     */
    double busyShareSince(ProcessorTime earlier) {
        long all = allTicks() - earlier.allTicks();
        return all <= 0
                ? 0
                : (double) (busyTicks - earlier.busyTicks + stolenTicksSince(earlier)) / all;
    }

    /**
     * Share of the time since an earlier moment in which the host gave the processors to other
     * virtual machines.
     */
    double stolenShareSince(ProcessorTime earlier) {
        long all = allTicks() - earlier.allTicks();
        return all <= 0 ? 0 : (double) stolenTicksSince(earlier) / all;
    }

    private long stolenTicksSince(ProcessorTime earlier) {
        return stolenTicks - earlier.stolenTicks;
    }

    private long allTicks() {
        return busyTicks + idleTicks + stolenTicks;
    }
}
