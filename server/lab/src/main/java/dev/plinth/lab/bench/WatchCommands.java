package dev.plinth.lab.bench;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.cli.Command;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.client.EtcdClient;
import dev.plinth.tools.load.Latencies;
import dev.plinth.tools.load.LoadPace;
import dev.plinth.tools.load.LoadResult;
import dev.plinth.tools.load.LoadRun;
import dev.plinth.walio.io.Clock;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.atomic.AtomicLongArray;

/**
 * The watch benchmarks of etcd's tool. {@code bench watch} measures how fast watchers open and how
 * many events arrive per second. {@code watch-latency} measures the time from a put to its event.
 * {@code watch-get} measures reads while many watchers catch up.
 */
record WatchCommands(BenchContext context) {
    private static final ByteString VALUE = ByteString.copyFromUtf8("data");

    // ---------------------------------------------------------------- watch

    Command watchCommand() {
        return new Command("watch", "Benchmark watch")
                .describe(
                        """
                        Opens --streams x --watch-per-stream watchers on --watched-key-total keys, spread
                        evenly, then puts those keys --put-total times. Reports how long it took to open the
                        watchers, and how many events arrived per second.\
                        """)
                .flags(
                        Flag.number("streams", 10, "Total watch streams"),
                        Flag.number("watch-per-stream", 100, "Total watchers per stream"),
                        Flag.number("watched-key-total", 1, "Total number of keys to be watched"),
                        Flag.number(
                                "put-rate", 0, "Number of keys to put per second (0 is no limit)"),
                        Flag.number("put-total", 1000, "Number of put requests"),
                        Flag.number("key-size", 32, "Key size of watch request"),
                        Flag.number("key-space-size", 1, "Maximum possible keys"),
                        Flag.bool("sequential-keys", "Use sequential keys"))
                .does(flags -> context.measure(flags, WatchCommands::runWatch));
    }

    private static void runWatch(BenchSession session)
            throws ToolFailure, CallFailure, InterruptedException {
        ParsedFlags flags = session.flags();
        List<ByteString> keys = watchedKeys(flags);
        int streams = BenchFlags.intAtLeast(flags, "streams", /* minimum= */ 1);
        int watchers = totalWatchers(flags, streams, "watch-per-stream");
        int puts = BenchFlags.intAtLeast(flags, "put-total", /* minimum= */ 1);
        List<ByteString> watched = new ArrayList<>(watchers);
        Map<ByteString, Integer> watcherCountByKey = new HashMap<>();
        for (int i = 0; i < watchers; i++) {
            ByteString key = keys.get(i % keys.size());
            watched.add(key);
            watcherCountByKey.merge(key, 1, Integer::sum);
        }
        long events = 0;
        for (int i = 0; i < puts; i++) {
            events += watcherCountByKey.getOrDefault(keys.get(i % keys.size()), 0);
        }
        Clock clock = session.clock();
        Latencies[] received = newLatencies(session.connections().threadCount());
        try (WatchStreams watchStreams =
                new WatchStreams(
                        session.connections(),
                        clock,
                        streams,
                        (thread, _, count, now) ->
                                received[thread].recordInstantEvents(now, count))) {
            long creationStartNanos = clock.monotonicNanos();
            Latencies creations =
                    watchStreams.createWatchers(
                            watched,
                            /* startRevision= */ 0,
                            /* withPrevious= */ false,
                            session.progress());
            session.report()
                    .add(
                            "Watch creation summary:\n",
                            new Section(
                                    "watch creation",
                                    creations,
                                    clock.monotonicNanos() - creationStartNanos));
            long putsStartNanos = clock.monotonicNanos();
            WatchStreams.Expectation allEvents = watchStreams.expectEvents(events);
            LoadPace pace =
                    LoadPace.limited(
                            BenchFlags.intAtLeast(flags, "put-rate", /* minimum= */ 0),
                            putsStartNanos);
            GrpcCaller.Requests put =
                    (_, number, _) ->
                            PutCommand.putCall(keys.get((int) (number % keys.size())), VALUE);
            requireNoFailure(session.start(puts, pace, put).await(session.progress()).latencies());
            watchStreams.await(allEvents, session.progress());
            session.report()
                    .add(
                            "Watch events received summary:\n",
                            new Section(
                                    "watch events",
                                    sum(received),
                                    clock.monotonicNanos() - putsStartNanos));
        }
    }

    /** The number of watchers on all streams. */
    private static int totalWatchers(ParsedFlags flags, int streams, String perStreamFlag)
            throws ToolFailure {
        long watchers =
                (long) streams * BenchFlags.intAtLeast(flags, perStreamFlag, /* minimum= */ 1);
        if (watchers > Integer.MAX_VALUE) {
            throw ToolFailure.error(
                    String.format(
                            Locale.ROOT,
                            "--streams and --%s ask for too many watchers: %d",
                            perStreamFlag,
                            watchers));
        }
        return (int) watchers;
    }

    private static List<ByteString> watchedKeys(ParsedFlags flags) throws ToolFailure {
        int keyBytes = BenchFlags.intAtLeast(flags, "key-size", /* minimum= */ 1);
        int keySpace = BenchFlags.intAtLeast(flags, "key-space-size", /* minimum= */ 1);
        boolean isSequential = flags.isOn("sequential-keys");
        SplittableRandom random = new SplittableRandom();
        List<ByteString> keys = new ArrayList<>();
        int total = BenchFlags.intAtLeast(flags, "watched-key-total", /* minimum= */ 1);
        for (int i = 0; i < total; i++) {
            keys.add(
                    KeysAndValues.key(
                            isSequential ? i % keySpace : random.nextInt(keySpace), keyBytes));
        }
        return keys;
    }

    private static Latencies[] newLatencies(int count) {
        Latencies[] all = new Latencies[count];
        Arrays.setAll(all, _ -> new Latencies());
        return all;
    }

    private static Latencies sum(Latencies[] parts) {
        Latencies all = new Latencies();
        for (Latencies part : parts) {
            all.add(part);
        }
        return all;
    }

    /**
     * Fails if a put failed: its events never come, and the benchmark would wait for them forever.
     */
    private static void requireNoFailure(Latencies puts) throws ToolFailure {
        if (!puts.errors().isEmpty()) {
            throw ToolFailure.error("puts failed: " + puts.errors());
        }
    }

    // ---------------------------------------------------------------- watch-latency

    Command latencyCommand() {
        return new Command("watch-latency", "Benchmark watch latency")
                .describe(
                        """
                        Benchmarks the latency of watches: the time from the end of a put until its event
                        arrives, or 0 if the event arrives first.\
                        """)
                .flags(
                        Flag.number("streams", 10, "Total watch streams"),
                        Flag.number("watchers-per-stream", 10, "Total watchers per stream"),
                        Flag.bool("prevkv", "PrevKV enabled on watch requests"),
                        Flag.number("put-total", 1000, "Total number of put requests"),
                        Flag.number(
                                "put-rate",
                                100,
                                "Number of keys to put per second (0 is no limit)"),
                        Flag.number("key-size", 32, "Key size of watch response"),
                        Flag.number("val-size", 32, "Value size of watch response"))
                .does(flags -> context.measure(flags, WatchCommands::runLatency));
    }

    private static void runLatency(BenchSession session)
            throws ToolFailure, CallFailure, InterruptedException {
        ParsedFlags flags = session.flags();
        SplittableRandom random = new SplittableRandom();
        ByteString key =
                KeysAndValues.randomValue(
                        BenchFlags.intAtLeast(flags, "key-size", /* minimum= */ 1), random);
        ByteString value =
                KeysAndValues.randomValue(
                        BenchFlags.intAtLeast(flags, "val-size", /* minimum= */ 0), random);
        int streams = BenchFlags.intAtLeast(flags, "streams", /* minimum= */ 1);
        int watchers = totalWatchers(flags, streams, "watchers-per-stream");
        int puts = BenchFlags.intAtLeast(flags, "put-total", /* minimum= */ 1);
        Clock clock = session.clock();
        LoadPace pace =
                LoadPace.limited(
                        BenchFlags.intAtLeast(flags, "put-rate", /* minimum= */ 0),
                        clock.monotonicNanos());
        Latencies[] received = newLatencies(session.connections().threadCount());
        // When the put of each event returned; 0 if it has not returned yet.
        AtomicLongArray putReturnNanos = new AtomicLongArray(puts);
        try (WatchStreams watchStreams =
                new WatchStreams(
                        session.connections(),
                        clock,
                        streams,
                        (thread, first, count, now) -> {
                            for (int i = first; i < first + count; i++) {
                                long from = putReturnNanos.get(i);
                                received[thread].record(from == 0 ? now : from, now);
                            }
                        })) {
            var _ =
                    watchStreams.createWatchers(
                            Collections.nCopies(watchers, key),
                            /* startRevision= */ 0,
                            flags.isOn("prevkv"),
                            session.progress());
            long start = clock.monotonicNanos();
            WatchStreams.Expectation allEvents = watchStreams.expectEvents((long) puts * watchers);
            LoadResult putTimes = putOneByOne(session, pace, key, value, putReturnNanos);
            watchStreams.await(allEvents, session.progress());
            session.report().add("\nPut summary:\n", new Section("puts", putTimes));
            session.report()
                    .add(
                            "\nWatch events summary:\n",
                            new Section(
                                    "watch events", sum(received), clock.monotonicNanos() - start));
        }
    }

    /**
     * Makes one put for each element of {@code putReturnNanos}, and sets the element to the time at
     * which that put returned.
     */
    private static LoadResult putOneByOne(
            BenchSession session,
            LoadPace pace,
            ByteString key,
            ByteString value,
            AtomicLongArray putReturnNanos)
            throws ToolFailure, InterruptedException {
        PutRequest put = PutRequest.newBuilder().setKey(key).setValue(value).build();
        Clock clock = session.clock();
        LoadRun run = new LoadRun(clock, pace, /* clientCount= */ 1, putReturnNanos.length());
        LoadResult result =
                run.startBlocking(
                                (_, number) -> {
                                    try {
                                        session.client()
                                                .call(
                                                        KVGrpc.getPutMethod(),
                                                        put,
                                                        /* deadline= */ null);
                                    } catch (CallFailure e) {
                                        run.stop();
                                        throw e;
                                    }
                                    putReturnNanos.set((int) number, clock.monotonicNanos());
                                })
                        .await();
        if (result.latencies().failures() > 0) {
            throw ToolFailure.error(result.latencies().firstError());
        }
        return result;
    }

    // ---------------------------------------------------------------- watch-get

    Command watchGetCommand() {
        return new Command("watch-get", "Benchmark watch with get")
                .describe("Benchmark for serialized key gets with many unsynced watchers")
                .flags(
                        Flag.number("watchers", 10_000, "Total number of watchers"),
                        Flag.number("streams", 1, "Total number of watcher streams"),
                        Flag.number("events", 8, "Number of events per watcher"))
                .does(flags -> context.measure(flags, WatchCommands::runGet));
    }

    /**
     * Puts a key a few times, and then opens watchers that start at the first of these puts.
     * Measures reads while the watchers catch up.
     */
    private static void runGet(BenchSession session)
            throws ToolFailure, CallFailure, InterruptedException {
        ParsedFlags flags = session.flags();
        int watchers = BenchFlags.intAtLeast(flags, "watchers", /* minimum= */ 1);
        int events = BenchFlags.intAtLeast(flags, "events", /* minimum= */ 1);
        int streams = BenchFlags.intAtLeast(flags, "streams", /* minimum= */ 1);
        ByteString key = ByteString.copyFromUtf8("watchkey");
        long firstRevision = 0;
        for (int i = 0; i < events; i++) {
            PutRequest put =
                    PutRequest.newBuilder()
                            .setKey(key)
                            .setValue(ByteString.copyFromUtf8(String.valueOf(i)))
                            .build();
            long revision =
                    session.client()
                            .call(KVGrpc.getPutMethod(), put, /* deadline= */ null)
                            .getHeader()
                            .getRevision();
            firstRevision = i == 0 ? revision : firstRevision;
        }
        Clock clock = session.clock();
        RangeRequest get =
                RangeRequest.newBuilder()
                        .setKey(ByteString.copyFromUtf8("abc"))
                        .setSerializable(true)
                        .build();
        LoadRun gets =
                new LoadRun(clock, LoadPace.UNLIMITED, /* clientCount= */ 1, LoadRun.ENDLESS);
        try (EtcdClient reader = EtcdClient.connect(session.settings());
                WatchStreams watchStreams =
                        new WatchStreams(
                                session.connections(), clock, streams, (_, _, _, _) -> {})) {
            gets.startBlocking(
                    (_, _) -> reader.call(KVGrpc.getRangeMethod(), get, /* deadline= */ null));
            var _ =
                    watchStreams.createWatchers(
                            Collections.nCopies(watchers, key),
                            firstRevision,
                            /* withPrevious= */ false,
                            session.progress());
            watchStreams.await(
                    watchStreams.expectEvents((long) watchers * events), session.progress());
            gets.stop();
            session.report().add("Get during watch summary:\n", new Section("get", gets.await()));
        } finally {
            gets.stop();
        }
    }
}
