package dev.plinth.server.diagnostics.latency;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.File;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Reads how long Linux has kept this process from running, and how long the JIT compilers ran. The
 * counters are in about a dozen small files below {@code /proc} and {@code /sys}. A counter that
 * cannot be read counts as 0. Not thread-safe.
 */
final class KernelCounters {
    /** The prefixes of the names of the threads that work on requests. */
    private static final List<String> REQUEST_THREADS =
            List.of("socket-", "raft-loop", "wal-writer", "apply-loop", "read-");

    private static final List<String> COMPILERS = List.of("C1 Compiler", "C2 Compiler");

    private static final long PROC_STAT_UNIT_NANOS = 10_000_000;

    private static final int STEAL_COLUMN = 7;

    /**
     * A time counter in a file. To find it, skip to the end of the first {@code label}, and then
     * skip {@code column} words. With an empty label, begin at the start of the file.
     */
    private static final class Counter {
        final Activity activity;
        final File file;
        final String label;
        final int column;
        final long unitNanos;

        /** The value at the last reading; -1 if there is none. */
        long last = -1;

        Counter(Activity activity, Path file, String label, int column, long unitNanos) {
            this.activity = activity;
            this.file = file.toFile();
            this.label = label;
            this.column = column;
            this.unitNanos = unitNanos;
        }
    }

    private final Path root;
    private final byte[] buffer = new byte[1024];

    /** By what they measure: a thread's folder, a cgroup's folder, or {@code /proc/stat}. */
    private final Map<Path, Counter> counters = new HashMap<>();

    private Set<String> knownThreads = Set.of();

    /**
     * @param root the folder that contains {@code proc} and {@code sys}
     */
    KernelCounters(Path root) {
        this.root = root;
    }

    /** Looks for new threads and CPU limits, whose counters are read from then on. */
    void discoverCounters() {
        Path tasksFolder = root.resolve("proc/self/task");
        String[] ids = tasksFolder.toFile().list();
        Set<String> threads = ids == null ? Set.of() : Set.copyOf(List.of(ids));
        for (String id : knownThreads) {
            if (!threads.contains(id)) {
                counters.remove(tasksFolder.resolve(id));
            }
        }
        for (String id : threads) {
            if (!knownThreads.contains(id)) {
                addThread(tasksFolder.resolve(id));
            }
        }
        knownThreads = threads;
        // Each line is "id:controllers:path". The line for cgroup v2 names no controllers.
        for (String line : readHead(root.resolve("proc/self/cgroup").toFile()).split("\n", -1)) {
            String[] parts = line.split(":", 3);
            if (parts.length == 3 && parts[1].isEmpty()) {
                addThrottlingCounters(root.resolve("sys/fs/cgroup"), parts[2]);
            } else if (parts.length == 3 && List.of(parts[1].split(",", -1)).contains("cpu")) {
                addThrottlingCounters(root.resolve("sys/fs/cgroup/cpu"), parts[2]);
            }
        }
        Path stat = root.resolve("proc/stat");
        if (!counters.containsKey(stat)) {
            // /proc/stat sums the stolen time of all processors. Use the mean, because on a large
            // machine the sum would be long enough to be blamed for any slow call. The file
            // "online" lists the processors, as in "0-3,6-7". Their count is estimated as the last
            // number plus one, which is too high if some are offline.
            String online = readHead(root.resolve("sys/devices/system/cpu/online").toFile());
            int lastSeparator = Math.max(online.lastIndexOf('-'), online.lastIndexOf(','));
            long processors =
                    Math.max(
                                    0,
                                    parseNumber(
                                            online.substring(lastSeparator + 1),
                                            /* label= */ "",
                                            /* column= */ 0))
                            + 1;
            counters.put(
                    stat,
                    new Counter(
                            Activity.STEAL,
                            stat,
                            "cpu ",
                            STEAL_COLUMN,
                            PROC_STAT_UNIT_NANOS / processors));
        }
    }

    private void addThread(Path thread) {
        String name = readHead(thread.resolve("comm").toFile());
        // This file has two times: how long the thread has run, and how long it has waited for a
        // core.
        Path times = thread.resolve("schedstat");
        if (startsWithAny(name, REQUEST_THREADS)) {
            counters.put(
                    thread,
                    new Counter(
                            Activity.CORE_WAIT,
                            times,
                            /* label= */ "",
                            /* column= */ 1,
                            /* unitNanos= */ 1));
        } else if (startsWithAny(name, COMPILERS)) {
            counters.put(
                    thread,
                    new Counter(
                            Activity.COMPILATION,
                            times,
                            /* label= */ "",
                            /* column= */ 0,
                            /* unitNanos= */ 1));
        }
    }

    private static boolean startsWithAny(String name, List<String> prefixes) {
        for (String prefix : prefixes) {
            if (name.startsWith(prefix)) {
                return true;
            }
        }
        return false;
    }

    /**
     * Adds a counter for this cgroup and for each ancestor, if it has a CPU limit. The limit may be
     * set on a parent, and a container often sees its own cgroup as the root.
     */
    private void addThrottlingCounters(Path top, String group) {
        for (Path at = Path.of(top + group).normalize();
                at != null && at.startsWith(top);
                at = at.getParent()) {
            Path stat = at.resolve("cpu.stat");
            // cgroup v2 has the limit in cpu.max, and v1 in cpu.cfs_quota_us.
            if (parseNumber(
                            readHead(at.resolve("cpu.max").toFile()),
                            /* label= */ "",
                            /* column= */ 0)
                    > 0) {
                counters.putIfAbsent(
                        at,
                        new Counter(
                                Activity.THROTTLING,
                                stat,
                                "throttled_usec ",
                                /* column= */ 0,
                                /* unitNanos= */ 1000));
            } else if (parseNumber(
                            readHead(at.resolve("cpu.cfs_quota_us").toFile()),
                            /* label= */ "",
                            /* column= */ 0)
                    > 0) {
                counters.putIfAbsent(
                        at,
                        new Counter(
                                Activity.THROTTLING,
                                stat,
                                "throttled_time ",
                                /* column= */ 0,
                                /* unitNanos= */ 1));
            }
        }
    }

    /**
     * Reads all counters, and returns for each activity by how many nanoseconds its counters have
     * grown since this method last ran.
     */
    Map<Activity, Long> readGrowthNanos() {
        Map<Activity, Long> sums = new EnumMap<>(Activity.class);
        for (Counter counter : counters.values()) {
            long now = parseNumber(readHead(counter.file), counter.label, counter.column);
            if (counter.last >= 0 && now > counter.last) {
                long nanos = (now - counter.last) * counter.unitNanos;
                sums.put(counter.activity, sums.getOrDefault(counter.activity, 0L) + nanos);
            }
            counter.last = now;
        }
        return sums;
    }

    /**
     * Parses the number in a column after the label. Returns -1 if there is no such number, or if
     * the line has no end, because {@link #readHead} may have cut it off.
     */
    private static long parseNumber(String text, String label, int column) {
        int at = text.indexOf(label);
        int end = at < 0 ? -1 : text.indexOf('\n', at);
        if (end < 0) {
            return -1;
        }
        int from = at + label.length();
        int to = from;
        for (int word = 0; word <= column; word++) {
            from = to;
            while (from < end && text.charAt(from) == ' ') {
                from++;
            }
            int space = text.indexOf(' ', from, end);
            to = space < 0 ? end : space;
        }
        try {
            return Long.parseLong(text, from, to, 10);
        } catch (NumberFormatException _) {
            return -1;
        }
    }

    /** The beginning of a file; empty if it cannot be read. */
    private String readHead(File file) {
        try (InputStream in = new FileInputStream(file)) {
            return new String(buffer, 0, Math.max(0, in.read(buffer)), ISO_8859_1);
        } catch (IOException _) {
            return "";
        }
    }
}
