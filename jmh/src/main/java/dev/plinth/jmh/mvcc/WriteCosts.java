package dev.plinth.jmh.mvcc;

import dev.plinth.jmh.pagestore.BenchFolder;
import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.StoreOptions;
import dev.plinth.mvcc.WriteView;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.BackendOptions;
import dev.plinth.mvcc.backend.Committer;
import dev.plinth.mvcc.lease.Lessor;
import dev.plinth.mvcc.lease.LessorOptions;
import dev.plinth.pagestore.Database;
import dev.plinth.walio.io.LinuxDisk;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.ToDoubleFunction;

/**
 * Measures what a put costs a member after it is applied: the CPU time of flushes, checkpoints and
 * compactions, and the bytes that the device gets for the database. The log is left out.
 *
 * <p>One thread drives a store with a member's options, and a simulated clock decides what is due.
 * So each run does the same work, however fast the machine is.
 */
public final class WriteCosts {
    private static final String HELP =
            """
            Measures the CPU time of a member's flushes, checkpoints and compactions, and the bytes that the
            device gets for its database, per put. Prints the medians of three rounds.

            Usage: jmh/run mvcc.WriteCosts DIRECTORY

            The load resembles Kubernetes: 1,000 puts in each simulated second, to 5,000 node leases of 500 bytes
            (50 %), 20,000 events of 700 bytes (40 %) and 10,000 pods of 6 KB (10 %). Each minute, a compaction
            keeps the last minute. The device's bytes include those of other processes, but not the member's log.
            """;

    private static final int PUTS_PER_MINUTE = 60_000;
    private static final long NANOS_PER_PUT = TimeUnit.MINUTES.toNanos(1) / PUTS_PER_MINUTE;
    private static final int WARM_UP_MINUTES = 4;
    private static final int MINUTES_PER_ROUND = 2;
    private static final int ROUNDS = 3;
    private static final long NO_LEASE = 0;

    /** A kind of Kubernetes object, with its key prefix, its number of keys and its size. */
    private record Kind(String prefix, int keys, int valueBytes) {}

    private static final Kind LEASES = new Kind("/registry/leases/kube-node-lease/", 5_000, 500);
    private static final Kind EVENTS = new Kind("/registry/events/default/", 20_000, 700);
    private static final Kind PODS = new Kind("/registry/pods/default/", 10_000, 6_000);

    /** The totals of a round. Times are CPU time of the one thread, with its system calls. */
    private static final class Costs {
        long flushNanos;
        long checkpointNanos;
        long compactionNanos;
        double deviceBytes;
    }

    private final ThreadMXBean threads = ManagementFactory.getThreadMXBean();
    private final SplittableRandom random = new SplittableRandom(1);
    private final Backend backend;
    private final KeyValueStore store;

    /** The raft index of the last put. Each put also advances the simulated clock by one step. */
    private long entryIndex;

    private long lastCpuNanos;

    private WriteCosts(Backend backend, KeyValueStore store) {
        this.backend = backend;
        this.store = store;
    }

    /** Runs the measurement. The only argument is a directory on the disk to measure. */
    public static void main(String[] arguments) throws IOException {
        if (arguments.length != 1 || !Files.isDirectory(Path.of(arguments[0]))) {
            boolean wantsHelp = List.of(arguments).contains("--help");
            (wantsHelp ? System.out : System.err).print(HELP);
            System.exit(wantsHelp ? 0 : 2);
        }
        Path folder = Files.createTempDirectory(Path.of(arguments[0]), "costs");
        try (Backend backend =
                        Backend.open(
                                Database.openWithChecksums(
                                        new LinuxDisk(),
                                        folder.resolve("db"),
                                        Backend.databaseOptions()),
                                BackendOptions.DEFAULT);
                KeyValueStore store =
                        KeyValueStore.open(
                                backend,
                                Lessor.recover(backend, LessorOptions.DEFAULT),
                                StoreOptions.DEFAULT)) {
            new WriteCosts(backend, store).run(folder);
        } finally {
            BenchFolder.delete(folder);
        }
    }

    private void run(Path folder) throws IOException {
        for (Kind kind : List.of(LEASES, EVENTS, PODS)) {
            for (int key = 0; key < kind.keys; key++) {
                put(kind, key, new Costs());
            }
        }
        var _ = runRound(WARM_UP_MINUTES, folder);
        List<Costs> rounds = new ArrayList<>();
        while (rounds.size() < ROUNDS) {
            rounds.add(runRound(MINUTES_PER_ROUND, folder));
        }
        System.out.println("| per put | median | range |\n|---|---|---|");
        print("flushes, CPU microseconds", rounds, costs -> costs.flushNanos / 1e3);
        print("checkpoints, CPU microseconds", rounds, costs -> costs.checkpointNanos / 1e3);
        print("compactions, CPU microseconds", rounds, costs -> costs.compactionNanos / 1e3);
        print("bytes to the device", rounds, costs -> costs.deviceBytes);
        System.out.printf(Locale.ROOT, "%nThe file has %.0f MB.%n", backend.sizeBytes() / 1e6);
    }

    private Costs runRound(int minutes, Path folder) throws IOException {
        Costs costs = new Costs();
        double bytesBefore = deviceWrittenBytes(folder);
        for (int minute = 0; minute < minutes; minute++) {
            long revision = Math.max(1, store.currentRevision() - PUTS_PER_MINUTE);
            CompletableFuture<Void> compaction = store.compact(revision).toCompletableFuture();
            for (int i = 0; i < PUTS_PER_MINUTE; i++) {
                int tenth = random.nextInt(10);
                Kind kind = tenth < 5 ? LEASES : tenth < 9 ? EVENTS : PODS;
                put(kind, random.nextInt(kind.keys), costs);
            }
            if (compaction.state() != CompletableFuture.State.SUCCESS) {
                throw new IllegalStateException("the compaction to " + revision + " is not done");
            }
        }
        costs.deviceBytes = deviceWrittenBytes(folder) - bytesBefore;
        return costs;
    }

    /** Applies a put, and then does what the member's background threads would find due. */
    private void put(Kind kind, int key, Costs costs) {
        byte[] value = new byte[kind.valueBytes];
        random.nextBytes(value);
        backend.beginEntry(++entryIndex, /* term= */ 1);
        try (WriteView write = store.write()) {
            write.put((kind.prefix + key).getBytes(StandardCharsets.US_ASCII), value, NO_LEASE);
            write.end();
        } finally {
            backend.endEntry();
        }
        long now = entryIndex * NANOS_PER_PUT;
        Committer committer = backend.committer();
        lastCpuNanos = threads.getCurrentThreadCpuTime();
        costs.flushNanos += cpuNanosOfStep(committer.doFlushes(now));
        costs.checkpointNanos +=
                cpuNanosOfStep(committer.doCheckpoints(now) + committer.doWriteBehind());
        // This includes saving the key index, which is also the compactor's job in a member.
        costs.compactionNanos += cpuNanosOfStep(store.compactor().doWork(now));
    }

    /**
     * Returns the CPU time of the step that has just run. If the step did no work, returns 0
     * without reading the clock, which is slow.
     */
    private long cpuNanosOfStep(int workCount) {
        if (workCount == 0) {
            return 0;
        }
        long before = lastCpuNanos;
        lastCpuNanos = threads.getCurrentThreadCpuTime();
        return lastCpuNanos - before;
    }

    /**
     * Returns how many bytes the folder's device has written so far; NaN if it is not a block
     * device.
     */
    private static double deviceWrittenBytes(Path folder) throws IOException {
        long device = (Long) Files.getAttribute(folder, "unix:dev");
        // Linux splits a device number in this way.
        long major = (device >>> 8) & 0xfff;
        long minor = (device & 0xff) | ((device >>> 12) & 0xfff00);
        Path statistics = Path.of("/sys/dev/block/" + major + ":" + minor + "/stat");
        if (!Files.exists(statistics)) {
            return Double.NaN;
        }
        // The seventh field counts the sectors written, which always have 512 bytes.
        String writtenSectors = Files.readString(statistics).strip().split("\\s+")[6];
        return Long.parseLong(writtenSectors) * 512.0;
    }

    private static void print(String name, List<Costs> rounds, ToDoubleFunction<Costs> total) {
        double[] perPut =
                rounds.stream()
                        .mapToDouble(total)
                        .map(each -> each / (MINUTES_PER_ROUND * PUTS_PER_MINUTE))
                        .sorted()
                        .toArray();
        String numberFormat = perPut[0] < 100 ? "%.2f" : "%,.0f";
        System.out.printf(
                Locale.ROOT,
                "| %s | " + numberFormat + " | " + numberFormat + " to " + numberFormat + " |%n",
                name,
                perPut[ROUNDS / 2],
                perPut[0],
                perPut[ROUNDS - 1]);
    }
}
