package dev.plinth.jmh.walio;

import dev.plinth.jmh.pagestore.BenchFolder;
import dev.plinth.jmh.walio.WriteMethod.Kind;
import dev.plinth.walio.WalOptions;
import dev.plinth.walio.WriteAheadLog;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.io.SystemClock;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Compares the write-ahead log with the fastest possible writes on this disk (the <em>floor</em>)
 * and with etcd's way of writing. Each round makes one write of each kind in random order, so that
 * all get the same noise. It measures them alone, then with a second writer that syncs another
 * file, and then compares 64 appenders with one. At the end, it prints which of the log's targets
 * this disk has met.
 *
 * <p>Usage: {@code AppendComparison DIRECTORY [SECONDS]}, with the seconds for each of the four
 * parts: alone, beside the second writer, one appender, and 64 appenders.
 */
public final class AppendComparison {
    private static final int APPENDERS = 64;
    private static final int WARM_UP_ROUNDS = 4000;

    /** A rate that no disk reaches. It determines the size of the arrays for the samples. */
    private static final int ROUNDS_PER_SECOND_MAX = 20_000;

    private final int seconds;
    private final List<String> verdicts = new ArrayList<>();

    private AppendComparison(int seconds) {
        this.seconds = seconds;
    }

    public static void main(String[] arguments) throws Exception {
        Path parent = Path.of(arguments[0]);
        int seconds = arguments.length > 1 ? Integer.parseInt(arguments[1]) : 10;
        Path directory = Files.createTempDirectory(parent, "compare");
        try {
            new AppendComparison(seconds).run(directory);
        } finally {
            BenchFolder.delete(directory);
        }
    }

    private void run(Path directory) throws Exception {
        LinuxDisk disk = new LinuxDisk();
        try (WriteAheadLog log = createLog(disk, directory.resolve("wal"));
                WriteMethods methods = new WriteMethods(disk, directory, log)) {
            List<WriteMethod> all = methods.all();
            System.out.println(
                    "# 4 KiB entries, alone; "
                            + log.writePath().path().label()
                            + " of "
                            + log.writePath().measured());
            measure(all);
            checkAtMost(
                    "p50, of the best floor",
                    walLatencyRatio(all, Kind.FLOOR, /* percent= */ 50),
                    /* atMost= */ 1.05);
            checkAtMost(
                    "p50, of etcd's way",
                    walLatencyRatio(all, Kind.ETCD, /* percent= */ 50),
                    /* atMost= */ 0.75);
            System.out.println("# 4 KiB entries, a second writer syncs another file");
            try (DatabaseImitator _ = new DatabaseImitator(disk, directory.resolve("second"))) {
                measure(all);
            }
            checkAtMost(
                    "p99 beside a second writer, of etcd's way",
                    walLatencyRatio(all, Kind.ETCD, /* percent= */ 99),
                    /* atMost= */ 1.0);
            compareAppenders(log);
        }
        verdicts.forEach(System.out::println);
    }

    private static WriteAheadLog createLog(Disk disk, Path path) throws IOException {
        // The bytes are the log's metadata as protobuf: member ID 1, cluster ID 1.
        return WriteAheadLog.create(
                disk, new SystemClock(), path, new byte[] {8, 1, 16, 1}, WalOptions.defaults());
    }

    private void measure(List<WriteMethod> all) throws IOException {
        int roundsMax = seconds * ROUNDS_PER_SECOND_MAX;
        for (int round = 0; round < WARM_UP_ROUNDS; round++) {
            for (WriteMethod method : all) {
                method.warmUp();
            }
        }
        all.forEach(method -> method.resetSamples(roundsMax));
        List<WriteMethod> order = new ArrayList<>(all);
        Random random = new Random(1);
        long end = System.nanoTime() + seconds * 1_000_000_000L;
        for (int round = 0; round < roundsMax && System.nanoTime() < end; round++) {
            // Each write affects the device's state for the next one, so the order must change.
            Collections.shuffle(order, random);
            for (WriteMethod method : order) {
                method.sample();
            }
        }
        all.forEach(System.out::println);
    }

    /** The log's latency at a percentile, divided by that of the best method of {@code kind}. */
    private static double walLatencyRatio(List<WriteMethod> all, Kind kind, double percent) {
        return WriteMethod.lowestMicros(all, Kind.LOG, percent)
                / WriteMethod.lowestMicros(all, kind, percent);
    }

    private void checkAtMost(String what, double ratio, double atMost) {
        addVerdict(what, ratio, "at most", atMost, ratio <= atMost);
    }

    private void addVerdict(
            String what, double figure, String relation, double target, boolean isMet) {
        verdicts.add(
                "%-6s %s: %.3f (aim: %s %.2f)"
                        .formatted(isMet ? "met" : "MISSED", what, figure, relation, target));
    }

    // ---- many appenders ----

    private void compareAppenders(WriteAheadLog log) throws Exception {
        double one = appendsPerSecond(log, 1);
        double many = appendsPerSecond(log, APPENDERS);
        System.out.printf(
                "# 100 B entries: 1 appender %.0f/s, %d appenders %.0f/s%n", one, APPENDERS, many);
        double speedup = many / one;
        addVerdict(APPENDERS + " appenders, times one", speedup, "at least", 20, speedup >= 20);
    }

    /**
     * Measures the throughput with a number of threads, each of which asks for one entry and waits
     * for its commit. The calling thread writes and commits the entries in batches, like the
     * server's log writer.
     */
    private double appendsPerSecond(WriteAheadLog log, int appenders) throws Exception {
        CommitQueue queue = new CommitQueue();
        AtomicBoolean stop = new AtomicBoolean();
        Thread[] threads = new Thread[appenders];
        for (int i = 0; i < appenders; i++) {
            threads[i] =
                    Thread.ofVirtual()
                            .start(() -> {
                                while (!stop.get()) {
                                    queue.appendAndWait();
                                }
                            });
        }
        // Start above the entry indexes that the measurements of latency have used in this log.
        long index = 1L << 32;
        byte[] entry = new byte[100];
        long started = System.nanoTime();
        long end = started + seconds * 1_000_000_000L;
        long appended = 0;
        while (System.nanoTime() < end) {
            int batch = queue.takeBatch();
            for (int i = 0; i < batch; i++) {
                log.appendEntry(++index, entry, 0, entry.length);
            }
            log.commit();
            queue.complete(batch);
            appended += batch;
        }
        double rate = appended * 1e9 / (System.nanoTime() - started);
        stop.set(true);
        queue.close();
        for (Thread thread : threads) {
            thread.join();
        }
        return rate;
    }
}
