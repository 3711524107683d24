package dev.plinth.lab.bench;

import dev.plinth.cli.Command;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.StoreOptions;
import dev.plinth.mvcc.WriteView;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.BackendOptions;
import dev.plinth.mvcc.lease.Lessor;
import dev.plinth.mvcc.lease.LessorOptions;
import dev.plinth.pagestore.Database;
import dev.plinth.tools.cluster.Folders;
import dev.plinth.tools.load.Latencies;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;

/**
 * {@code bench mvcc put}: measures the store alone, in this process, without a server, a log or a
 * network. Flushes and checkpoints of the database run on the same thread, and count toward the
 * latency of the put after which they are due.
 */
record StoreCommand(BenchContext context, Disk disk) {
    private static final long NO_LEASE = 0;

    Command command() {
        return new Command("mvcc", "Benchmark mvcc")
                .describe(
                        "storage subcommand is a set of various benchmark tools for storage subsystem of etcd")
                .inheritableFlags(
                        List.of(
                                Flag.number(
                                        "batch-interval",
                                        100,
                                        "Interval of batching (milliseconds)"),
                                Flag.number(
                                        "batch-limit", 10_000, "A limit of batched transaction")))
                .add(
                        new Command("put", "Benchmark put performance of storage")
                                .flags(
                                        Flag.number("total", 100, "a total number of keys to put"),
                                        Flag.number("key-size", 64, "a size of key (Byte)"),
                                        Flag.number("value-size", 64, "a size of value (Byte)"),
                                        Flag.bool("txn", "put a key in transaction or not"),
                                        Flag.number(
                                                "txn-ops",
                                                1,
                                                "a number of keys to put per transaction"))
                                .does(flags -> BenchContext.runOrFail(() -> run(flags))));
    }

    private void run(ParsedFlags flags) throws ToolFailure, IOException {
        int total = BenchFlags.intAtLeast(flags, "total", /* minimum= */ 1);
        int putsPerTxn =
                flags.isOn("txn") ? BenchFlags.intAtLeast(flags, "txn-ops", /* minimum= */ 1) : 1;
        BackendOptions defaults = BackendOptions.DEFAULT;
        BackendOptions options =
                new BackendOptions(
                        TimeUnit.MILLISECONDS.toNanos(
                                BenchFlags.intAtLeast(flags, "batch-interval", /* minimum= */ 1)),
                        BenchFlags.intAtLeast(flags, "batch-limit", /* minimum= */ 1),
                        defaults.flushBytes(),
                        defaults.checkpointIntervalNanos(),
                        defaults.checkpointBytes());
        Path folder =
                Files.createTempDirectory(context.directory().toAbsolutePath(), "mvcc-bench-");
        try {
            Database database =
                    Database.open(disk, folder.resolve("db"), Backend.databaseOptions());
            try (Backend backend = Backend.open(database, options);
                    KeyValueStore store =
                            KeyValueStore.open(
                                    backend,
                                    Lessor.recover(backend, LessorOptions.DEFAULT),
                                    StoreOptions.DEFAULT)) {
                Section section = measurePuts(flags, backend, store, total, putsPerTxn);
                BenchReport report = new BenchReport(context, flags);
                report.add(/* heading= */ "", section);
                report.writeFiles();
            }
        } finally {
            Folders.delete(folder);
        }
    }

    private Section measurePuts(
            ParsedFlags flags, Backend backend, KeyValueStore store, int total, int putsPerTxn)
            throws ToolFailure {
        int keyBytes = BenchFlags.intAtLeast(flags, "key-size", /* minimum= */ 1);
        int valueBytes = BenchFlags.intAtLeast(flags, "value-size", /* minimum= */ 0);
        SplittableRandom random = new SplittableRandom();
        Clock clock = context.clock();
        Latencies latencies = new Latencies();
        long runStartNanos = clock.monotonicNanos();
        for (int i = 0; i < total; i++) {
            // Keys and values alternate in this array.
            byte[][] pairs = new byte[2 * putsPerTxn][];
            for (int at = 0; at < pairs.length; at++) {
                pairs[at] = new byte[at % 2 == 0 ? keyBytes : valueBytes];
                random.nextBytes(pairs[at]);
            }
            long putStartNanos = clock.monotonicNanos();
            long index = i + 1L;
            long term = 1;
            backend.beginEntry(index, term); // As if the put came from a raft log.
            try (WriteView write = store.write()) {
                for (int at = 0; at < pairs.length; at += 2) {
                    write.put(pairs[at], pairs[at + 1], NO_LEASE);
                }
                write.end();
            } finally {
                backend.endEntry();
            }
            // Flush or checkpoint if one is due. In a server, another thread does that.
            backend.committer().doWork(putStartNanos);
            latencies.record(putStartNanos, clock.monotonicNanos());
        }
        return new Section("mvcc put", latencies, clock.monotonicNanos() - runStartNanos);
    }
}
