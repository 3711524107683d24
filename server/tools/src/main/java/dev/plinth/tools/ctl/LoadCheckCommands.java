package dev.plinth.tools.ctl;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.CompactionRequest;
import dev.plinth.api.etcdserverpb.DefragmentRequest;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.DeleteRangeResponse;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.cli.Command;
import dev.plinth.cli.Console;
import dev.plinth.cli.Flag;
import dev.plinth.cli.GoText;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.client.engine.TlsFiles;
import dev.plinth.server.key.KeyBytes;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.client.EtcdClient;
import dev.plinth.tools.load.LoadPace;
import dev.plinth.tools.load.LoadResult;
import dev.plinth.tools.load.LoadRun;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.SystemClock;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;

/**
 * The commands {@code check perf} and {@code check datascale}. They write to the cluster and judge
 * how it copes with a load that the user chooses by name.
 */
record LoadCheckCommands(CtlContext context) {
    private static final long PERF_DURATION_NANOS = TimeUnit.SECONDS.toNanos(60);
    private static final double SLOWEST_SECONDS_MAX = 0.5;
    private static final double STDDEV_SECONDS_MAX = 0.1;
    private static final double THROUGHPUT_SHARE_MIN = 0.9;
    private static final int PERF_KEY_BYTES = 256;
    private static final int PERF_VALUE_BYTES = 1024;

    /** Size of a value of {@code datascale}, and of a key without its prefix. */
    private static final int DATASCALE_KEY_OR_VALUE_BYTES = 512;

    private static final long SEED = 1;
    private static final int CONNECTIONS_MAX = 16;

    /**
     * One of the workloads that {@code --load} names.
     *
     * @param rateOrKeyCount puts per second for {@code perf}, number of keys for {@code datascale}
     * @param clients the number of concurrent clients
     */
    private record Load(long rateOrKeyCount, int clients) {}

    Command command() {
        return new Command(
                        "check <subcommand>",
                        "commands for checking properties of the etcd cluster")
                .add(datascale(), perf());
    }

    private static Flag[] flags(String prefix) {
        return new Flag[] {
            Flag.text(
                    "load",
                    "s",
                    "The check's workload model. Accepted workloads: s(small), m(medium), l(large),"
                            + " xl(xLarge)"),
            Flag.text("prefix", prefix, "The prefix for writing the check's keys."),
            Flag.bool("auto-compact", "Compact storage with last revision after test is finished."),
            Flag.bool("auto-defrag", "Defragment storage after test is finished.")
        };
    }

    private static Load chooseLoad(
            String name, Load small, Load medium, Load large, Load extraLarge) throws ToolFailure {
        return switch (name) {
            case "s", "small" -> small;
            case "m", "medium" -> medium;
            case "l", "large" -> large;
            case "xl", "xLarge" -> extraLarge;
            default ->
                    throw new ToolFailure(ToolFailure.BAD_FEATURE, "unknown load option " + name);
        };
    }

    // ---------------------------------------------------------------- perf

    private Command perf() {
        return new Command("perf [options]", "Check the performance of the etcd cluster")
                .flags(flags("/etcdctl-check-perf/"))
                .does(this::runPerf);
    }

    private void runPerf(ParsedFlags flags) throws ToolFailure {
        Load load =
                chooseLoad(
                        flags.text("load"),
                        new Load(150, 50),
                        new Load(1000, 200),
                        new Load(8000, 500),
                        new Load(15_000, 1000));
        ByteString value = ByteString.copyFrom(new byte[PERF_VALUE_BYTES]);
        context.runStreaming(
                flags,
                session -> {
                    KeyFlags.Range range = requireEmptyRange(flags, session);
                    LoadResult outcome;
                    try {
                        outcome =
                                runLoad(
                                        session,
                                        range,
                                        load,
                                        /* total= */ Long.MAX_VALUE,
                                        PERF_DURATION_NANOS,
                                        /* perSecond= */ (double) load.rateOrKeyCount(),
                                        PERF_KEY_BYTES,
                                        value);
                    } finally {
                        cleanUp(flags, session, range);
                    }
                    judge(session.console(), outcome, load.rateOrKeyCount());
                });
    }

    /**
     * Prints the verdict, and throws if the cluster has failed the check. The words are etcdctl's,
     * which is why some failures lack "FAIL:".
     */
    private static void judge(Console console, LoadResult outcome, long targetPerSecond)
            throws ToolFailure {
        boolean isPassed = true;
        if (printErrors(console, outcome)) {
            console.println("FAIL: too many errors");
            isPassed = false;
        }
        long writesPerSecond = (long) outcome.perSecond() + 1; // etcdctl adds 1, too
        if (outcome.perSecond() / targetPerSecond <= THROUGHPUT_SHARE_MIN) {
            console.println("FAIL: Throughput too low: " + writesPerSecond + " writes/s");
            isPassed = false;
        } else {
            console.println("PASS: Throughput is " + writesPerSecond + " writes/s");
        }
        double slowest = outcome.latencies().slowestNanos() / 1e9;
        if (slowest > SLOWEST_SECONDS_MAX) {
            console.println(
                    String.format(Locale.ROOT, "Slowest request took too long: %fs", slowest));
            isPassed = false;
        } else {
            console.println(String.format(Locale.ROOT, "PASS: Slowest request took %fs", slowest));
        }
        double deviation = outcome.latencies().deviationNanos() / 1e9;
        if (deviation > STDDEV_SECONDS_MAX) {
            console.println(String.format(Locale.ROOT, "Stddev too high: %fs", deviation));
            isPassed = false;
        } else {
            console.println(String.format(Locale.ROOT, "PASS: Stddev is %fs", deviation));
        }
        console.println(isPassed ? "PASS" : "FAIL");
        if (!isPassed) {
            throw ToolFailure.silent(ToolFailure.ERROR);
        }
    }

    // ---------------------------------------------------------------- datascale

    private Command datascale() {
        return new Command(
                        "datascale [options]",
                        "Check the memory usage of holding data for different workloads on a given"
                                + " server endpoint.")
                .describe(
                        "If no endpoint is provided, localhost will be used. If multiple endpoints"
                                + " are provided, first endpoint will be used.")
                .flags(flags("/etcdctl-check-datascale/"))
                .does(this::runDatascale);
    }

    private void runDatascale(ParsedFlags flags) throws ToolFailure {
        Load load =
                chooseLoad(
                        flags.text("load"),
                        new Load(10_000, 50),
                        new Load(100_000, 200),
                        new Load(1_000_000, 500),
                        new Load(3_000_000, 1000));
        byte[] value = new byte[DATASCALE_KEY_OR_VALUE_BYTES];
        new Random(SEED).nextBytes(value);
        context.runStreaming(
                flags,
                session -> {
                    KeyFlags.Range range = requireEmptyRange(flags, session);
                    Console console = session.console();
                    String endpoint = session.client().settings().endpoints().getFirst();
                    TlsFiles tls = session.client().settings().tls();
                    double residentBytesBefore = ServerMemory.residentBytes(endpoint, tls);
                    console.println(
                            String.format(
                                    Locale.ROOT,
                                    "Start data scale check for work load [%d key-value pairs, %d bytes"
                                            + " per key-value, %d concurrent clients].",
                                    load.rateOrKeyCount(),
                                    2 * DATASCALE_KEY_OR_VALUE_BYTES,
                                    load.clients()));
                    console.flush();
                    LoadResult outcome;
                    double residentBytesAfter;
                    try {
                        outcome =
                                runLoad(
                                        session,
                                        range,
                                        load,
                                        /* total= */ load.rateOrKeyCount(),
                                        /* durationNanos= */ Long.MAX_VALUE,
                                        /* perSecond= */ 0,
                                        DATASCALE_KEY_OR_VALUE_BYTES,
                                        ByteString.copyFrom(value));
                        residentBytesAfter = ServerMemory.residentBytes(endpoint, tls);
                    } finally {
                        cleanUp(flags, session, range);
                    }
                    if (printErrors(console, outcome)) {
                        throw ToolFailure.silent(ToolFailure.ERROR);
                    }
                    console.println(
                            String.format(
                                    Locale.ROOT,
                                    "PASS: Approximate system memory used : %.2f MB.",
                                    (residentBytesAfter - residentBytesBefore) / (1 << 20)));
                });
    }

    // ---------------------------------------------------------------- what both share

    /** Prints the errors of the puts. Returns whether there were any. */
    private static boolean printErrors(Console console, LoadResult outcome) {
        Map<String, Integer> errors = outcome.latencies().errors();
        errors.forEach((error, count) -> console.println("FAIL: ERROR(" + error + ") -> " + count));
        return !errors.isEmpty();
    }

    /** Returns the range for the check's keys. Fails if it contains keys. */
    private static KeyFlags.Range requireEmptyRange(ParsedFlags flags, CtlSession session)
            throws CallFailure, ToolFailure {
        String prefix = flags.text("prefix");
        String prefixWithSlash = prefix.endsWith("/") ? prefix : prefix + "/";
        ByteString key = KeyFlags.bytes(prefixWithSlash);
        KeyFlags.Range range = new KeyFlags.Range(key, KeyBytes.prefixEnd(key));
        RangeRequest request =
                RangeRequest.newBuilder()
                        .setKey(range.key())
                        .setRangeEnd(range.end())
                        .setLimit(1)
                        .build();
        if (session.call(KVGrpc.getRangeMethod(), request).getKvsCount() > 0) {
            throw new ToolFailure(
                    ToolFailure.INVALID_INPUT,
                    "prefix %s has keys. Delete with 'etcdctl del --prefix %s' first"
                            .formatted(GoText.quote(prefixWithSlash), prefixWithSlash));
        }
        return range;
    }

    /**
     * Puts keys until {@code total} puts are made or the time is over. If the user ends the command
     * meanwhile, the keys are deleted.
     *
     * @param perSecond highest rate; 0 for no limit
     * @param keyBytes size of a key without the prefix
     */
    private LoadResult runLoad(
            CtlSession session,
            KeyFlags.Range range,
            Load load,
            long total,
            long durationNanos,
            double perSecond,
            int keyBytes,
            ByteString value)
            throws CallFailure {
        List<EtcdClient> connections = new ArrayList<>();
        // Each put holds the read lock. A signal takes the write lock and never releases it, so no
        // put comes after the deletion of the keys.
        ReadWriteLock deletionLock = new ReentrantReadWriteLock();
        try (EndSignals.Registration _ =
                context.signals()
                        .onSignal(() -> {
                            deletionLock.writeLock().lock();
                            try {
                                delete(session, range);
                            } catch (CallFailure e) {
                                session.console().error("Error: " + e.text());
                            }
                        })) {
            while (connections.size() < Math.min(CONNECTIONS_MAX, load.clients())) {
                connections.add(EtcdClient.connect(session.client().settings()));
            }
            LoadRun.BlockingCall put =
                    (client, number) -> {
                        PutRequest request =
                                PutRequest.newBuilder()
                                        .setKey(key(range.key(), number, keyBytes))
                                        .setValue(value)
                                        .build();
                        deletionLock.readLock().lock();
                        try {
                            connections
                                    .get(client % connections.size())
                                    .call(KVGrpc.getPutMethod(), request, /* deadline= */ null);
                        } finally {
                            deletionLock.readLock().unlock();
                        }
                    };
            Clock clock = new SystemClock();
            LoadPace pace = LoadPace.limited(perSecond, clock.monotonicNanos());
            return new LoadRun(clock, pace, load.clients(), total)
                    .endAfter(durationNanos)
                    .startBlocking(put)
                    .await();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw CallFailure.local("interrupted");
        } finally {
            connections.forEach(EtcdClient::close);
        }
    }

    /**
     * Returns the prefix, followed by the number in decimal. The number is padded on the left with
     * zero bytes to {@code suffixLength}.
     */
    private static ByteString key(ByteString prefix, long number, int suffixLength) {
        byte[] text = new byte[suffixLength];
        byte[] digits = Long.toString(number).getBytes(StandardCharsets.US_ASCII);
        System.arraycopy(digits, 0, text, suffixLength - digits.length, digits.length);
        return prefix.concat(ByteString.copyFrom(text));
    }

    private static DeleteRangeResponse delete(CtlSession session, KeyFlags.Range range)
            throws CallFailure {
        return session.callWithoutDeadline(
                KVGrpc.getDeleteRangeMethod(),
                DeleteRangeRequest.newBuilder()
                        .setKey(range.key())
                        .setRangeEnd(range.end())
                        .build());
    }

    private static void cleanUp(ParsedFlags flags, CtlSession session, KeyFlags.Range range)
            throws CallFailure {
        long revision = delete(session, range).getHeader().getRevision();
        Console console = session.console();
        if (flags.isOn("auto-compact")) {
            console.println("Compacting with revision " + revision);
            session.callWithoutDeadline(
                    KVGrpc.getCompactMethod(),
                    CompactionRequest.newBuilder().setRevision(revision).setPhysical(true).build());
            console.println("Compacted with revision " + revision);
        }
        if (flags.isOn("auto-defrag")) {
            List<String> endpoints = new ArrayList<>(session.client().settings().endpoints());
            for (String endpoint : endpoints) {
                console.println("Defragmenting " + GoText.quote(endpoint));
                try (EtcdClient client =
                        EtcdClient.connect(
                                session.client().settings().withEndpoints(List.of(endpoint)))) {
                    client.call(
                            MaintenanceGrpc.getDefragmentMethod(),
                            DefragmentRequest.getDefaultInstance(),
                            /* deadline= */ null);
                }
                console.println("Defragmented " + GoText.quote(endpoint));
            }
        }
    }
}
