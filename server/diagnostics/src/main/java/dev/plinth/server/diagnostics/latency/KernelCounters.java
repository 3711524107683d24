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
 * Reads how long Linux has kept this process from running, and how long its compilers ran. That
 * takes about a dozen small files. What cannot be read counts as 0. One thread at a time.
 */
final class KernelCounters {
    private static final List<String> REQUEST_THREADS =
            List.of("socket-", "raft-loop", "wal-writer", "apply-loop", "read-");
    private static final List<String> COMPILERS = List.of("C1 Compiler", "C2 Compiler");

    /** The unit of {@code /proc/stat}. */
    private static final long TICK_NANOS = 10_000_000;

    private static final int STEAL_COLUMN = 7;

    /** A number in a file: the one in this column after the label. */
    private static final class Counter {
        final Activity activity;
        final File file;
        final String label;
        final int column;
        final long unitNanos;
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
    private final Map<Path, Counter> counters = new HashMap<>();
    private Set<String> knownThreads = Set.of();

    /**
     * @param root the folder that contains {@code proc} and {@code sys}
     */
    KernelCounters(Path root) {
        this.root = root;
    }

    /** Looks for new threads and CPU limits, whose counters are read from then on. */
    void search() {
        Path tasks = root.resolve("proc/self/task");
        String[] ids = tasks.toFile().list();
        Set<String> threads = ids == null ? Set.of() : Set.copyOf(List.of(ids));
        for (String id : knownThreads) {
            if (!threads.contains(id)) {
                counters.remove(tasks.resolve(id));
            }
        }
        for (String id : threads) {
            if (!knownThreads.contains(id)) {
                addThread(tasks.resolve(id));
            }
        }
        knownThreads = threads;
        for (String line : head(root.resolve("proc/self/cgroup").toFile()).split("\n", -1)) {
            String[] parts = line.split(":", 3);
            if (parts.length == 3 && parts[1].isEmpty()) {
                addLimits(root.resolve("sys/fs/cgroup"), parts[2]);
            } else if (parts.length == 3 && List.of(parts[1].split(",", -1)).contains("cpu")) {
                addLimits(root.resolve("sys/fs/cgroup/cpu"), parts[2]);
            }
        }
        Path stat = root.resolve("proc/stat");
        if (!counters.containsKey(stat)) {
            // The mean of all processors, as the sum of a large machine would explain anything.
            String online = head(root.resolve("sys/devices/system/cpu/online").toFile());
            int last = Math.max(online.lastIndexOf('-'), online.lastIndexOf(','));
            long processors = Math.max(0, number(online.substring(last + 1), "", 0)) + 1;
            counters.put(
                    stat,
                    new Counter(
                            Activity.STEAL, stat, "cpu ", STEAL_COLUMN, TICK_NANOS / processors));
        }
    }

    private void addThread(Path thread) {
        String name = head(thread.resolve("comm").toFile());
        // This file has the time on a core, and then the time in the queue for one.
        Path times = thread.resolve("schedstat");
        if (startsWithAny(name, REQUEST_THREADS)) {
            counters.put(thread, new Counter(Activity.CORE_WAIT, times, "", 1, 1));
        } else if (startsWithAny(name, COMPILERS)) {
            counters.put(thread, new Counter(Activity.COMPILATION, times, "", 0, 1));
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
     * Adds a counter for each cgroup from this one upwards that has a CPU limit. A parent may have
     * the limit, and a container often sees its own group at the top.
     */
    private void addLimits(Path top, String group) {
        for (Path at = Path.of(top + group).normalize();
                at != null && at.startsWith(top);
                at = at.getParent()) {
            Path stat = at.resolve("cpu.stat");
            if (number(head(at.resolve("cpu.max").toFile()), "", 0) > 0) {
                counters.putIfAbsent(
                        at, new Counter(Activity.THROTTLING, stat, "throttled_usec ", 0, 1000));
            } else if (number(head(at.resolve("cpu.cfs_quota_us").toFile()), "", 0) > 0) {
                counters.putIfAbsent(
                        at, new Counter(Activity.THROTTLING, stat, "throttled_time ", 0, 1));
            }
        }
    }

    /** The nanoseconds of each activity since the last call. */
    Map<Activity, Long> growth() {
        Map<Activity, Long> sums = new EnumMap<>(Activity.class);
        for (Counter counter : counters.values()) {
            long now = number(head(counter.file), counter.label, counter.column);
            if (counter.last >= 0 && now > counter.last) {
                long nanos = (now - counter.last) * counter.unitNanos;
                sums.put(counter.activity, sums.getOrDefault(counter.activity, 0L) + nanos);
            }
            counter.last = now;
        }
        return sums;
    }

    /** Parses the number in a column after the label. Returns -1 if there is no such number. */
    private static long number(String text, String label, int column) {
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
    private String head(File file) {
        try (InputStream in = new FileInputStream(file)) {
            return new String(buffer, 0, Math.max(0, in.read(buffer)), ISO_8859_1);
        } catch (IOException _) {
            return "";
        }
    }
}
