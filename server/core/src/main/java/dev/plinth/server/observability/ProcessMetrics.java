package dev.plinth.server.observability;

import java.io.IOException;
import java.lang.management.GarbageCollectorMXBean;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryUsage;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.function.ToDoubleFunction;
import java.util.stream.Stream;

/**
 * Metrics about the process from the kernel and the JVM, read on request. Where Go programs have
 * the same metric, it has their name. There are no {@code go_} metrics; those of the JVM start with
 * {@code jvm_}.
 */
public final class ProcessMetrics {
    private static final Path SELF = Path.of("/proc/self");
    private static final double CLOCK_TICKS_PER_SECOND = 100;
    private static final double MILLIS_PER_SECOND = 1000;

    /** The value 2^64, which Go's Prometheus library reports if there is no limit. */
    private static final double UNLIMITED = 0x1p64;

    /** Positions in {@code /proc/self/stat} after the closing parenthesis of the command. */
    private static final int USER_TICKS = 11;

    private static final int SYSTEM_TICKS = 12;
    private static final int VIRTUAL_BYTES = 20;

    /** Columns of {@code /proc/self/net/dev} after the colon, counted from 1. */
    private static final int RECEIVED_BYTES = 1;

    private static final int SENT_BYTES = 9;

    private ProcessMetrics() {}

    public static void register(Metrics metrics) {
        metrics.counter(
                "process_cpu_seconds_total",
                "Total user and system CPU time spent in seconds.",
                () ->
                        (readStatField(USER_TICKS) + readStatField(SYSTEM_TICKS))
                                / CLOCK_TICKS_PER_SECOND);
        metrics.gauge(
                "process_resident_memory_bytes",
                "Resident memory size in bytes.",
                ProcessMetrics::residentBytes);
        metrics.gauge(
                "process_virtual_memory_bytes",
                "Virtual memory size in bytes.",
                () -> readStatField(VIRTUAL_BYTES));
        metrics.gauge(
                "process_virtual_memory_max_bytes",
                "Maximum amount of virtual memory available in bytes.",
                () -> readSoftLimit("Max address space"));
        metrics.gauge(
                "process_start_time_seconds",
                "Start time of the process since unix epoch in seconds.",
                () -> ManagementFactory.getRuntimeMXBean().getStartTime() / MILLIS_PER_SECOND);
        for (String name : List.of("process_open_fds", "os_fd_used")) {
            metrics.gauge(name, "Number of open file descriptors.", ProcessMetrics::openFiles);
        }
        for (String name : List.of("process_max_fds", "os_fd_limit")) {
            metrics.gauge(
                    name,
                    "Maximum number of open file descriptors.",
                    () -> readSoftLimit("Max open files"));
        }
        metrics.counter(
                "process_network_receive_bytes_total",
                "Number of bytes received by the process over the network.",
                () -> sumNetworkColumn(RECEIVED_BYTES));
        metrics.counter(
                "process_network_transmit_bytes_total",
                "Number of bytes sent by the process over the network.",
                () -> sumNetworkColumn(SENT_BYTES));
        registerJvmMetrics(metrics);
    }

    private static void registerJvmMetrics(Metrics metrics) {
        Labeled<Gauge> version =
                metrics.gauges(
                        "jvm_info", "1; which virtual machine runs this.", "version", "vendor");
        version.with(Runtime.version().toString(), System.getProperty("java.vm.vendor", "")).set(1);
        metrics.gauge(
                "jvm_memory_heap_used_bytes",
                "Bytes of the heap that objects take.",
                () -> heap().getUsed());
        metrics.gauge(
                "jvm_memory_heap_committed_bytes",
                "Bytes of the heap that the process has.",
                () -> heap().getCommitted());
        metrics.gauge(
                "jvm_memory_heap_max_bytes", "Largest size of the heap.", () -> heap().getMax());
        metrics.gauge(
                "jvm_threads_current",
                "Platform threads.",
                () -> ManagementFactory.getThreadMXBean().getThreadCount());
        metrics.counter(
                "jvm_gc_collections_total",
                "Collections since the start.",
                () -> sumOverCollectors(GarbageCollectorMXBean::getCollectionCount));
        metrics.counter(
                "jvm_gc_seconds_total",
                "Time that collections took.",
                () ->
                        sumOverCollectors(GarbageCollectorMXBean::getCollectionTime)
                                / MILLIS_PER_SECOND);
    }

    private static MemoryUsage heap() {
        return ManagementFactory.getMemoryMXBean().getHeapMemoryUsage();
    }

    private static double sumOverCollectors(ToDoubleFunction<GarbageCollectorMXBean> valueOf) {
        double sum = 0;
        for (GarbageCollectorMXBean collector : ManagementFactory.getGarbageCollectorMXBeans()) {
            sum += valueOf.applyAsDouble(collector);
        }
        return sum;
    }

    private static String readProcFile(String name) {
        try {
            return Files.readString(SELF.resolve(name), StandardCharsets.UTF_8);
        } catch (IOException _) {
            return "";
        }
    }

    private static double readStatField(int field) {
        String stat = readProcFile("stat");
        String[] fields = stat.substring(stat.lastIndexOf(')') + 1).strip().split(" ");
        return fields.length > field ? Double.parseDouble(fields[field]) : 0;
    }

    private static double residentBytes() {
        for (String line : readProcFile("status").split("\n", -1)) {
            if (line.startsWith("VmRSS:")) {
                return Double.parseDouble(line.replaceAll("\\D", "")) * 1024;
            }
        }
        return 0;
    }

    private static double openFiles() {
        try (Stream<Path> open = Files.list(SELF.resolve("fd"))) {
            return open.count();
        } catch (IOException _) {
            return 0;
        }
    }

    /** How many files the process may open. 0 if that is unknown. */
    public static long filesMax() {
        return (long) readSoftLimit("Max open files");
    }

    private static double readSoftLimit(String name) {
        for (String line : readProcFile("limits").split("\n", -1)) {
            if (line.startsWith(name)) {
                String[] words = line.substring(name.length()).strip().split("\\s+");
                return words[0].equals("unlimited") ? UNLIMITED : Double.parseDouble(words[0]);
            }
        }
        return 0;
    }

    /** Sum of all network interfaces in this namespace except loopback, like Go's library. */
    private static double sumNetworkColumn(int column) {
        double sum = 0;
        for (String line : readProcFile("net/dev").split("\n", -1)) {
            int colon = line.indexOf(':');
            if (colon > 0 && !line.substring(0, colon).strip().equals("lo")) {
                String[] numbers = line.substring(colon + 1).strip().split("\\s+");
                sum += numbers.length >= column ? Double.parseDouble(numbers[column - 1]) : 0;
            }
        }
        return sum;
    }
}
