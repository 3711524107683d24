package dev.plinth.lab.compare;

import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Console;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.lab.load.ClosedLoop;
import dev.plinth.lab.load.WatchFanOut;
import dev.plinth.lab.load.Workload;
import dev.plinth.lab.tables.ComparisonTable.Figure;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;

/**
 * {@code bench watches}: measures how many events per second reach many watchers, and how much CPU
 * time they cost the server.
 */
final class WatchesCommand extends PeerMeasurement {
    private static final int STREAMS = 100;
    private static final int CONNECTIONS = 10;

    private enum Case {
        ONE_KEY,
        MANY_KEYS,
        CATCH_UP
    }

    private record Delivery(double eventsPerSecond, double cpuPerMillion) {
        static final List<Figure<Delivery>> FIGURES =
                List.of(
                        new Figure<>(
                                "events per second", Delivery::eventsPerSecond, /* isRate= */ true),
                        new Figure<>("CPU s per million events", Delivery::cpuPerMillion));
    }

    /** Causes the same events each time, and returns their number when all have arrived. */
    @FunctionalInterface
    private interface Burst {
        long deliver(PeerCluster peer) throws IOException, InterruptedException;
    }

    /**
     * Causes events for watchers that stay open, and returns their number when all have arrived.
     */
    @FunctionalInterface
    private interface Puts {
        long deliver(WatchFanOut watchers) throws IOException, InterruptedException;
    }

    private final PeerFlags peerFlags;
    private final List<Case> cases;
    private final int watchers;
    private final int puts;
    private final int clients;
    private final int lateWatchers;
    private final int history;
    private final int valueSize;
    private final int rounds;
    private final int seconds;
    private final int warmUpSeconds;

    private WatchesCommand(Console console, ParsedFlags flags) throws CommandFailure {
        super(console);
        peerFlags = new PeerFlags(flags);
        cases = flags.choices("case", Case.values(), PeerMeasurement::word);
        watchers = flags.count("watchers", /* min= */ 1);
        puts = flags.count("puts", /* min= */ 1);
        clients = flags.count("clients", /* min= */ 1);
        lateWatchers = flags.count("late-watchers", /* min= */ 1);
        history = flags.count("history", /* min= */ 1);
        valueSize = flags.count("val-size", /* min= */ 0);
        rounds = flags.count("rounds", /* min= */ 1);
        seconds = flags.count("seconds", /* min= */ 0);
        warmUpSeconds = flags.count("warm-up-seconds", /* min= */ 0);
    }

    static Command command(Console console) {
        Command command =
                withPeers(
                        "watches",
                        "Measures how many events per second reach many watchers",
                        """
                        Measures events per second and the server's CPU time, in interleaved rounds. A round
                        repeats a burst until --seconds have passed. A burst ends with its last event:
                          one-key    all watchers watch the same key, and one client puts it --puts times
                          many-keys  each watcher has its own key, and --clients clients put each key once
                          catch-up   new watchers of a prefix start --history revisions in the past
                        The watchers share 100 streams on 10 connections. Prints medians, (lowest-highest),
                        and ratios to the first peer.
                        """);
        command.flags(
                Flag.texts("case", "one-key,many-keys,catch-up", "What to measure"),
                Flag.count("watchers", 10_000, "Watchers of one-key and many-keys"),
                Flag.count("puts", 50, "Puts in a burst of one-key"),
                Flag.count("clients", 256, "Concurrent clients of many-keys"),
                Flag.count("late-watchers", 1000, "Watchers of catch-up"),
                Flag.count("history", 1000, "Revisions that they have missed"),
                Flag.count("val-size", 256, "Bytes of a value"),
                Flag.count("rounds", 5, "Measured rounds"),
                Flag.count("seconds", 1, "Minimum length of a round"),
                Flag.count("warm-up-seconds", 4, "Minimum length of the warm-up of each case"));
        return runs(command, console, WatchesCommand::new);
    }

    @Override
    protected void run() throws IOException, InterruptedException {
        try (PeerFlags.Running running = peerFlags.startAll(/* members= */ 1)) {
            for (Case each : cases) {
                switch (each) {
                    case ONE_KEY -> oneKey(running.peers());
                    case MANY_KEYS -> manyKeys(running.peers());
                    case CATCH_UP -> catchUp(running.peers());
                }
            }
        }
    }

    private void oneKey(List<PeerCluster> peers) throws IOException, InterruptedException {
        Workload.Requests requests = Workload.Requests.of(/* keySpace= */ 1, valueSize);
        measureOpenWatchers(
                String.format(
                        Locale.ROOT, "%,d watchers of one key, bursts of %,d puts", watchers, puts),
                peers,
                requests,
                open -> {
                    open.run(puts, requests.value(), watchers);
                    return (long) puts * watchers;
                });
    }

    private void manyKeys(List<PeerCluster> peers) throws IOException, InterruptedException {
        Workload.Requests requests = Workload.Requests.of(watchers, valueSize);
        measureOpenWatchers(
                String.format(
                        Locale.ROOT,
                        "%,d watchers of different keys, puts by %d clients",
                        watchers,
                        clients),
                peers,
                requests,
                open -> {
                    open.putEachKey(requests, clients);
                    return watchers;
                });
    }

    /**
     * Measures watchers that stay open for all rounds, so that opening and closing them is not
     * measured.
     */
    private void measureOpenWatchers(
            String title, List<PeerCluster> peers, Workload.Requests keys, Puts burst)
            throws IOException, InterruptedException {
        IntFunction<WatchCreateRequest> watch =
                number -> WatchCreateRequest.newBuilder().setKey(keys.key(number)).build();
        Map<PeerCluster, WatchFanOut> open = new HashMap<>();
        try {
            for (PeerCluster peer : peers) {
                open.put(peer, open(peer, watch, watchers));
            }
            measure(title, peers, peer -> burst.deliver(Objects.requireNonNull(open.get(peer))));
        } finally {
            open.values().forEach(WatchFanOut::close);
        }
    }

    private void catchUp(List<PeerCluster> peers) throws IOException, InterruptedException {
        Workload.Requests requests = Workload.Requests.of(history, valueSize);
        Map<PeerCluster, WatchCreateRequest> watches = new HashMap<>();
        for (PeerCluster peer : peers) {
            long next = peer.status().getHeader().getRevision() + 1;
            watches.put(peer, Workload.Requests.watchOfAllKeys(next));
            ClosedLoop.put(peer.leader(), CONNECTIONS, requests, clients, history)
                    .requireNoFailure();
        }
        long events = (long) lateWatchers * history;
        measure(
                String.format(
                        Locale.ROOT,
                        "%,d watchers that catch up on %,d revisions",
                        lateWatchers,
                        history),
                peers,
                peer -> {
                    WatchCreateRequest watch = Objects.requireNonNull(watches.get(peer));
                    try (WatchFanOut late = open(peer, _ -> watch, lateWatchers)) {
                        late.awaitEvents(events);
                    }
                    return events;
                });
    }

    private static WatchFanOut open(
            PeerCluster peer, IntFunction<WatchCreateRequest> watch, int count)
            throws IOException, InterruptedException {
        int streams = Math.min(STREAMS, count);
        return new WatchFanOut(
                peer.leader(), watch, count, streams, Math.min(CONNECTIONS, streams));
    }

    private void measure(String load, List<PeerCluster> peers, Burst burst)
            throws IOException, InterruptedException {
        for (PeerCluster peer : peers) {
            progress(load + ": " + peer.name() + " warms up");
            var _ = round(peer, burst, warmUpSeconds);
        }
        print(
                String.format(
                        Locale.ROOT, "%s, values of %d bytes, %d rounds", load, valueSize, rounds),
                Delivery.FIGURES,
                inRounds(load, rounds, peers, peer -> round(peer, burst, seconds)));
    }

    private static Delivery round(PeerCluster peer, Burst burst, int seconds)
            throws IOException, InterruptedException {
        double cpuBefore = peer.cpuSeconds();
        long start = System.nanoTime();
        long events = 0;
        long nanos;
        do {
            events += burst.deliver(peer);
            nanos = System.nanoTime() - start;
        } while (nanos < TimeUnit.SECONDS.toNanos(seconds));
        return new Delivery(events * 1e9 / nanos, (peer.cpuSeconds() - cpuBefore) * 1e6 / events);
    }
}
