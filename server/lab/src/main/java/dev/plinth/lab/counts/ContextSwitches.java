package dev.plinth.lab.counts;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.ToLongFunction;

/**
 * Counts the context switches of processes, from this object's creation until it is closed.
 *
 * <p>Linux shows them only per thread, and only while the thread lives. So this class also reads
 * them periodically, and keeps the last reading of a thread that has ended. Thread-safe.
 */
public final class ContextSwitches implements AutoCloseable {
    /**
     * The time between two readings. Thread pools keep idle threads for longer than this, so few
     * switches are missed. More frequent readings would raise the measured latencies.
     */
    private static final Duration PERIOD = Duration.ofSeconds(5);

    private record Reading(String threadName, long voluntary, long forced) {}

    private final List<Long> pids;

    // The key of both maps is a thread's folder in /proc.
    private final Map<Path, Reading> initialReadings;
    private final Map<Path, Reading> latestReadings = new HashMap<>();

    private final Thread reader;

    /** Starts to count. */
    public ContextSwitches(List<Long> pids) {
        this.pids = pids;
        read();
        initialReadings = Map.copyOf(latestReadings);
        reader =
                Thread.ofPlatform().name("context-switches").daemon().start(this::readPeriodically);
    }

    /**
     * All switches, by thread name. Threads whose names differ only in a trailing number are added
     * up.
     */
    public Tally all() {
        return tally(reading -> reading.voluntary + reading.forced);
    }

    /**
     * The switches that happened because a thread had to wait. Unlike the forced ones, they hardly
     * depend on other work on the machine.
     */
    public Tally voluntary() {
        return tally(Reading::voluntary);
    }

    private synchronized Tally tally(ToLongFunction<Reading> count) {
        Map<String, Double> byName = new HashMap<>();
        latestReadings.forEach((thread, now) -> {
            Reading before = initialReadings.get(thread);
            double added =
                    count.applyAsLong(now) - (before == null ? 0 : count.applyAsLong(before));
            byName.merge(now.threadName.replaceFirst("[-#\\d]+$", ""), added, Double::sum);
        });
        return new Tally(byName);
    }

    private void readPeriodically() {
        try {
            while (true) {
                Thread.sleep(PERIOD);
                read();
            }
        } catch (InterruptedException _) {
            // Closed.
        }
    }

    synchronized void read() {
        for (long pid : pids) {
            try (DirectoryStream<Path> threads =
                    Files.newDirectoryStream(Path.of("/proc/" + pid + "/task"))) {
                threads.forEach(this::readThread);
            } catch (IOException | DirectoryIteratorException _) {
                // The process has ended, and its last readings stay.
            }
        }
    }

    private void readThread(Path thread) {
        try {
            String status = Files.readString(thread.resolve("status"), StandardCharsets.ISO_8859_1);
            latestReadings.put(
                    thread,
                    new Reading(
                            field(status, "Name:"),
                            Long.parseLong(field(status, "\nvoluntary_ctxt_switches:")),
                            Long.parseLong(field(status, "\nnonvoluntary_ctxt_switches:"))));
        } catch (IOException _) {
            // The thread has ended, and its last reading stays.
        }
    }

    private static String field(String status, String label) {
        int start = status.indexOf(label) + label.length();
        return status.substring(start, status.indexOf('\n', start)).strip();
    }

    @Override
    public void close() {
        reader.interrupt();
        read();
    }
}
